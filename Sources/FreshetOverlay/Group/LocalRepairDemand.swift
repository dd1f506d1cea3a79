import FreshetCore

/// Decides whether a LAN beyond a router needs a local repairer.
///
/// Local repair is multicast, and a PIM router keeps (S,G) state for each host that sends to a group, even with TTL 1. So
/// such a LAN leaves repair to the source for as long as that works and is cheap.
struct LocalRepairDemand {
    private static var duration: Nanoseconds { .seconds(300) }
    /// Repair by the source is no longer cheap when a third of so many packets are retransmitted for other members.
    private static var windowCount: Int64 { 256 }

    private var end: Instant?
    private var windowStart: Int64?
    private var retransmissionCount: Int64 = 0

    func isActive(at now: Instant) -> Bool { end.map { now < $0 } ?? false }

    /// The source alone does not suffice now.
    mutating func renew(now: Instant) { end = now + Self.duration }

    /// A packet was retransmitted for another member, while the stream stood at `highest`.
    mutating func noteRetransmission(highest: Int64, now: Instant) {
        if windowStart.map({ !(0..<Self.windowCount).contains(highest &- $0) }) ?? true {
            windowStart = highest
            retransmissionCount = 0
        }
        retransmissionCount &+= 1
        if retransmissionCount > Self.windowCount / 3 { renew(now: now) }
    }
}
