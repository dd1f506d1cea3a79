import FreshetCore

/// How the recent trials at single viewers have ended. Where many fail, an uplink that has had none is probably slow too.
struct UplinkCensus {
    /// The counts are halved in this time, so that untried uplinks are tried again.
    private static let halfLife = Nanoseconds.seconds(60)
    /// So many failures are no exception.
    private static let leastFailureCount = 2

    private var passCount = 0
    private var failureCount = 0
    private var halvedAt = Instant.zero

    /// True if about a third of the trials or more have failed.
    var expectsSlowUplinks: Bool { failureCount >= Self.leastFailureCount && 2 * failureCount > passCount }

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
