import FreshetCore

/// Says once that a buffer is too small for the latency that was requested.
struct CapacityNotice {
    private var isGiven = false

    /// A buffer for `capacity` packets was full while the first of them was to wait until `due`.
    @inline(never)
    mutating func note(_ capacity: Int, due: Instant, context: inout StageContext) {
        if isGiven || due <= context.now { return }
        isGiven = true
        context.report(
            .notice(
                "the buffer is full at \(capacity) packets, so the latency is shorter than requested"
            ))
    }
}
