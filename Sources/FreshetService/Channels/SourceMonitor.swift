import FreshetCore
import FreshetEngine

/// Tells by the counters of one run whether its source or its backup plays.
struct SourceMonitor {
    enum Finding { case starting, source, backup, silence }

    /// Without packets for so long, the channel is waiting.
    private static let silenceInterval = Nanoseconds.seconds(3)

    let start: Instant
    private var last = RunTotals([])
    private var lastProgress: Instant?

    init(at now: Instant) { start = now }

    /// Takes the run's `totals`. A source that `hasProblem` may still bring packets, such as those of other programs.
    mutating func update(_ totals: RunTotals, hasProblem: Bool, hasFailedOutput: Bool, at now: Instant)
        -> Finding
    {
        let isOnBackup = totals.counters[.onBackup] != 0
        // The totals of a channel that sends stand still while a stage in front of its senders fails.
        let hasPackets =
            totals.byteCount > last.byteCount
            || hasFailedOutput && totals.inputByteCount > last.inputByteCount
        if isOnBackup ? totals.failoverByteCount > last.failoverByteCount : hasPackets && !hasProblem {
            lastProgress = now
        }
        last = totals
        if now - (lastProgress ?? start) >= Self.silenceInterval { return .silence }
        if lastProgress == nil { return .starting }
        return isOnBackup ? .backup : .source
    }
}
