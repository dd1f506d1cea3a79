internal import FreshetCore

/// The delay and the rate of what the gateway sends one page, from that page's acknowledgements. They include the queues
/// of a proxy, which the socket does not show. Rates are in bytes a second.
struct FeedMeter {
    /// When a page had `total` bytes.
    typealias Acknowledgement = (time: Instant, total: Int)

    private struct Sent {
        /// The bytes of the connection up to the end of this message.
        let total: Int
        /// The duration of all media up to this message, without what the feed has skipped.
        let mediaTime: Nanoseconds
        /// When the gateway had the message, and when it sent it.
        let dueAt: Instant
        let sentAt: Instant
    }

    private struct Sample {
        let time: Instant
        /// How late the feed is, apart from its round trip.
        let delay: Nanoseconds
        /// The newest message that has arrived.
        let message: Sent
    }

    /// A feed is slow if it delivers less than this share of the stream. A player makes up for a smaller shortfall.
    private static let slowPercent = 90
    /// The share by which the budget corrects a limit that it has set slightly too high.
    private static let strictPercent = 98
    /// A longer delay means a queue.
    private static let queueDelay = Nanoseconds.milliseconds(200)
    /// The queue that a download builds, and the repair of a loss behind it, seldom cause a longer delay.
    private static let lateDelay = Nanoseconds.milliseconds(1500)
    /// Rates and trends are taken over at least this time.
    private static let interval = Nanoseconds.seconds(1)
    /// Older acknowledgements say nothing about the present.
    private static let lifetime = Nanoseconds.seconds(2)
    /// Unless more arrives, a page acknowledges a message 0.38 s late if it came within 0.19 s of its last acknowledgement.
    private static let timerGaps = Nanoseconds.milliseconds(370)...Nanoseconds.milliseconds(600)
    /// A shaper passes about so many bytes at any rate.
    private static let shaperByteCount = 32 << 10
    private static let entryLimit = 1024

    private(set) var receivedByteCount = 0
    /// The least time from sending a message to its acknowledgement.
    private(set) var roundTrip = Nanoseconds.milliseconds(700)
    private var unacknowledged: [Sent] = []
    private var lastSent: Sent?
    /// Those of the last three intervals, and two more.
    private var samples: [Sample] = []

    /// A message of `byteCount` bytes, which the gateway has had since `dueAt`, brings the connection to `total`.
    mutating func noteSent(_ byteCount: Int, total: Int, dueAt: Instant, at now: Instant) {
        if unacknowledged.isEmpty { receivedByteCount = total - byteCount }
        if unacknowledged.count == Self.entryLimit { unacknowledged.removeLast() }
        var mediaTime = Nanoseconds.zero
        if let last = lastSent {
            let step = max(dueAt - last.dueAt, .zero)
            // A feed that is far behind skips to a newer keyframe.
            let hasSkipped = now - last.dueAt > Self.lateDelay && step > Self.interval / 2
            mediaTime = last.mediaTime + (hasSkipped ? .zero : step)
        }
        let sent = Sent(total: total, mediaTime: mediaTime, dueAt: dueAt, sentAt: now)
        unacknowledged.append(sent)
        lastSent = sent
    }

    /// The page has `total` bytes. Returns a rate that its path must have had for that.
    mutating func noteReceived(_ total: Int, at now: Instant) -> Int {
        let arrived = unacknowledged.prefix { $0.total <= total }
        guard let last = arrived.last else { return 0 }
        var rate = 0
        for sent in arrived {
            let byteCount = last.total - receivedByteCount - Self.shaperByteCount
            rate = max(rate, Self.rate(byteCount, in: now - sent.sentAt))
            receivedByteCount = sent.total
        }
        unacknowledged.removeFirst(arrived.count)
        roundTrip = min(roundTrip, now - last.sentAt)
        let delay = unacknowledged.first.map { now - $0.dueAt - roundTrip } ?? last.sentAt - last.dueAt
        if samples.last?.time == now || samples.count == Self.entryLimit || isLastSampleDelayed {
            samples.removeLast()
        }
        samples.append(Sample(time: now, delay: delay, message: last))
        while samples.count > 3, now - samples[2].time >= Self.interval * 3 { samples.removeFirst() }
        return rate
    }

    /// The load has changed, so the samples no longer apply.
    mutating func forgetSamples() { samples = [] }

    func hasRecentSample(at now: Instant) -> Bool {
        samples.last.map { now - $0.time < Self.lifetime } ?? false
    }

    /// For how long the page has owed an acknowledgement, and sent none.
    func silence(at now: Instant) -> Nanoseconds {
        unacknowledged.first.map { now - max($0.sentAt, samples.last?.time ?? $0.sentAt) } ?? .zero
    }

    /// For how long the oldest message without an acknowledgement has been on its way.
    func transitTime(at now: Instant) -> Nanoseconds { unacknowledged.first.map { now - $0.sentAt } ?? .zero }

    /// The same, or how long the last message took if that has only just been acknowledged.
    func recentTransitTime(at now: Instant) -> Nanoseconds {
        guard let last = samples.last, now - last.time < Self.interval else { return transitTime(at: now) }
        return max(transitTime(at: now), last.time - last.message.sentAt - roundTrip)
    }

    var unacknowledgedByteCount: Int { unacknowledged.last.map { $0.total - receivedByteCount } ?? 0 }

