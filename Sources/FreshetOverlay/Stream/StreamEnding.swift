internal import FreshetCore
internal import FreshetWire

/// What the chosen source has said beside the stream: how far it has come, and whether it is over.
struct StreamEnding {
    /// How long packets that are still in flight may take after the BYE; what is retransmitted has its own latency on top.
    static let grace = Nanoseconds.milliseconds(250)

    /// The highest sequence number announced.
    private(set) var announcedSequence: Int64?
    /// The number of packets announced with it.
    private(set) var announcedCount: UInt64 = 0
    /// Who speaks for a source whose packets name none: the first to do so. Another program of the same host may speak too.
    private var speaker: UInt32?
    /// When the stream is taken to be over; `nil` before a BYE.
    private(set) var deadline: Instant?

    /// Reads an RTCP datagram of the chosen source's host. With RTP, only what is said of `ssrc` counts.
    /// What is missing may come up to `repairLatency` later than the grace.
    /// - Returns: Whether it was a BYE.
    @discardableResult
    mutating func read(
        _ datagram: RawSpan, ssrc: UInt32?, repairLatency: Nanoseconds = .zero, now: Instant
    ) -> Bool {
        guard var compound = CompoundPacket(parsing: datagram) else { return false }
        let ssrc = ssrc ?? speaker
        var isOver = false
        while let packet = compound.next() {
            if let heartbeat = Heartbeat(packet), ssrc == nil || heartbeat.ssrc == ssrc {
                announcedSequence = heartbeat.highestSequence
                announcedCount = heartbeat.packetCount
                speaker = heartbeat.ssrc
            }
            if packet.byeCount > 0, let ssrc {
                isOver = isOver || packet.isBye(for: ssrc)
            } else if packet.byeCount > 0 {
                isOver = true
            }
        }
        if isOver && deadline == nil { deadline = now + StreamEnding.grace + repairLatency }
        return isOver
    }

    /// The BYE was one path's; another says the last.
    mutating func reopen() { deadline = nil }

    /// Media came at `arrival`. A BYE that names no source (raw TS) may be another program's of the same host: media later
    /// than half the grace after it shows that ours goes on, and that another speaks for it.
    mutating func disbelieve(after arrival: Instant) {
        guard let end = deadline, arrival > end - StreamEnding.grace / 2 else { return }
        deadline = nil
        speaker = nil
    }

    /// True when the stream is over and every packet of it has come, or may no longer be waited for. `highest` is the
    /// highest sequence number that came; `nil` where packets have none (raw TS): then nothing shows before the grace is
    /// over that the BYE was ours. Unless all came in order, duplicates may be among those `received`, and their number
    /// shows nothing. `isWhole` says that nothing before it is missing.
    func isOver(
        received: Int, highest: Int64?, isInOrder: Bool = true, isWhole: Bool = false, now: Instant
    ) -> Bool {
        guard let deadline else { return false }
        if now >= deadline { return true }
        guard announcedSequence != nil, let highest, lostTail(after: highest) == 0 else { return false }
        return isWhole || isInOrder && UInt64(received) >= announcedCount
    }

    /// How many packets after `highest` were sent and never came (the gaps before it are the reorder buffer's
    /// to count).
    func lostTail(after highest: Int64) -> Int {
        guard let announcedSequence else { return 0 }
        // Both count the same packets, but may begin at different multiples of 65536.
        let distance = Int16(truncatingIfNeeded: announcedSequence &- highest)
        return distance > 0 ? Int(distance) : 0
    }

    /// Forgets everything: a new source was chosen.
    mutating func reset() { self = StreamEnding() }
}
