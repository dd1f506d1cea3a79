import FreshetCore

/// The wait between failed tests of one uplink. It doubles with each failure, and is reset after a time without one.
struct TrialBackOff {
    private static let doublingLimit = 5
    private static let memory = Nanoseconds.seconds(600)

    /// When the next test may begin.
    private(set) var deadline = Instant.zero
    private var failureCount = 0
    private let firstWait: Nanoseconds

    init(firstWait: Nanoseconds = .seconds(4)) { self.firstWait = firstWait }

    func hasFailed(now: Instant) -> Bool { failureCount > 0 && now - deadline < Self.memory }

    mutating func noteFailure(now: Instant) {
        // Several children may fail in one overload.
        if now < deadline { return }
        if !hasFailed(now: now) { failureCount = 0 }
        deadline = now + firstWait.doubled(times: min(failureCount, Self.doublingLimit))
        failureCount += 1
    }
}
