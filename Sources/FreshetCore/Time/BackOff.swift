/// How long to wait before the next try: twice as long each time, and at random below that, so that ten thousand who
/// lost the same coordinator do not come back at the same moment.
package struct BackOff: Sendable {
    /// The longest wait.
    package static let limit = Nanoseconds.seconds(8)
    /// The longest first wait.
    private let base: Nanoseconds
    /// Tries since it worked.
    package private(set) var failureCount = 0

    /// A first wait of at most `base`.
    package init(base: Nanoseconds = .milliseconds(250)) { self.base = base }

    /// The next wait: between a fifth of its bound and the bound, 8 s at most.
    package mutating func next(_ random: inout PRNG) -> Nanoseconds {
        let bound = min(BackOff.limit, base.doubled(times: min(failureCount, 16))).count
        failureCount += 1
        let floor = bound / 5
        return Nanoseconds(floor + Int64(random.below(UInt64(bound - floor))))
    }

    /// It worked.
    package mutating func reset() { failureCount = 0 }
}
