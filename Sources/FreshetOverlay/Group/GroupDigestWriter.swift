import FreshetCore
import FreshetWire

/// Writes periodic ACK summaries for the designated receiver, in place of NACKs, while packets are missing.
struct GroupDigestWriter {
    /// Where the next digest of this interval begins; `.min` between intervals.
    private var cursor = Int64.min
    private(set) var deadline: Instant?

    /// Starts the timer, unless it runs.
    mutating func start(at instant: Instant) { deadline = deadline ?? instant }

    /// Starts the timer at a random phase, so that members with a shared loss do not send together.
    mutating func startAtRandom(in session: inout GroupSession, now: Instant) {
        guard deadline == nil else { return }
        let phase = session.random.below(UInt64(max(1, session.configuration.digestInterval.count)))
        deadline = now + Nanoseconds(Int64(phase))
    }

    mutating func restart() { cursor = .min }

    /// Writes the next digest that is due. An interval has as many as it takes to cover all gaps.
    mutating func write(
        _ gaps: borrowing GroupGaps, highest: Int64?, into bytes: inout MutableRawSpan,
        in session: borrowing GroupSession, now: Instant
    ) -> GroupDatagram? {
        guard let due = deadline, due <= now else { return nil }
        let repairer = session.repairer.isElected ? nil : session.repairer.holder?.peer
        guard let highest, let first = gaps.firstOpen(from: cursor),
            let peer = session.configuration.upstream ?? repairer ?? session.source
        else {
            cursor = .min
            deadline = gaps.openCount > 0 ? now + session.configuration.digestInterval : nil
            return nil
        }
        var digest = AckDigest(senderSSRC: session.ssrc, mediaSSRC: session.mediaSSRC, base: first)
        var index = gaps.firstIndex(from: first)
        for sequence in first...highest {
            while index < gaps.count, gaps[index].sequence < sequence { index &+= 1 }
            let isMissing =
                index < gaps.count && gaps[index].sequence == sequence && gaps[index].phase != .closed
                && !gaps[index].isMuted
            if !digest.append(isMissing: isMissing) { break }
        }
        cursor = first &+ Int64(digest.bitCount)
        var writer = CompoundWriter(&bytes)
        session.begin(&writer)
        writer.write(ControlPortMark(senderSSRC: session.ssrc))
        writer.write(digest)
        return (.peer(peer), writer.byteCount)
    }
}
