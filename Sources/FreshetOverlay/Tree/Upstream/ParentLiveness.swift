import FreshetCore
import FreshetWire

/// Failure detection on one stripe: when its parent times out.
struct ParentLiveness {
    /// A member whose timer fires later than this has stalled.
    private static let stallThreshold = Nanoseconds.milliseconds(5)
    private static let leastGrace = Nanoseconds.milliseconds(20)
    /// A starving parent in the same site gets so much more time. If both failed over, two copies would enter.
    private static let siteGrace = Nanoseconds.milliseconds(500)

    /// The parent's last packet or keepalive.
    private(set) var heardAt = Instant.zero
    private var graceDeadline = Instant.zero
    /// The last packet from any link.
    private(set) var packetAt: Instant?
    /// A moving average.
    private var packetIntervalNanoseconds: Int64 = 10_000_000
    /// From when the wait for a parent that is starving itself counts.
    private(set) var starvingSince: Instant?
    /// The levels between the parent and the root of the starving subtree.
    private(set) var starvingLevel: Int64 = 0

    @inline(__always)
    func deadline(isParked: Bool, _ configuration: borrowing TreeNodeConfiguration) -> Instant {
        if isParked { return max(heardAt + configuration.parkedSilenceLimit, graceDeadline) }
        let intervals = Nanoseconds(configuration.silentGapCount * packetIntervalNanoseconds)
        var deadline = heardAt + max(configuration.silenceLimit, intervals)
        if let starvingSince {
            let wait = configuration.stayLimit + configuration.stayStep * starvingLevel
            deadline = min(deadline, starvingSince + wait)
        }
        return max(deadline, graceDeadline)
    }

    /// Packets of a parked parent are not regular, and do not count towards the packet interval.
    @inline(__always)
    mutating func notePacket(isRegular: Bool, now: Instant) {
        if isRegular, let packetAt {
            let interval = min(1_000_000_000, (now - packetAt).count)
            packetIntervalNanoseconds += (interval - packetIntervalNanoseconds) / 8
        }
        packetAt = now
    }

    /// True when the next packet is overdue.
    func isIdle(now: Instant) -> Bool {
        packetAt.map { (now - $0).count > 2 * packetIntervalNanoseconds } ?? true
    }

    mutating func noteAlive(now: Instant) { heardAt = now }

    /// A parked parent was activated. Its silence counts from when its answer can arrive.
    mutating func noteActivation(roundTrip: Nanoseconds, now: Instant) {
        (heardAt, packetAt) = (now + roundTrip * 3 / 2, now)
    }

    mutating func noteStarving(level: UInt8, isInSite: Bool = false, now: Instant) {
        starvingSince = starvingSince ?? now + (isInSite ? Self.siteGrace : .zero)
        // In a loop the level grows without end, and so would the wait.
        starvingLevel = min(Int64(level), Int64(AncestorPath.countLimit))
    }

    mutating func forgetStarvation() { starvingSince = nil }

    /// After a stall of this host every parent seems silent. If `deadline` passed during one, it is extended by the
    /// stall's length, up to `limit`, once per silence. Returns whether it was.
    mutating func extendAfterStall(_ deadline: Instant, limit: Nanoseconds, now: Instant) -> Bool {
        let stall = now - deadline
        guard stall > Self.stallThreshold, graceDeadline <= heardAt else { return false }
        graceDeadline = now + min(limit, max(stall, Self.leastGrace))
        return true
    }
}
