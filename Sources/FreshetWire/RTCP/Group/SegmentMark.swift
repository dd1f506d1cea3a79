/// "This datagram is for the segment": an RTCP APP packet named "FRSH", subtype 13, in front of a request that members of
/// the own segment are to serve. Its layout is in docs/internals/wire-protocol.md.
///
/// A hop limit keeps such a datagram near where it can; the mark says so where it cannot, and tells the source, when it is
/// near itself, that the NACK is not for it.
public struct SegmentMark: Equatable, Sendable {
    /// Who asks.
    public var senderSSRC: UInt32

    /// How long the requester waits for a retransmission before it repeats its NACK, in hundredths of a millisecond; 0: it
    /// does not say. A repairer takes NACKs within most of that time to have crossed its retransmission.
    public var retryTimeout: UInt16

    /// A mark by `senderSSRC`.
    public init(senderSSRC: UInt32, retryTimeout: UInt16 = 0) {
        self.senderSSRC = senderSSRC
        self.retryTimeout = retryTimeout
    }

    /// The APP subtype of a mark.
    public static let subtype = 13
    /// Bytes of a whole mark.
    public static let byteCount = 16

    /// The mark in `packet`; `nil` when it is something else, too short, or of a version that is not understood.
    public init?(_ packet: borrowing RTCPPacket) {
        guard packet.isGroupMessage(SegmentMark.subtype, byteCount: SegmentMark.byteCount) else { return nil }
        senderSSRC = packet.bytes.uint32(at: 4)
        retryTimeout = packet.bytes.uint16(at: 14)
    }
}

extension CompoundWriter {
    /// Writes a mark.
    @_lifetime(self: copy self)
    public mutating func write(_ mark: SegmentMark) {
        let total = SegmentMark.byteCount
        guard beginGroupMessage(SegmentMark.subtype, ssrc: mark.senderSSRC, flags: 0, byteCount: total) else {
            return
        }
        writer.write(mark.retryTimeout)
    }
}
