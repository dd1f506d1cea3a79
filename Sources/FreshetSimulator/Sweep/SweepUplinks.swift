import FreshetCore
import FreshetWire

/// Counts the copies of the source's stream that are offered to each site's uplink, retransmissions included.
struct SweepUplinks {
    /// Copies are averaged over so many inspections, which is five seconds.
    private static let windowCount = 10
    private static let packetsPerWindow = Int(Nanoseconds.seconds(5).count / SweepPlan.interval.count)
    /// The limits in percent of the stream. After an outage, up to four seconds of history follow the live stream.
    private static let faultPercent = 250
    private static let finalPercent = 125

    private let plan: SweepPlan
    /// For each site, the packets between two inspections, the newest last.
    private var counts: [[Int]]

    init(_ plan: SweepPlan) {
        self.plan = plan
        counts = plan.sites.map { _ in [0] }
    }

    /// `datagram` is offered to the link into `segment`.
    mutating func note(_ datagram: RawSpan, into segment: Int32) {
        guard segment > 0, let run = SweepPacket.identity(of: datagram)?.run, run != SweepRenditionSource.run,
            datagram.uint8(at: 1) & 0x7F == RTPHeader.transportStreamPayloadType
        else { return }
        let site = Int(segment) - 1
        counts[site][counts[site].count - 1] += 1
    }

    /// Begins the next interval. Returns what is wrong with the window that ends here.
    mutating func inspect(isFinal: Bool) -> String? {
        for (index, site) in plan.sites.enumerated() {
            let percent = counts[index].reduce(0, +) * 100 / Self.packetsPerWindow
            counts[index] = counts[index].suffix(Self.windowCount - 1) + [0]
            if site.takesOneCopy, percent > (isFinal ? Self.finalPercent : Self.faultPercent) {
                return "\(percent) % of the stream enters the \(site.name)"
            }
        }
        return nil
    }
}
