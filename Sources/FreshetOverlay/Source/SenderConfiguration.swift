package import FreshetCore
internal import FreshetWire

/// What a ``SenderNode`` sends, and where.
package struct SenderConfiguration {
    /// The parameters of retransmission. The node fills in its name and SSRCs.
    package struct Repair {
        /// For unicast and RIST destinations.
        package var unicast = RepairSender.Configuration(name: CanonicalName(""))
        /// For each group with members.
        package var group: GroupConfiguration

        /// Keeps packets for `history`, and retransmits at most `budgetPercent` of the media bytes.
        package init(history: Nanoseconds, budgetPercent: Int) {
            unicast.historyDuration = history
            // The packets come out of the loop's pool, which the other stages need too.
            unicast.historyCapacity = 4096
            unicast.budgetPercent = budgetPercent
            unicast.sendsRepairSymbols = true
            group = GroupConfiguration(ssrc: 0, mediaSSRC: 0, latency: history)
            group.role = .source
            group.assumeSmallGroup(latency: GroupLink.assumedLatency)
            group.historyDuration = history
            group.historyCapacity = 1024
            group.beginningCount = Int64(group.historyCapacity)
            group.repairPerMille = budgetPercent * 10
        }
    }

    /// Where the stream goes.
    package var destinations: [SenderDestination]
    /// `nil`: nothing is retransmitted.
    package var repair: Repair?
    /// The FEC beside the stream.
    package var fec = FECPlan.none
    /// The time between two sender reports.
    package var reportInterval = SenderReports.interval

    /// A sender without FEC.
    package init(destinations: [SenderDestination], repair: Repair?) {
        self.destinations = destinations
        self.repair = repair
    }

    /// True if the sender reads RTCP and retransmits.
    package var retransmits: Bool {
        repair != nil && destinations.contains { $0.hasControl && $0.scheme != .udp }
    }
}
