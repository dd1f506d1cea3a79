internal import FreshetCore
internal import FreshetWire

/// A sustained test of an uplink that has no stream to forward: padding goes to a reflector at a given rate. The test lasts
/// longer than a common token bucket, and ends as soon as a queue or loss shows.
struct PaddingTest {
    private static let duration = Nanoseconds.seconds(4)
    private static let interval = Nanoseconds.milliseconds(10)
    /// The reflector must answer the first packet within this time.
    private static let answerTimeout = Nanoseconds.seconds(1)
    /// A packet has a one-byte index.
    private static let burstLimit = 255
    private static let lossPercentLimit = 15

    let reflector: PeerAddress
    private(set) var deadline: Instant
    /// Whether the uplink has carried the padding; `nil` while the test lasts.
    private(set) var result: Bool?
    private let packetsPerSecond: Int64
    private let createdAt: Instant
    /// When the first packet was answered, and the padding began.
    private var startedAt: Instant?
    /// Each burst has the next nonce.
    private let firstNonce: UInt64
    /// For each burst, how many packets were sent before it.
    private var offsets: [Int] = []
    private var sentCount = 0
    private var answeredCount = 0
    /// The packets before the newest burst that was answered.
    private var dueCount = 0
    private var probe = QueueProbe()
    private var verdict = QueueVerdict()

    init(kilobits: UInt32, reflector: PeerAddress, nonce: UInt64, now: Instant) {
        self.reflector = reflector
        packetsPerSecond = max(1, Int64(kilobits) * 125 / Int64(LinkMessage.probePacketByteCount))
        firstNonce = nonce
        createdAt = now
        deadline = now
    }

    /// The burst that is due.
    mutating func advance(to now: Instant) -> (nonce: UInt64, count: Int)? {
        guard result == nil, deadline <= now else { return nil }
        guard let startedAt else {
            if now - createdAt >= Self.answerTimeout { result = false }
            deadline = now + Self.answerTimeout / 4
            return result == nil ? burst(1, now: now) : nil
        }
        deadline = now + Self.interval
        let isLossy = (dueCount - answeredCount - 3) * 100 > dueCount * Self.lossPercentLimit
        if verdict.isOverloaded(delay: probe.delay(now: now) ?? .zero, now: now) || isLossy {
            result = false
        } else if now - startedAt >= Self.duration {
            result = true
        }
        let wanted = Int((now - startedAt).count / 1_000 * packetsPerSecond / 1_000_000) - sentCount
        return result == nil && wanted > 0 ? burst(min(wanted, Self.burstLimit), now: now) : nil
    }

    private mutating func burst(_ count: Int, now: Instant) -> (nonce: UInt64, count: Int) {
        let nonce = firstNonce &+ UInt64(offsets.count)
        offsets.append(sentCount)
        sentCount += count
        probe.noteSent(nonce, now: now)
        return (nonce, count)
    }

    /// The reflector has answered a packet; false if that is not of this test.
    mutating func noteAnswer(_ nonce: UInt64, arrival: Instant) -> Bool {
        guard nonce &- firstNonce < UInt64(offsets.count) else { return false }
        answeredCount += 1
        dueCount = max(dueCount, offsets[Int(nonce &- firstNonce)])
        _ = probe.noteAnswer(nonce, arrival: arrival)
        if startedAt == nil { (startedAt, deadline) = (arrival, arrival) }
        return true
    }
}
