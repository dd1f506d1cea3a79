import FreshetCore
import FreshetWire

/// Counts the copies of the source's stream that are offered to each site's uplink. Retransmissions count only after
/// the faults, when there is nothing left to repair but the steady loss. They always count towards an overload, which is
/// more than the uplink carries and must end soon.
struct SweepUplinks {
    /// Copies are averaged over so many inspections, which is five seconds.
    private static let windowCount = 10
    private static let packetsPerWindow = Int(Nanoseconds.seconds(5).count / SweepPlan.interval.count)
    /// The limits in percent of the stream. After an outage, up to four seconds of history follow the live stream.
    /// History comes faster where the uplink carries it.
    private static let faultPercents = 250...350
    private static let finalPercent = 125
    /// An overload lasts for so many inspections at most. An entry that fails without a coordinator is fed for 7 s more.
    private static let overloadLimit = 16
    /// Where no member of a site may forward, only the circuit breaker ends the overload.
    private static let breakerLimit = 32

    private struct Count {
        var originals = 0
        var all = 0
    }

    private let plan: SweepPlan
    /// For each site, the packets between two inspections, the newest last.
    private var counts: [[Count]]
    /// For each site, for how many inspections it has been overloaded; and the most that any site has been.
    private var overloadCounts: [Int]
    private(set) var longestOverloadCount = 0
    /// How many overloads have lasted longer than any but one that waits for the circuit breaker may.
    private(set) var excusedCount = 0
    /// For each site, for how many inspections in a row it has been sent the stream.
    private var fedCounts: [Int]
    /// The links cannot serve all sites, so one may get the stream and its history at any time.
    private let hasShortage: Bool

    init(_ plan: SweepPlan) {
        self.plan = plan
        counts = plan.sites.map { _ in [Count()] }
        overloadCounts = plan.sites.map { _ in 0 }
        fedCounts = overloadCounts
        hasShortage = SweepShortage(plan) != nil
    }

    /// `datagram` is offered to the link into `segment`.
    mutating func note(_ datagram: RawSpan, into segment: Int32, isMulticast: Bool, now: Instant) {
        if isMulticast, hasUnreachableHost(on: segment, now: now) { return }
        guard segment > 0, let run = SweepPacket.identity(of: datagram)?.run, run != SweepRenditionSource.run,
            datagram.uint8(at: 1) & 0x7F == RTPHeader.transportStreamPayloadType
        else { return }
        let site = Int(segment) - 1
        let last = counts[site].count - 1
        counts[site][last].all += 1
        // A retransmission has an odd SSRC.
        if datagram.uint8(at: 11) & 1 == 0 { counts[site][last].originals += 1 }
    }

    /// A host that is frozen or cut off cannot leave its group, so no rule of a site keeps that copy out.
    private func hasUnreachableHost(on segment: Int32, now: Instant) -> Bool {
        plan.faults.contains {
            ($0.kind == .freeze || $0.kind == .cut) && $0.span.contains(now)
                && plan.segment(of: $0.host) == segment
        }
    }

    /// Judges the last second of a site. Returns for how many inspections it has been overloaded.
    private mutating func noteOverload(of site: Int) -> Int {
        guard let percent = plan.sites[site].uplinkPercent else { return 0 }
        let offered = counts[site].suffix(2).reduce(0) { $0 + $1.all }
        let isOverloaded = offered * 100 > percent * Self.packetsPerWindow * 2 / Self.windowCount
        overloadCounts[site] = isOverloaded ? overloadCounts[site] + 1 : 0
        if overloadCounts[site] == Self.overloadLimit + 1 { excusedCount += 1 }
        longestOverloadCount = max(longestOverloadCount, overloadCounts[site])
        return overloadCounts[site]
    }

    /// Begins the next interval. Returns what is wrong with the window that ends here. `members` are the hosts that are
    /// in a tree; one that is alone in its site shares no link. `forwarders` are those of them that have slots.
    mutating func inspect(members: [Int32], forwarders: [Int32], isFinal: Bool) -> String? {
        for (index, site) in plan.sites.enumerated() {
            fedCounts[index] = counts[index].last?.originals == 0 ? 0 : fedCounts[index] + 1
            let isSettled = isFinal && (!hasShortage || fedCounts[index] >= 2 * Self.windowCount)
            if !isFinal, members.count(where: { plan.segment(of: $0) == index + 1 }) < 2 {
                counts[index] = []
            }
            let hasForwarder = forwarders.contains { plan.segment(of: $0) == index + 1 }
            let limit = hasForwarder ? Self.overloadLimit : Self.breakerLimit
            if noteOverload(of: index) > limit {
                return "the \(site.name) has been offered more than its uplink carries for \(limit / 2) s"
            }
            let percent =
                counts[index].reduce(0) { $0 + (isSettled ? $1.all : $1.originals) } * 100
                / (Self.packetsPerWindow + plan.video.excessCount)
            counts[index] = counts[index].suffix(Self.windowCount - 1) + [Count()]
            let faultPercent = min(
                max(site.uplinkPercent ?? 0, Self.faultPercents.lowerBound), Self.faultPercents.upperBound)
            if site.takesOneCopy, percent > (isSettled ? Self.finalPercent : faultPercent) {
                return "\(percent) % of the stream enters the \(site.name)"
            }
        }
        return nil
    }
}
