/// Half of a retransmitted RTP packet on a group's control port: a receiver report, then an RTCP APP packet named "FRS2",
/// subtype 23. Its layout is in docs/internals/wire-protocol.md.
///
/// A ``GroupRetransmission`` is 24 bytes longer than the packet, so a path that carries the media may drop it. Two halves
/// fit wherever the packet does.
package struct RetransmissionHalf: Equatable, Sendable {
    private static var subtype: Int { 23 }
    private static var reportByteCount: Int { 8 }
    private static var headerByteCount: Int { 20 }

    /// The packet's RTP sequence number.
    package let sequenceNumber: UInt16
    /// The length of the whole packet.
    package let packetByteCount: Int
    /// False for the half that has the RTP header.
    package let isSecond: Bool

    /// Which bytes of the packet it has.
    private var range: Range<Int> {
        isSecond ? packetByteCount / 2..<packetByteCount : 0..<packetByteCount / 2
    }

    /// The half in a control `datagram`; `nil` if the datagram is something else.
    package init?(in datagram: RawSpan) {
        guard var packets = CompoundPacket(parsing: datagram),
            packets.next()?.bytes.byteCount == Self.reportByteCount, let packet = packets.next(),
            packet.isOfSecondSeries(Self.subtype, byteCount: Self.headerByteCount)
        else { return nil }
        isSecond = packet.bytes.uint8(at: 13) & 1 != 0
        packetByteCount = Int(packet.bytes.uint16(at: 14))
        sequenceNumber = packet.bytes.uint16(at: 16)
        guard range.count <= packet.bytes.byteCount &- Self.headerByteCount else { return nil }
    }

    /// Its bytes of the packet, in the `datagram` that it was read from.
    @_lifetime(copy datagram)
    package func payload(in datagram: RawSpan) -> RawSpan {
        let start = Self.reportByteCount &+ Self.headerByteCount
        return datagram.extracting(start..<start &+ range.count)
    }

    /// Writes the datagram for one half of the RTP `packet` to the front of `bytes`. Returns its length, or `nil` if it
    /// does not fit.
    package static func write(
        _ packet: RawSpan, isSecond: Bool, from ssrc: UInt32, into bytes: inout MutableRawSpan
    ) -> Int? {
        guard let length = UInt16(exactly: packet.byteCount), packet.byteCount >= RTPHeader.fixedByteCount
        else { return nil }
        let middle = packet.byteCount / 2
        let half = packet.extracting(isSecond ? middle..<packet.byteCount : 0..<middle)
        var compound = CompoundWriter(&bytes)
        compound.writeReceiverReport(ssrc: ssrc)
        let total = headerByteCount &+ (half.byteCount &+ 3) / 4 &* 4
        guard compound.beginSecondSeries(subtype, ssrc: ssrc, flags: isSecond ? 1 : 0, byteCount: total)
        else { return nil }
        compound.writer.write(length)
        compound.writer.write(packet.uint16(at: 2))
        compound.writer.write(0 as UInt16)
        compound.writer.write(half)
        compound.writer.align(to: 4)
        return compound.byteCount
    }
}
