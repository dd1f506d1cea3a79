/// A token bucket: one event for each `interval`, and `burst` at once.
package struct RateLimit: Sendable {
    private let interval: Nanoseconds
    private let burst: Int64
    /// When the next token is there.
    package private(set) var tokenDeadline = Instant(nanoseconds: .min)

    /// A full bucket.
    package init(interval: Nanoseconds, burst: Int64) {
        self.interval = interval
        self.burst = burst
    }

    /// Takes a token; false when there is none.
    package mutating func take(at now: Instant) -> Bool {
        guard tokenDeadline <= now else { return false }
        tokenDeadline = max(tokenDeadline, now - interval * (burst - 1)) + interval
        return true
    }
}
