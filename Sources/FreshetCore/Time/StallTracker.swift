/// Tracks recent stalls: nothing arrived for longer than usual, or this machine did not run.
///
/// A missing packet is waited for as long as its retransmission may take. Nothing can be retransmitted during a stall, so
/// that time does not count. Otherwise every pause of a sender, a link or a receiver would cost packets.
public struct StallTracker: Sendable {
    /// Timers are late by no more on a machine that has time.
    private static let punctuality = Nanoseconds.milliseconds(1)
    /// What was usual is forgotten within so long.
    private static let memory = Nanoseconds.seconds(1)
    private static let count = 8

    private var begins = InlineArray<8, Instant>(repeating: .zero)
    private var ends = InlineArray<8, Instant>(repeating: .zero)
    private var newest = 0
    private let stride: Int64
    private var lastSequence: Int64 = .min
    /// When the packet `lastSequence` came.
    private var lastProgress = Instant.zero
    private var lastArrival = Instant.zero
    private var usualSilence = Nanoseconds.zero
    private var usualAt = Instant.zero

    /// A stream without stalls; `stride`: from one packet's sequence number to the next.
    public init(stride: Int64 = 1) { self.stride = stride }

    /// The packet `sequence` arrived. Only one ahead of all others ends a silence: a repair that comes where some packets
    /// in a row are lost says nothing of when those were sent.
    @inline(__always)
    public mutating func noteArrival(_ arrival: Instant, sequence: Int64) {
        if sequence > lastSequence {
            let silence = arrival - lastProgress
            if silence > StallTracker.punctuality { noteSilence(silence, until: arrival, sequence) }
            lastSequence = sequence
            if silence > .zero { lastProgress = arrival }
        }
        if arrival > lastArrival { lastArrival = arrival }
    }

    /// Whoever wanted to be called at `due` was called at `now`.
    @inline(__always)
    public mutating func noteCall(at now: Instant, due: Instant) {
        if now - due > StallTracker.punctuality { note(from: due, to: now) }
    }

    /// How much of the time since `begin` was spent in stalls. A silence counts once it is over.
    public func span(since begin: Instant) -> Nanoseconds {
        var sum = Nanoseconds.zero
        for index in 0..<StallTracker.count where ends[index] > begin {
            sum = sum + (ends[index] - max(begins[index], begin))
        }
        return sum
    }

    /// How long nothing has come, where that is too long for a few packets lost in a row; `limit` at most, since the source
    /// may have ended.
    public func silence(at now: Instant, limit: Nanoseconds) -> Nanoseconds {
        let silence = now - max(lastArrival, ends[newest])
        return lastArrival != .zero && silence > threshold(at: now) * 3 ? min(silence, limit) : .zero
    }

    @inline(never)
    private mutating func noteSilence(_ whole: Nanoseconds, until arrival: Instant, _ sequence: Int64) {
        guard lastProgress != .zero else { return }
        // Packets that were lost on the way are no silence of the source's.
        let silence = whole / max((sequence &- lastSequence) / stride, 1)
        if silence > threshold(at: arrival) { note(from: lastProgress, to: arrival) }
        let usual = usual(at: arrival)
        usualSilence = silence > usual ? usual + (silence - usual) / 16 : usual
        usualAt = arrival
    }

    private mutating func note(from begin: Instant, to end: Instant) {
        // This machine's own stall shows in the arrivals too.
        guard ends[newest] < end else { return }
        if begin > ends[newest] {
            newest = (newest &+ 1) & (StallTracker.count - 1)
            begins[newest] = begin
        }
        ends[newest] = end
    }

    /// A source may send in bursts, a picture at a time: what comes again and again is no stall.
    private func usual(at now: Instant) -> Nanoseconds {
        let age = now - usualAt
        return age < StallTracker.memory
            ? Nanoseconds(usualSilence.count / 1024 * (1024 - age.count / (StallTracker.memory.count / 1024)))
            : .zero
    }

    private func threshold(at now: Instant) -> Nanoseconds { usual(at: now) * 2 + StallTracker.punctuality }
}