    /// How many bytes may be on their way: those of `duration` at `rate`, or as in slow start, twice what has just arrived.
    func window(rate: Int, duration: Nanoseconds, at now: Instant) -> Int {
        let recentCount = receivedByteCount - receivedByteCount(at: now - Self.interval / 2 - roundTrip)
        return max(Self.byteCount(at: rate, in: duration + roundTrip), 2 * recentCount)
    }

    /// The least time that a message has recently taken to be acknowledged.
    var recentRoundTrip: Nanoseconds { samples.map { $0.time - $0.message.sentAt }.min() ?? roundTrip }

    /// How late the feed was at the last acknowledgement, apart from its round trip.
    var delay: Nanoseconds { samples.last?.delay ?? .zero }
    var hasQueue: Bool { delay > Self.queueDelay }
    var isLate: Bool { delay > Self.lateDelay }

    /// What has arrived in the `duration` before the last acknowledgement; `nil` unless all of that was after `start`.
    func rate(over duration: Nanoseconds, after start: Instant = .zero) -> Int? {
        guard let last = samples.last, let first = sample(duration, before: last), first.time >= start else {
            return nil
        }
        return Self.rate(from: first, to: last)
    }

    /// The rate before the last acknowledgement. A late one can make that of one interval too high.
    var latestRate: Int { [Self.interval, Self.interval * 2].compactMap { rate(over: $0) }.min() ?? 0 }

    /// The newest acknowledgement that is at least `duration` older than the last one, or else the oldest.
    func acknowledgement(before duration: Nanoseconds) -> Acknowledgement? {
        let found = samples.last.flatMap { sample(duration, before: $0) } ?? samples.first
        return found.map { ($0.time, $0.message.total) }
    }

    /// The bytes that had arrived at `time`, if they came evenly between acknowledgements.
    func receivedByteCount(at time: Instant) -> Int {
        guard let index = samples.firstIndex(where: { $0.time > time }), index > 0 else {
            return (samples.last { $0.time <= time } ?? samples.first)?.message.total ?? receivedByteCount
        }
        let before = samples[index - 1]
        let rate = Self.rate(from: before, to: samples[index])
        return before.message.total + Self.byteCount(at: rate, in: time - before.time)
    }

    /// True when a stream of `rate` has just arrived at its own speed or faster, whatever its delay.
    func keepsUp(with rate: Int, at now: Instant) -> Bool {
        guard hasRecentSample(at: now), let last = samples.last else { return false }
        guard let first = sample(Self.interval, before: last) else { return false }
        return Self.rate(from: first, to: last) * 100 >= rate * Self.slowPercent
            || Self.mediaPercent(from: first, to: last) >= Self.slowPercent
    }

    /// True while the feed's delay shrinks.
    func isCatchingUp(at now: Instant) -> Bool {
        guard hasQueue, hasRecentSample(at: now), let first = samples.first, let last = samples.last else {
            return false
        }
        return Self.mediaPercent(from: first, to: last) > 105
    }

    /// An earlier and less certain sign than ``isFallingBehind(_:isStrict:at:)``.
    func isSlowing(_ rate: Int, at now: Instant) -> Bool {
        hasQueue && hasRecentSample(at: now) && !isLastSampleDelayed && self.rate(over: Self.interval) != nil
            && !keepsUp(with: rate, at: now)
    }

    /// True when a stream of `rate` is late, and has been slow for two intervals in a row. A dip or an outage is over
    /// sooner.
    ///
    /// Bytes and media time must both be short. A large keyframe takes long, and a still picture has few bytes.
    func isFallingBehind(_ rate: Int, isStrict: Bool = false, at now: Instant) -> Bool {
        guard hasRecentSample(at: now), let last = samples.last, isLate,
            let middle = sample(Self.interval, before: last),
            let first = sample(
                max(Self.interval * 5 / 2 - (last.time - middle.time), Self.interval), before: middle)
        else { return false }
        let percent = isStrict ? Self.strictPercent : Self.slowPercent
        return first.delay > Self.queueDelay && Self.mediaPercent(from: first, to: last) < percent
            && max(Self.rate(from: first, to: middle), Self.rate(from: middle, to: last)) * 100 < rate
                * percent
    }

    /// True when the page's timer may have sent the last acknowledgement. What follows would then seem too fast.
    private var isLastSampleDelayed: Bool {
        samples.count >= 2
            && Self.timerGaps.contains(samples[samples.count - 1].time - samples[samples.count - 2].time)
    }

    private func sample(_ duration: Nanoseconds, before later: Sample) -> Sample? {
        samples.last { later.time - $0.time >= duration }
    }

    /// The media time that has arrived, in percent of the time that has passed.
    private static func mediaPercent(from first: Sample, to last: Sample) -> Int {
        Int(
            (last.message.mediaTime - first.message.mediaTime).count * 100
                / max(1, (last.time - first.time).count))
    }

    private static func rate(from first: Sample, to last: Sample) -> Int {
        rate(last.message.total - first.message.total, in: last.time - first.time)
    }

    static func byteCount(at rate: Int, in interval: Nanoseconds) -> Int {
        rate * Int(interval.count / 1_000_000) / 1000
    }

    static func rate(_ byteCount: Int, in interval: Nanoseconds) -> Int {
        byteCount * 1000 / max(1, Int(interval.count / 1_000_000))
    }
}
