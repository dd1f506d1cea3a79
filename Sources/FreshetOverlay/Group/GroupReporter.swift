import FreshetCore
import FreshetWire

/// Writes a member's receiver reports, from which the source estimates the group's size and RTT.
struct GroupReporter {
    /// All LANs elect at the same time. Their offers are spread, so that the answer to the first suppresses most.
    private static let offerWindow = Nanoseconds.milliseconds(400)

    private var receivedCount: UInt32 = 0
    private var missingCount: UInt32 = 0
    private var adviceArrival = Instant.zero
    private var clock = ReportClock()
    private var hasVolunteered = false
    private var offerDeadline: Instant?
    private var adviceTimestamp: UInt32 = 0

    var deadline: Instant? { earliest(clock.due, offerDeadline) }

    mutating func noteReceived(_ count: Int) { receivedCount &+= UInt32(truncatingIfNeeded: count) }

    mutating func noteMissing(_ count: Int) {
        missingCount = UInt32(clamping: UInt64(missingCount) &+ UInt64(count))
    }

    /// The first advice starts the reports.
    mutating func note(_ advice: GroupAdvice, random: inout PRNG, now: Instant) {
        (adviceTimestamp, adviceArrival) = (advice.stamp, now)
        let interval = Nanoseconds.milliseconds(Int64(advice.reportInterval))
        clock.set(max(interval, GroupCensus.shortestInterval), now: now, random: &random)
    }

    /// Corrects the arrival of the advice that was noted at `now`, if there was one.
    mutating func backdateAdvice(readAt now: Instant, to arrival: Instant) {
        if adviceArrival == now { adviceArrival = min(arrival, now) }
    }

    /// Starts the timer of an offer, if this member may make one.
    mutating func scheduleOffer(in session: inout GroupSession, now: Instant) {
        if takeOffer(in: &session, now: now) { offerDeadline = now }
    }

    /// True when it is time to volunteer.
    private mutating func takeOffer(in session: inout GroupSession, now: Instant) -> Bool {
        let pending = offerDeadline.take()
        let isAlone = session.path.isUnicast && !session.repairer.hasRepairer
        guard session.repairer.isElected || isAlone, session.feedback == .multicast, !hasVolunteered,
            !session.hasGroupRequester
        else { return false }
        let due = pending ?? now + Self.offerDelay(isAlone: isAlone, random: &session.random)
        if due > now { offerDeadline = due }
        return due <= now
    }

    /// Without local repairers all members compete, and there may be thousands.
    private static func offerDelay(isAlone: Bool, random: inout PRNG) -> Nanoseconds {
        isAlone
            ? NackBackoff.draw(window: offerWindow, groupSize: 10_000, random: &random)
            : Nanoseconds(Int64(random.below(UInt64(offerWindow.count))))
    }

    /// Writes a report if one is due. With one extra report, a local repairer volunteers as designated requester, and so
    /// does a member of a routed LAN that has none.
    mutating func write(
        into bytes: inout MutableRawSpan, in session: inout GroupSession, now: Instant
    ) -> GroupDatagram? {
        guard let interval = clock.interval else { return nil }
        let volunteers = takeOffer(in: &session, now: now)
        guard volunteers || clock.take(now: now, random: &session.random) else { return nil }
        let expected = UInt64(receivedCount) &+ UInt64(missingCount)
        let fraction = UInt8(clamping: expected == 0 ? 0 : UInt64(missingCount) &* 256 / expected)
        if volunteers {
            hasVolunteered = true
        } else {
            // The loss rate of a small sample would make the election unstable.
            if expected >= 1024 { session.repairer.note(fractionLost: fraction) }
            (receivedCount, missingCount) = (0, 0)
        }
        var writer = CompoundWriter(&bytes)
        session.begin(&writer)
        writer.write(
            GroupReport(
                senderSSRC: session.ssrc, mediaSSRC: session.mediaSSRC, fractionLost: fraction,
                flags: volunteers ? .isOffer : [], interval: UInt32(clamping: interval.count / 1_000_000),
                stamp: adviceTimestamp, delay: UInt32(clamping: (now - adviceArrival).count / 1000)))
        return (session.source.map { .peer($0) } ?? .group, writer.byteCount)
    }
}
