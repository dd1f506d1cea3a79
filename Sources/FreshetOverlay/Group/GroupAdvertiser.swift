import FreshetCore
import FreshetWire

/// At the source: reads receiver reports, and advertises the group's size, RTT, report interval and designated requester.
struct GroupAdvertiser: ~Copyable {
    private(set) var census: GroupCensus
    /// The designated requester; until there is one, the first member that reported.
    private var requester: UInt32 = 0
    private var hasRequester = false
    private var hasAdvertised = false
    /// An advice is due before the deadline.
    private(set) var hasWork = false
    private let inPlace = InPlace()
    private(set) var deadline: Instant?

    init(_ configuration: GroupConfiguration) {
        census = GroupCensus(
            size: configuration.groupSizeEstimate, roundTrip: configuration.groupRoundTrip,
            roundTripLimit: configuration.roundTripLimit)
    }

    /// Starts the timer, unless it runs.
    mutating func start(now: Instant) { deadline = deadline ?? now }

    /// The group learns of its first requester at once.
    mutating func designate(_ ssrc: UInt32) {
        if !hasRequester { hasWork = true }
        requester = ssrc
        hasRequester = true
    }

    mutating func note(_ report: GroupReport, now: Instant) {
        let elapsed = Self.timestamp(now) &- report.stamp
        // A timestamp from the future is invalid, and so is a delay longer than the elapsed time.
        let isValid = report.stamp != 0 && elapsed < 1 << 31 && report.delay <= elapsed
        let roundTrip: Nanoseconds? = isValid ? .microseconds(Int64(elapsed &- report.delay)) : nil
        if report.flags.contains(.isOffer) {
            // Only the first volunteer is accepted.
            guard !hasRequester else { return }
            if let roundTrip { census.assume(roundTrip: roundTrip) }
            return designate(report.senderSSRC)
        }
        census.note(
            ssrc: report.senderSSRC, interval: .milliseconds(Int64(report.interval)), roundTrip: roundTrip)
        if requester == 0 { requester = report.senderSSRC }
    }

    /// Writes an advice if one is due.
    mutating func write(
        into bytes: inout MutableRawSpan, in session: borrowing GroupSession, now: Instant
    ) -> GroupDatagram? {
        if let due = deadline, due <= now {
            deadline = now + session.configuration.noticeInterval
            if hasAdvertised { census.turn() }
        } else if !hasWork {
            return nil
        }
        (hasWork, hasAdvertised) = (false, true)
        var flags: GroupAdvice.Flags = session.feedback == .unicast ? .isSourceSpecific : []
        if hasRequester { flags.insert(.hasGroupRequester) }
        var writer = CompoundWriter(&bytes)
        session.begin(&writer)
        writer.write(
            GroupAdvice(
                ssrc: session.mediaSSRC, flags: flags,
                groupRoundTrip: UInt32(clamping: census.roundTrip.count / 1000),
                groupSize: UInt32(clamping: census.size),
                reportInterval: UInt32(clamping: census.reportInterval.count / 1_000_000),
                stamp: Self.timestamp(now), designatedRequester: requester))
        return (.group, writer.byteCount)
    }

    /// The clock of an advice, in microseconds; never 0.
    private static func timestamp(_ now: Instant) -> UInt32 {
        UInt32(truncatingIfNeeded: now.nanoseconds / 1000) | 1
    }
}
