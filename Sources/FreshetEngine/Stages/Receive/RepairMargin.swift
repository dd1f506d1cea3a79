internal import FreshetCore

/// Decides whether retransmission can spare the time for which packets wait in a socket that is read rarely.
struct RepairMargin {
    /// What a member of a group knows beside its counters.
    struct Group {
        /// Its losses, also those for which another member has sent the NACK, and its neighbours' requests.
        var lossCount = 0
        /// That of the group's farthest member.
        var roundTrip = Nanoseconds.zero
    }

    /// After a NACK, a repair or an overflow, there is no margin for so long.
    private static let holdOff = Nanoseconds.seconds(10)
    /// The time for a repair must allow so many round trips, and half as many of a group's longest.
    private static let roundTripCount: Int64 = 8

    private let repairTime: Nanoseconds
    private var missingCount = 0
    private var heldOffUntil = Instant.zero

    /// For a receiver that has `repairTime` for a missing packet.
    init(repairTime: Nanoseconds) { self.repairTime = repairTime }

    /// Takes the receiver's `counters`. Returns true when nothing was missing lately, and the round trip is short.
    mutating func isAmple(after counters: borrowing Counters, group: Group = Group(), now: Instant) -> Bool {
        let missing =
            counters[.requestsOut] &+ counters[.recovered] &+ counters[.kernelDrops] &+ group.lossCount
        if exchange(&missingCount, with: missing) != missing { heldOffUntil = now + Self.holdOff }
        let needed =
            max(Int64(counters[.roundTripNanoseconds]), group.roundTrip.count / 2) * Self.roundTripCount
        return now >= heldOffUntil && needed <= repairTime.count
    }
}
