import FreshetCore
import FreshetWire

/// Counts the copies of the source's stream that are offered to each site's uplink. Retransmissions count only after
/// the faults, when there is nothing left to repair but the steady loss.
struct SweepUplinks {
    /// Copies are averaged over so many inspections, which is five seconds.
    private static let windowCount = 10
    private static let packetsPerWindow = Int(Nanoseconds.seconds(5).count / SweepPlan.interval.count)
    /// The limits in percent of the stream. After an outage, up to four seconds of history follow the live stream.
    /// History comes faster where the uplink carries it.
    private static let faultPercents = 250...350
    private static let finalPercent = 125

    private struct Count {
        var originals = 0
        var all = 0
    }

    private let plan: SweepPlan
    /// For each site, the packets between two inspections, the newest last.
    private var counts: [[Count]]

    init(_ plan: SweepPlan) {
        self.plan = plan
        counts = plan.sites.map { _ in [Count()] }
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

    /// Begins the next interval. Returns what is wrong with the window that ends here. `members` are the hosts that are
    /// in a tree; one that is alone in its site shares no link.
    mutating func inspect(members: [Int32], isFinal: Bool) -> String? {
        for (index, site) in plan.sites.enumerated() {
            if !isFinal, members.count(where: { plan.segment(of: $0) == index + 1 }) < 2 {
                counts[index] = []
            }
            let percent =
                counts[index].reduce(0) { $0 + (isFinal ? $1.all : $1.originals) } * 100
                / (Self.packetsPerWindow + plan.video.excessCount)
            counts[index] = counts[index].suffix(Self.windowCount - 1) + [Count()]
            let faultPercent = min(
                max(site.uplinkPercent ?? 0, Self.faultPercents.lowerBound), Self.faultPercents.upperBound)
            if site.takesOneCopy, percent > (isFinal ? Self.finalPercent : faultPercent) {
                return "\(percent) % of the stream enters the \(site.name)"
            }
        }
        return nil
    }
}
