/// Finds out whether a stream has a constant rate, and which PCRs do not fit that rate. Times are in ticks of 27 MHz.
struct PCRAccuracy {
    private struct Interval {
        var ticks: Int64 = 0
        var packetCount = 0

        var packetTicks: Double { Double(ticks) / Double(max(1, packetCount)) }

        /// By how much `other` is longer than its packets take at this rate.
        func excess(of other: Interval) -> Double {
            Double(other.ticks) - packetTicks * Double(other.packetCount)
        }
    }

    /// 500 ns, and a tenth more since the rate is an estimate.
    private static let tolerance = 13.5 * 1.1
    /// 1.5 ms. Intervals that keep differing from the rate by more belong to a variable rate.
    private static let jitterLimit = 40_500.0
    /// The rate counts as constant after so many intervals that fit it.
    private static let constantCount = 16

    /// The sum and the number of the intervals since the rate last changed, and their largest deviation from it.
    private var run = Interval()
    private var runCount = 0
    private var jitter = 0.0
    private var previous = Interval()
    /// Intervals in a row beyond the jitter limit. One wrong PCR causes two.
    private var outlierCount = 0

    /// Takes the `ticks` and the packets from one PCR to the next. False if that shows an inaccurate PCR.
    mutating func isAccurate(ticks: Int64, packetCount: Int) -> Bool {
        let interval = Interval(ticks: ticks, packetCount: packetCount)
        defer { previous = interval }
        let excess = run.excess(of: interval)
        let limit = max(run.packetTicks / 2, PCRAccuracy.jitterLimit * (1 + 1 / Double(max(1, runCount))))
        guard runCount >= PCRAccuracy.constantCount else {
            if runCount > 0, abs(excess) < limit { extend(by: interval) } else { restart(with: interval) }
            return true
        }
        // The earlier of the two PCRs may be off too, as far as this stream's PCRs usually are.
        let tolerance = PCRAccuracy.tolerance + min(jitter, PCRAccuracy.tolerance)
        if abs(excess) <= tolerance {
            defer { outlierCount = 0 }
            extend(by: interval)
            return outlierCount == 0
        }
        // Another rate shows in two intervals that agree.
        if abs(previous.excess(of: interval)) <= tolerance || outlierCount == 2 {
            restart(with: interval)
            return true
        }
        // Null packets have no continuity counter to show that they were lost.
        let lostCount = Int((excess + tolerance) / max(1, run.packetTicks))
        if lostCount > 0, abs(excess - Double(lostCount) * run.packetTicks) <= tolerance { return true }
        if abs(excess) < limit { return false }
        outlierCount += 1
        return true
    }

    private mutating func extend(by interval: Interval) {
        jitter = max(jitter, abs(run.excess(of: interval)))
        run.ticks += interval.ticks
        run.packetCount += interval.packetCount
        runCount += 1
    }

    private mutating func restart(with interval: Interval) {
        self = PCRAccuracy()
        run = interval
        runCount = 1
    }
}
