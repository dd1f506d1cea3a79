import FreshetCore

/// Plans the intervals of a live stream, whose frames cannot be sent early.
///
/// Video leaves as soon as it has come, at up to 1.25 times its mean rate. Where a frame would be late at that rate, the
/// stream's clock almost stands still, which delays all later frames alike. The rate rises only once the delay is used up.
struct LiveDelay {
    private static let rateFactor = 1.25
    /// Less lateness is made up by a higher rate.
    private static let tolerance = SmoothingLimits.interval / 2
    /// The clock keeps this part of its speed while the delay grows, since each PCR must be later than the last.
    private static let slowestClockDivisor: Int64 = 40
    /// A delay that has not been needed for so long shrinks by a thousandth of the time, which receivers can follow.
    private static let holdTime = 30 * MediaTime.ticksPerSecond
    private static let slewDivisor: Int64 = 1000

    /// The delay that the stream starts with and keeps; `nil` if it follows the bursts.
    let fixed: Int64?
    private var lastNeeded: Int64?

    init(fixed: Int64?) { self.fixed = fixed }

    /// Plans `interval`, whose duration is set, for a stream that has `delay` now.
    mutating func plan(_ interval: inout PCRInterval, in buffer: borrowing SmoothingBuffer, delay: Int64) {
        let duration = interval.duration
        let usualRate = buffer.videoRate.perTick * LiveDelay.rateFactor
        let lateness = buffer.video.schedule.lateness(
            atRate: usualRate, from: interval.start, limit: MediaTime.ticksPerSecond)
        let limit = fixed == nil ? buffer.window - max(0, buffer.slack - SmoothingLimits.interval) : 0
        let growth = lateness ?? 0 > LiveDelay.tolerance ? max(0, min(lateness ?? 0, limit - delay)) : 0
        if lastNeeded == nil || lateness ?? .min > -LiveDelay.tolerance { lastNeeded = interval.start }
        if fixed == nil, interval.start - (lastNeeded ?? interval.start) > LiveDelay.holdTime {
            let shrinkage = min(duration / LiveDelay.slewDivisor, max(0, delay))
            interval.clockStep = duration + shrinkage
            // The PCRs must not be further apart than their limit.
            if interval.clockStep > SmoothingLimits.interval {
                interval.duration = SmoothingLimits.interval - shrinkage
                interval.clockStep = SmoothingLimits.interval
            }
        } else {
            interval.clockStep = max(duration - growth, duration / LiveDelay.slowestClockDivisor)
        }
        let neededRate = buffer.video.schedule.leastRate(from: interval.start - growth)
        let count = max(usualRate, neededRate) * Double(duration)
        interval.fill(from: buffer, videoCount: Int(min(count, 1e9).rounded(.up)))
    }
}
