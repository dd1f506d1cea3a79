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
    private var groupHasRequester = false
    private var adviceTimestamp: UInt32 = 0

    var deadline: Instant? { earliest(clock.due, offerDeadline) }

    mutating func noteReceived(_ count: Int) { receivedCount &+= UInt32(truncatingIfNeeded: count) }

    mutating func noteMissing(_ count: Int) {
        missingCount = UInt32(clamping: UInt64(missingCount) &+ UInt64(count))
    }

    /// The first advice starts the reports.
    mutating func note(_ advice: GroupAdvice, random: inout PRNG, now: Instant) {
        (adviceTimestamp, adviceArrival) = (advice.stamp, now)
        groupHasRequester = advice.flags.contains(.hasGroupRequester)
        let interval = Nanoseconds.milliseconds(Int64(advice.reportInterval))
        clock.set(max(interval, GroupCensus.shortestInterval), now: now, random: &random)
    }

    /// Corrects the arrival of the advice that was noted at `now`, if there was one.
    mutating func backdateAdvice(readAt now: Instant, to arrival: Instant) {
        if adviceArrival == now { adviceArrival = min(arrival, now) }
    }

    /// True when it is time to volunteer.
    private mutating func takeOffer(in session: inout GroupSession, now: Instant) -> Bool {
        let pending = offerDeadline.take()
        guard session.repairer.isElected, session.feedback == .multicast, !hasVolunteered, !groupHasRequester
        else { return false }
        let due = pending ?? now + Nanoseconds(Int64(session.random.below(UInt64(Self.offerWindow.count))))
        if due > now { offerDeadline = due }
        return due <= now
    }

    /// Writes a report if one is due. With one extra report, a local repairer volunteers as designated requester.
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
