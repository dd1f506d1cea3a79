internal import FreshetCore

/// The delay and the rate of what the gateway sends one page, from that page's acknowledgements. They include the queues
/// of a proxy, which the socket does not show.
struct FeedMeter {
    private struct Sent {
        /// The bytes of the connection up to the end of this message.
        let total: Int
        /// When the gateway had the message, and when it sent it.
        let dueAt: Instant
        let sentAt: Instant
    }

    private struct Sample {
        let time: Instant
        let delay: Nanoseconds
        let total: Int
    }

    /// A longer delay means a queue.
    private static let queueDelay = Nanoseconds.milliseconds(150)
    private static let lateDelay = Nanoseconds.milliseconds(300)
    /// Rates and trends are taken over at least this time.
    private static let span = Nanoseconds.milliseconds(700)
    /// Older acknowledgements say nothing about the present.
    private static let lifetime = Nanoseconds.seconds(2)
    /// A shaper passes about so many bytes at any rate.
    private static let shaperByteCount = 32 << 10
    private static let entryLimit = 1024
    /// A message of this multiple of the usual size is a large keyframe.
    private static let burstFactor = 4

    private(set) var receivedByteCount = 0
    /// Since when the delay has been short; `nil` while it is not.
    private(set) var onTimeSince: Instant?
    private var unacknowledged: [Sent] = []
    /// Those of the last `span`, and one more.
    private var samples: [Sample] = []
    private var leastRoundTrip: Nanoseconds?
    /// A moving average of the messages' sizes.
    private var usualByteCount: Int?
    /// The last large keyframe, until its queue has drained.
    private var burst: Sent?

    var roundTrip: Nanoseconds { leastRoundTrip ?? .zero }

    /// A message of `byteCount` bytes, which the gateway has had since `dueAt`, brings the connection to `total`.
    mutating func noteSent(_ byteCount: Int, total: Int, dueAt: Instant, at now: Instant) {
        if unacknowledged.isEmpty { receivedByteCount = total - byteCount }
        if unacknowledged.count == Self.entryLimit { unacknowledged.removeLast() }
        let sent = Sent(total: total, dueAt: dueAt, sentAt: now)
        unacknowledged.append(sent)
        let usual = usualByteCount ?? byteCount
        if byteCount > max(usual * Self.burstFactor, Self.shaperByteCount) { burst = sent }
        usualByteCount = usual + (byteCount - usual) / 16
    }

    /// The page has `total` bytes. Returns a rate in bytes a second that its path must have had for that.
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
        leastRoundTrip = min(leastRoundTrip ?? .milliseconds(700), now - last.sentAt)
        let delay = unacknowledged.first.map { now - $0.dueAt - roundTrip } ?? last.sentAt - last.dueAt
        // A trend does not span an outage.
        if !hasRecentSample(at: now) {
            samples = []
            onTimeSince = nil
        }
        samples.append(Sample(time: now, delay: delay, total: last.total))
        while samples.count > 2, now - samples[1].time >= Self.span { samples.removeFirst() }
        if let burst, last.total >= burst.total, delay < Self.queueDelay / 2 { self.burst = nil }
        onTimeSince = delay < Self.lateDelay ? onTimeSince ?? now : nil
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

    /// What arrives, in bytes a second.
    func rate(at now: Instant) -> Int {
        guard hasRecentSample(at: now), let first = samples.first, let last = samples.last else { return 0 }
        return Self.rate(last.total - first.total, in: max(last.time - first.time, Self.span))
    }

    /// True when chunks have been waiting throughout the last samples.
    func hasStandingQueue(at now: Instant) -> Bool {
        guard hasRecentSample(at: now), let first = samples.first, let last = samples.last else {
            return false
        }
        return last.time - first.time >= Self.span && samples.allSatisfy { $0.delay > Self.queueDelay }
    }

    /// True when the page is late and does not catch up. After an outage, a keyframe or a start, it does.
    func isFallingBehind(at now: Instant) -> Bool {
        guard hasStandingQueue(at: now), let first = samples.first, let last = samples.last else {
            return false
        }
        return last.delay > max(Self.lateDelay, first.delay - .milliseconds(20))
    }

    /// True while a large keyframe explains a queue.
    func isInBurst(at now: Instant) -> Bool { burst.map { now - $0.sentAt < Self.lifetime } ?? false }

    /// An earlier and less certain sign than ``isFallingBehind(at:)``.
    func hasGrowingQueue(at now: Instant) -> Bool {
        let delays = samples.suffix(2).map(\.delay)
        return silence(at: now) > Self.span + roundTrip
            || delays.count == 2 && delays[0] > Self.queueDelay / 2
                && delays[1] > max(delays[0], Self.queueDelay)
    }

    private static func rate(_ byteCount: Int, in span: Nanoseconds) -> Int {
        byteCount * 1000 / max(1, Int(span.count / 1_000_000))
    }
}
