internal import FreshetCore

/// Decides whether a queueing delay shows overload. A burst such as a keyframe causes a delay that shrinks again.
struct QueueVerdict {
    /// A delay above the first counts as a queue, and one above the second as a long queue.
    private static let thresholds = (short: Nanoseconds.milliseconds(25), long: Nanoseconds.milliseconds(200))
    /// How long a queue may last, and how long if it is a long one.
    private static let durations = (short: Nanoseconds.milliseconds(500), long: Nanoseconds.milliseconds(200))
    /// A delay that is further below its peak is shrinking.
    private static let jitter = Nanoseconds.milliseconds(10)

    private var queuedSince: Instant?
    private var peak = Nanoseconds.zero

    var hasQueue: Bool { queuedSince != nil }

    /// Takes the present `delay`; true if the path is overloaded.
    mutating func isOverloaded(delay: Nanoseconds, now: Instant) -> Bool {
        queuedSince = delay > Self.thresholds.short ? queuedSince ?? now : nil
        peak = queuedSince == nil ? .zero : max(peak, delay)
        guard let queuedSince, delay >= peak - Self.jitter else { return false }
        return now - queuedSince
            >= (delay > Self.thresholds.long ? Self.durations.long : Self.durations.short)
    }
}
