internal import FreshetCore
internal import FreshetWire

/// Asks one hop upstream for the source's clock, as an NTP client does, and keeps the most certain answer. An answer was
/// true halfway through its round trip, give or take half of that.
struct ClockRequester {
    private static let interval = Nanoseconds.seconds(1)
    /// Between requests that get no answer. It doubles after every tenth, up to 6.4 s.
    private static let retryInterval = Nanoseconds.milliseconds(100)
    private static let roundTripLimit = Nanoseconds.seconds(3)
    /// A reading becomes less certain by this part of its age, which allows for drift.
    private static let ageDivisor: Int64 = 500
    /// The resolution of the timestamps, and the wander of the source's own estimate.
    private static let tolerance = Nanoseconds.milliseconds(2)

    private(set) var reading: SourceClockReading?
    private var uncertainty = Nanoseconds.zero
    private var ssrc: UInt32 = 0
    private var nextRequest = Instant.zero
    private var unansweredCount = 0

    /// The request that is due at `now` for the clock of the stream `ssrc`.
    mutating func request(ssrc: UInt32, token: UInt32, now: Instant) -> ClockMessage? {
        if ssrc != self.ssrc {
            self = ClockRequester()
            self.ssrc = ssrc
        }
        guard now >= nextRequest else { return nil }
        nextRequest = now + ClockRequester.retryInterval.doubled(times: min(unansweredCount / 10, 6))
        unansweredCount += 1
        return ClockMessage(ssrc: ssrc, token: token, stamp: UInt64(bitPattern: now.nanoseconds))
    }

    /// Takes an answer that has come at `arrival`.
    mutating func take(_ answer: ClockMessage, arrival: Instant) {
        let sent = Instant(nanoseconds: Int64(bitPattern: answer.stamp))
        guard answer.ssrc == ssrc, let timestamp = answer.timestamp, sent <= arrival,
            sent >= arrival - ClockRequester.roundTripLimit
        else { return }
        unansweredCount = 0
        nextRequest = arrival + ClockRequester.interval
        let half = (arrival - sent) / 2
        let sample = SourceClockReading(ssrc: ssrc, timestamp: timestamp, instant: sent + half)
        if let former = reading {
            let aged = uncertainty + (sample.instant - former.instant) / ClockRequester.ageDivisor
            let difference = abs((former.instant(of: timestamp) - sample.instant).count)
            if aged < half, difference <= (aged + half + ClockRequester.tolerance).count {
                reading?.timestamp = former.timestamp(at: sample.instant)
                reading?.instant = sample.instant
                uncertainty = aged
                return
            }
        }
        reading = sample
        uncertainty = half
    }
}
