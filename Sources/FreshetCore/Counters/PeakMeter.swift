/// Measures the peak rate of a stream: the most bytes in any 100 ms, to a step of 10 ms.
package struct PeakMeter: Sendable {
    /// The time over which a peak is measured.
    private static let interval = Nanoseconds.milliseconds(100)
    private static let intervalsPerSecond = 10
    private static let step = Nanoseconds.milliseconds(10)
    /// A recent peak is remembered for one to two of these, which covers the keyframes of ordinary video.
    private static let period = Nanoseconds.seconds(5)

    private var steps = InlineArray<10, Int>(repeating: 0)
    private var index = 0
    private var stepEnd: Instant?
    private var periodEnd = Instant.zero
    private var byteCount = 0
    private var peaks = (earlier: 0, recent: 0, highest: 0)

    /// A meter that has seen nothing.
    package init() {}

    /// The highest peak so far, in bits per second.
    package var highestBitRate: Int { PeakMeter.bitRate(of: max(peaks.highest, peaks.recent)) }

    /// Sets the gauges of the highest peak, and of that of the last five to ten seconds before `now`.
    package func write(to counters: inout Counters, now: Instant) {
        let isRecent = now - periodEnd < PeakMeter.period
        counters[.peakBitRate] = isRecent ? PeakMeter.bitRate(of: max(peaks.earlier, peaks.recent)) : 0
        counters[.highestBitRate] = highestBitRate
    }

    private static func bitRate(of byteCount: Int) -> Int {
        byteCount &* 8 &* intervalsPerSecond
    }

    /// Takes a packet of `byteCount` that passes at `now`.
    @inline(__always)
    package mutating func note(byteCount count: Int, at now: Instant) {
        if now >= stepEnd ?? now { advance(to: now) }
        steps[index] &+= count
        byteCount &+= count
        peaks.recent = max(peaks.recent, byteCount)
    }

    private mutating func advance(to now: Instant) {
        var end = max(stepEnd ?? now, now - PeakMeter.interval)
        while end <= now {
            index = (index + 1) % steps.count
            byteCount -= exchange(&steps[index], with: 0)
            end = end + PeakMeter.step
        }
        if stepEnd == nil || now >= periodEnd {
            let earlier = now - periodEnd < PeakMeter.period ? peaks.recent : 0
            peaks = (earlier, 0, max(peaks.highest, peaks.recent))
            periodEnd = now + PeakMeter.period
        }
        stepEnd = end
    }
}
