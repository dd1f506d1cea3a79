import FreshetCore
import FreshetEngine

/// The counters of a channel over all its runs, and what follows from their growth.
struct ChannelStatistics {
    private let start: Instant
    private var earlier = RunTotals([])
    private var lastSample: (time: Instant, byteCount: Int)
    private var recentErrors = RecentErrors()
    private var losses = LossLog()
    private var latencyAdvice = LatencyAdvice()

    init(at now: Instant) {
        start = now
        lastSample = (now, 0)
    }

    /// Writes the `totals` of the present run, if there is one, into `status`. Returns lines about loss for the log.
    mutating func sample(_ totals: RunTotals?, into status: inout ChannelStatus, at now: Instant) -> [String]
    {
        if let totals { status.totals = totals.adding(earlier) }
        let byteCount = status.totals.byteCount - lastSample.byteCount
        status.bitRate = Int(
            Int128(byteCount) * 8_000_000_000 / Int128(max(1, (now - lastSample.time).count)))
        status.elapsed = now - start
        status.recent = recentErrors.update(RecentErrors.Counts(of: status), at: now)
        lastSample = (now, status.totals.byteCount)
        guard totals != nil else { return [] }
        let counters = status.totals.counters
        return [losses.line(counters, now: now), latencyAdvice.line(counters, now: now)].compactMap { $0 }
    }

    /// A run has ended with `totals`. Returns those of all runs.
    mutating func endRun(_ totals: RunTotals) -> RunTotals {
        earlier = totals.adding(earlier)
        return earlier
    }
}
