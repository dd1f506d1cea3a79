internal import FreshetCore

/// Decides whether retransmission can spare the time for which packets wait in a socket that is read rarely.
struct RepairMargin {
    /// After a NACK of its own or of a neighbour, a repair or an overflow, there is no margin for so long.
    private static let holdOff = Nanoseconds.seconds(10)
    /// The time for a repair must allow so many round trips.
    private static let roundTripCount: Int64 = 8

    private let repairTime: Nanoseconds
    private var missingCount = 0
    private var heldOffUntil = Instant.zero

    /// For a receiver that has `repairTime` for a missing packet.
    init(repairTime: Nanoseconds) { self.repairTime = repairTime }

    /// Takes the receiver's `counters`. Returns true when nothing was missing lately, and the round trip is short.
    mutating func isAmple(after counters: borrowing Counters, neighbourRequestCount: Int = 0, now: Instant)
        -> Bool
    {
        let missing =
            counters[.requestsOut] &+ counters[.recovered] &+ counters[.kernelDrops] &+ neighbourRequestCount
        if exchange(&missingCount, with: missing) != missing { heldOffUntil = now + Self.holdOff }
        let needed = Int64(counters[.roundTripNanoseconds]) * Self.roundTripCount
        return now >= heldOffUntil && needed <= repairTime.count
    }
}
