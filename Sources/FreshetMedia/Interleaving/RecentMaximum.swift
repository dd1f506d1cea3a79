/// The largest of the values of the last one to two minutes.
struct RecentMaximum {
    private static let windowMicroseconds: Int64 = 60_000_000

    private var current: Int64 = 0
    private var previous: Int64 = 0
    private var windowStart: Int64?

    /// The largest value, and 0 at least.
    var value: Int64 { max(current, previous) }

    /// Adds `value` at `time`, which is in microseconds.
    mutating func add(_ value: Int64, at time: Int64) {
        if windowStart.map({ abs(time - $0) > RecentMaximum.windowMicroseconds }) ?? true {
            windowStart = time
            previous = current
            current = 0
        }
        current = max(current, value)
    }
}
