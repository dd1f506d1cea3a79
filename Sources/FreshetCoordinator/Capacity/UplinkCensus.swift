import FreshetCore
import FreshetWire

/// How the recent first trials at members' uplinks have ended. Where many fail, an uplink that has had none is probably
/// slow too. Until a few have passed, only a few newcomers at a time are given such a parent.
struct UplinkCensus {
    /// The counts are halved in this time, so that untried uplinks are tried again.
    private static let halfLife = Nanoseconds.seconds(60)
    /// So many failures are no exception.
    private static let leastFailureCount = 2
    /// After so many passes, any number of trials may run at once.
    private static let confidentPassCount = 4

    /// The newcomers that were put on trial while few had passed.
    var newcomers: [MemberID] = []
    private var passCount = 0
    private var failureCount = 0
    private var halvedAt = Instant.zero

    /// True if about a third of the trials or more have failed.
    var expectsSlowUplinks: Bool { failureCount >= Self.leastFailureCount && 2 * failureCount > passCount }

    /// How many newcomers may await a trial at once; `nil` for any number.
    var newcomerLimit: Int? {
        passCount < Self.confidentPassCount ? Self.leastFailureCount * (1 + passCount) : nil
    }

    mutating func note(hasPassed: Bool) {
        if hasPassed { passCount += 1 } else { failureCount += 1 }
    }

    mutating func advance(to now: Instant) {
        guard now - halvedAt >= Self.halfLife else { return }
        halvedAt = now
        passCount /= 2
        failureCount /= 2
    }
}
