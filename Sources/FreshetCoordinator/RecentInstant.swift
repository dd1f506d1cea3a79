import FreshetCore

extension Instant? {
    /// True if there is an instant, and less than `interval` has passed since.
    func isWithin(_ interval: Nanoseconds, before now: Instant) -> Bool {
        map { now - $0 < interval } ?? false
    }
}
