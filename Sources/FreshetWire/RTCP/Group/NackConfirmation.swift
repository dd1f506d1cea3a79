/// "This NACK was the first for these packets, and they are retransmitted": an RTCP APP packet named "FRS2", subtype 19,
/// from the source to its group. It serves as PGM's NAK confirmation does (RFC 3208 §5.2).
///
/// The requester learns that its NACKs arrive. Other members cannot hear a NACK that is sent by unicast, and hear this.
package struct NackConfirmation: Equatable, Sendable {
    private static var subtype: Int { 19 }

    /// The source, retransmission bit clear.
    package var mediaSSRC: UInt32
    /// The member whose NACK is confirmed.
    package var requesterSSRC: UInt32

    /// A confirmation of these values.
    package init(mediaSSRC: UInt32, requesterSSRC: UInt32) {
        self.mediaSSRC = mediaSSRC
        self.requesterSSRC = requesterSSRC
    }

    /// The confirmation in `packet`; `nil` if it is something else. Its entries lie where a ``LossNotice`` has them, so
    /// ``RTCPPacket/noticeEntry(at:)`` reads them.
    package init?(_ packet: borrowing RTCPPacket) {
        guard packet.isOfSecondSeries(Self.subtype, byteCount: LossNotice.headerByteCount) else { return nil }
        mediaSSRC = packet.bytes.uint32(at: 4)
        requesterSSRC = packet.bytes.uint32(at: 16)
    }

    /// Writes it, for the packets of `entries`.
    package func write(entries: Span<NACKEntry>, to compound: inout CompoundWriter) {
        let total = LossNotice.headerByteCount &+ 4 &* entries.count
        guard compound.beginSecondSeries(Self.subtype, ssrc: mediaSSRC, flags: 0, byteCount: total) else {
            return
        }
        compound.writer.write(0 as UInt16)
        compound.writer.write(requesterSSRC)
        for index in entries.indices {
            compound.writer.write(entries[index].packetID)
            compound.writer.write(entries[index].lostMask)
        }
    }
}
