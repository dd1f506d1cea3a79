internal import FreshetCore
internal import FreshetWire

/// Answers requests for the source's clock. A relay passes on what its receiver has been told. Where the stream begins,
/// the clock is when the packets leave: since they can only be late, the lower envelope of their delays.
struct ClockResponder {
    /// After a request, the clock is followed for so long.
    private static let demandDuration = Nanoseconds.seconds(10)
    /// A relay whose upstream has not answered by then gives its own clock.
    private static let upstreamTimeout = Nanoseconds.milliseconds(1500)
    private static let binInterval = Nanoseconds.milliseconds(500)

    private var demand: (start: Instant, end: Instant) = (.zero, .zero)
    /// The packets that were least late in this bin and in the one before.
    private var current: SourceClockReading?
    private var previous: SourceClockReading?
    private var binEnd = Instant.zero
    private var answers = RateLimit(interval: .microseconds(200), burst: 256)

    /// This host sends a packet with `info` at `now`.
    @inline(__always)
    mutating func noteDeparture(_ info: borrowing PacketInfo, now: Instant) {
        guard now < demand.end, info.flags.contains(.hasSequence), !info.flags.contains(.isRetransmission)
        else { return }
        note(SourceClockReading(ssrc: info.ssrc, timestamp: info.rtpTimestamp, instant: now))
    }

    @inline(never)
    private mutating func note(_ sample: SourceClockReading) {
        if sample.instant >= binEnd {
            previous = sample.instant < binEnd + ClockResponder.binInterval ? current : nil
            current = nil
            binEnd = sample.instant + ClockResponder.binInterval
        }
        current = ClockResponder.earlier(current, sample)
    }

    /// The reading that is less late; `newer` if the two are of different streams.
    private static func earlier(_ older: SourceClockReading?, _ newer: SourceClockReading)
        -> SourceClockReading
    {
        guard let older, older.ssrc == newer.ssrc, older.instant(of: newer.timestamp) < newer.instant else {
            return newer
        }
        return older
    }

    /// The answer to a `request` that has come at `arrival`; `nil` while the clock is not known.
    mutating func answer(_ request: ClockMessage, arrival: Instant, context: inout StageContext)
        -> ClockMessage?
    {
        let now = context.now
        guard request.timestamp == nil, answers.take(at: now) else { return nil }
        if now >= demand.end { demand.start = now }
        demand.end = now + ClockResponder.demandDuration
        let shared = context.shared
        shared.sourceClockDemand = max(shared.sourceClockDemand, demand.end)
        var reading = shared.sourceClock
        if reading?.holds(for: request.ssrc, at: now) != true {
            if shared.isReceivedLive, now - demand.start < ClockResponder.upstreamTimeout { return nil }
            reading = current.map { ClockResponder.earlier(previous, $0) }
        }
        guard let reading, reading.holds(for: request.ssrc, at: now) else { return nil }
        var answer = request
        answer.timestamp = reading.timestamp(at: now - max(now - arrival, .zero) / 2)
        return answer
    }
}
