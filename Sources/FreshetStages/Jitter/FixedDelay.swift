import FreshetCore

/// Makes packets due a fixed delay after the source has sent them, whatever their path and the latency.
///
/// The receiver's readings of the source's clock say when that was. While there is none, the path is taken to be as long
/// as it last was, or to take no time.
struct FixedDelay {
    /// A jitter buffer holds a minute of 11 Mbit/s.
    static let limit = Nanoseconds.seconds(60)
    private static let reviewInterval = Nanoseconds.milliseconds(50)
    /// The user is told of what has lasted this long.
    private static let shortfallTimeout = Nanoseconds.seconds(3)
    private static let readingTimeout = Nanoseconds.seconds(6)
    /// Screens that are less far apart are in step.
    private static let shortfallTolerance = Nanoseconds.milliseconds(10)
    /// A delay that is named leaves a reserve, and is a multiple of the step.
    private static let reserve = Nanoseconds.milliseconds(30)
    private static let step = Nanoseconds.milliseconds(100)

    private let delay: Nanoseconds
    /// The part of the delay that passes before the jitter buffer's output; a player takes the rest.
    private var holdDuration: Nanoseconds
    /// A position on the timeline, and when the source has sent it.
    private var anchor: (media: MediaTime, sent: Instant)?
    private var pathDelay = Nanoseconds.zero
    private var nextReview = Instant.zero
    private var shortfallStart: Instant?
    private var namedDelay = Nanoseconds.zero
    /// When the user is told that the source's clock is unknown, unless a reading comes first.
    private var readingDeadline: Instant?

    init(_ delay: Nanoseconds) {
        self.delay = delay
        holdDuration = delay
    }

    /// When the packet of `media` is due. It keeps at least `latency` for repairs.
    func due(_ media: MediaTime, clock: borrowing SourceClock, latency: Nanoseconds) -> Instant {
        let floor = clock.floor(of: media)
        var sent = floor - pathDelay
        if let anchor { sent = anchor.sent + Nanoseconds((media.ticks &- anchor.media.ticks) &* 1000 / 27) }
        // A packet is not sent after it has come, so no false answer can stop the playout.
        return max(floor + latency, min(sent, floor + FixedDelay.shortfallTolerance) + holdDuration)
    }

    /// A packet with `info` has come, and stands at `media` if it is RTP. Returns true if ``due(_:clock:latency:)`` may
    /// have changed.
    mutating func review(
        _ info: PacketInfo, media: MediaTime?, clock: borrowing SourceClock, latency: Nanoseconds,
        context: inout StageContext
    ) -> Bool {
        let now = context.now
        guard now >= nextReview else { return false }
        nextReview = now + FixedDelay.reviewInterval
        holdDuration = delay - context.shared.outputDelay
        anchor = nil
        if let media, let reading = context.shared.sourceClock, reading.holds(for: info.ssrc, at: now) {
            let sent = reading.instant(of: info.rtpTimestamp)
            anchor = (media, sent)
            pathDelay = max(.zero, clock.floor(of: media) - sent)
            if readingDeadline != .distantFuture { readingDeadline = nil }
        } else {
            noteMissingReading(context: &context)
        }
        judge(shortfall: pathDelay + latency - holdDuration, context: &context)
        return true
    }

    private mutating func noteMissingReading(context: inout StageContext) {
        let deadline = readingDeadline ?? context.now + FixedDelay.readingTimeout
        readingDeadline = deadline
        guard deadline <= context.now else { return }
        readingDeadline = .distantFuture
        context.report(
            .notice(
                "the sender does not tell its clock, so the delay leaves out the time on the network; "
                    + "that needs RTCP in both directions, and Freshet 0.6 or later on the sender and the relays"
            ))
    }

    private mutating func judge(shortfall: Nanoseconds, context: inout StageContext) {
        guard shortfall > FixedDelay.shortfallTolerance else {
            shortfallStart = nil
            return
        }
        let start = shortfallStart ?? context.now
        shortfallStart = start
        let needed = delay + shortfall
        guard context.now - start >= FixedDelay.shortfallTimeout, needed > namedDelay else { return }
        namedDelay = FixedDelay.step * ((needed + FixedDelay.reserve).count / FixedDelay.step.count + 1)
        context.report(
            .notice(
                "this viewer cannot meet the delay of \(delay.count / 1_000_000)ms, "
                    + "and is \(shortfall.count / 1_000_000) ms later; "
                    + "--delay \(namedDelay.count / 1_000_000)ms on all viewers would do"))
    }
}
