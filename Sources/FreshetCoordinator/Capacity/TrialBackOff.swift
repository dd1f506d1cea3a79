import FreshetCore

/// The wait between failed tests of one uplink. It doubles with each failure, and starts anew after a time without one.
struct TrialBackOff {
    private static let doublingLimit = 5
    private static let memory = Nanoseconds.seconds(600)

    /// When the next test may begin.
    private(set) var deadline = Instant.zero
    private var failureCount = 0
    private let firstWait: Nanoseconds

    init(firstWait: Nanoseconds = .seconds(4)) { self.firstWait = firstWait }

    var hasFailed: Bool { failureCount > 0 }

    mutating func noteFailure(now: Instant) {
        if now - deadline >= Self.memory { failureCount = 0 }
        deadline = now + firstWait * Int64(1 << min(failureCount, Self.doublingLimit))
        failureCount += 1
    }
}
