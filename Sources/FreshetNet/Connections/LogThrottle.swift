package import FreshetCore

/// Lets the log report the growth of a counter: at once, and then at most once a minute.
package struct LogThrottle: Sendable {
    private var reportedCount = 0
    private var deadline = Instant.zero

    /// Nothing has been reported.
    package init() {}

    /// How much `total` has grown, when that is due to be said.
    package mutating func news(of total: @autoclosure () -> Int, at now: Instant) -> Int? {
        guard now >= deadline, case let total = total(), total > reportedCount else { return nil }
        deadline = now + .seconds(60)
        return total - exchange(&reportedCount, with: total)
    }
}
