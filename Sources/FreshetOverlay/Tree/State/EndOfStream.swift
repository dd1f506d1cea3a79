import FreshetCore
import FreshetWire

/// The end of the stream: its last sequence number, and the BYEs that pass it down the tree.
struct EndOfStream {
    private static let byeCount = 3
    private static let byeInterval = Nanoseconds.milliseconds(20)

    private(set) var finalSequence: Int64?
    /// The end as the coordinator announced it. A parent's BYE is preferred, since it cannot overtake the last packets.
    private var announced: (sequence: Int64, deadline: Instant)?
    private var byesLeft = 0
    private var byeDeadline: Instant?

    var hasEnded: Bool { finalSequence != nil }
    var isEnding: Bool { hasEnded || announced != nil }
    var hasQueuedAllByes: Bool { hasEnded && byesLeft <= 0 }
    @inline(__always) var deadline: Instant? { isEnding ? earliest(byeDeadline, announced?.deadline) : nil }

    /// False if the stream has ended before.
    mutating func finish(at sequence: Int64, now: Instant) -> Bool {
        if hasEnded { return false }
        (finalSequence, byesLeft, byeDeadline) = (sequence, Self.byeCount, now)
        return true
    }

    mutating func announce(_ sequence: Int64, effectiveAt deadline: Instant) {
        if !isEnding { announced = (sequence, deadline) }
    }

    /// The announced last sequence number, once its deadline has passed.
    mutating func takeAnnounced(now: Instant) -> Int64? {
        guard let due = announced, due.deadline <= now else { return nil }
        announced = nil
        return due.sequence
    }

    /// True when the children are due a BYE.
    mutating func takeBye(now: Instant) -> Bool {
        guard let due = byeDeadline, due <= now else { return false }
        byesLeft -= 1
        byeDeadline = byesLeft > 0 ? now + Self.byeInterval : nil
        return true
    }

    /// Returns the length of the datagram.
    func writeBye(ssrc: UInt32, packetCount: Int, into bytes: inout MutableRawSpan) -> Int {
        var writer = CompoundWriter(&bytes)
        writer.writeReceiverReport(ssrc: ssrc)
        writer.write(
            Heartbeat(
                ssrc: ssrc, flags: .isEnding, highestSequence: finalSequence ?? 0,
                packetCount: UInt64(packetCount)))
        writer.writeBye(ssrc: ssrc)
        return writer.byteCount
    }
}
