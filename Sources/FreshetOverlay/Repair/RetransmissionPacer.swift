import FreshetCore
import FreshetWire

/// The packets that a replay of history has yet to send.
struct ReplayBacklog: Sendable {
    let first: Int64
    let stripes: StripeSet
    let stripeCount: Int

    func contains(_ sequence: Int64) -> Bool {
        sequence >= first && stripes.carries(sequence, stripeCount: stripeCount)
    }
}

/// What limits the retransmissions to a child.
struct LinkPacing: Sendable {
    /// The time between two packets of the stream; `nil` for no limit.
    var interval: Nanoseconds?
    var crossesUplink = true
    var backlog: ReplayBacklog?
}

extension StripeSet {
    /// True if packet `sequence` of a stream with `stripeCount` stripes belongs to one of these.
    func carries(_ sequence: Int64, stripeCount: Int) -> Bool {
        has(Int(sequence.magnitude % UInt64(Swift.max(1, stripeCount))))
    }
}

/// Limits the retransmissions that cross a site's uplink to half the stream's rate, beside a replay and once the uplink
/// has dropped some. Any other child is limited to the stream's rate while many are lost. It goes by time and not by the
/// media sent, so that the end of a stream is repaired too.
struct RetransmissionPacer: Sendable {
    /// So many lost retransmissions within a second start the limit, which then holds for the interval.
    private static let uplinkRule = (lossLimit: 4, holdInterval: Nanoseconds.seconds(10))
    private static let otherRule = (lossLimit: 32, holdInterval: Nanoseconds.seconds(2))
    private static let replayInterval = Nanoseconds.seconds(1)
    private static let burstInterval = Nanoseconds.milliseconds(100)

    /// The time between two packets of the stream; `nil` for no limit.
    var packetInterval: Nanoseconds?
    var crossesUplink = true
    /// These packets need no retransmission, which would only delay their replay.
    private(set) var backlog: ReplayBacklog?
    /// The last retransmissions. A full queue drops the end of a burst.
    private var recent = InlineArray<16, (sequence: Int64, sentAt: Instant)>(repeating: (.min, .zero))
    private var losses = (count: 0, since: Instant.zero)
    private var limitDeadline = Instant.zero
    private var tokenDeadline = Instant.zero

    /// True if one more packet may leave.
    func hasToken(now: Instant) -> Bool { now >= limitDeadline || now >= tokenDeadline }

    /// While history crosses the uplink too, the limit holds before any retransmission is lost.
    mutating func noteReplay(of backlog: ReplayBacklog?, now: Instant) {
        self.backlog = backlog
        if backlog != nil { limitDeadline = max(limitDeadline, now + Self.replayInterval) }
    }

    mutating func noteSent(_ sequence: Int64, now: Instant) {
        guard let packetInterval else { return }
        recent[Int(sequence & 15)] = (sequence, now)
        guard now < limitDeadline else { return }
        tokenDeadline =
            max(tokenDeadline, now - Self.burstInterval) + packetInterval * (crossesUplink ? 2 : 1)
    }

    /// A NACK for `sequence` has come. One that has crossed the retransmission shows no loss.
    mutating func noteRequest(_ sequence: Int64, roundTrip: Nanoseconds, now: Instant) {
        let last = recent[Int(sequence & 15)]
        guard last.sequence == sequence, now - last.sentAt > roundTrip + .milliseconds(20) else { return }
        if now - losses.since > .seconds(1) { losses = (0, now) }
        losses.count += 1
        let rule = crossesUplink ? Self.uplinkRule : Self.otherRule
        if losses.count >= rule.lossLimit { limitDeadline = now + rule.holdInterval }
    }
}
