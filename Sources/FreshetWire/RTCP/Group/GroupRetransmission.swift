/// A retransmission on a group's control port: a receiver report, then an RTCP APP packet named "FRS2", subtype 17, that
/// holds the whole RTP packet.
///
/// The media port carries each packet once, because plain players do not expect duplicates or a second SSRC. Any other port
/// may belong to FEC or to another stream. The control port is the stream's own, but FFmpeg plays plain RTP that arrives
/// there, so the packet travels as RTCP, which players skip.
///
/// | byte of the APP packet | bits | field |
/// |---|---|---|
/// | 4 | 32 | SSRC of the sender's reports, not that of the stream |
/// | 12 | 8 | version = 1 |
/// | 14 | 16 | length of the RTP packet |
/// | 16 | | the RTP packet with its retransmission bit set, padded with zeros to a multiple of 4 |
package enum GroupRetransmission {
    /// The APP subtype.
    package static var subtype: Int { 17 }
    /// The most bytes that a datagram has beyond the RTP packet: the report, the APP header and padding.
    package static var overheadByteCount: Int { 8 + headerByteCount + 3 }

    private static var headerByteCount: Int { 16 }

    /// Writes the datagram for the RTP `packet` to the front of `bytes`. Returns its length, or `nil` if it does not fit.
    package static func write(_ packet: RawSpan, from ssrc: UInt32, into bytes: inout MutableRawSpan) -> Int?
    {
        guard let length = UInt16(exactly: packet.byteCount) else { return nil }
        var compound = CompoundWriter(&bytes)
        compound.writeReceiverReport(ssrc: ssrc)
        let total = headerByteCount &+ (packet.byteCount &+ 3) / 4 &* 4
        guard compound.beginSecondSeries(subtype, ssrc: ssrc, flags: 0, byteCount: total) else { return nil }
        compound.writer.write(length)
        compound.writer.write(packet)
        compound.writer.align(to: 4)
        return compound.byteCount
    }

    /// The RTP packet in a control `datagram`; `nil` if the datagram is no retransmission.
    @_lifetime(copy datagram)
    package static func packet(in datagram: RawSpan) -> RawSpan? {
        guard var packets = CompoundPacket(parsing: datagram, allowsReducedSize: true) else { return nil }
        // Only the last packet can have padding, so the lengths of those before it add up to its offset.
        var offset = 0
        while let packet = packets.next() {
            if packet.isOfSecondSeries(subtype, byteCount: headerByteCount) {
                let length = Int(packet.bytes.uint16(at: 14))
                guard length <= packet.bytes.byteCount &- headerByteCount else { return nil }
                let start = offset &+ headerByteCount
                return datagram.extracting(start..<start &+ length)
            }
            offset &+= packet.bytes.byteCount
        }
        return nil
    }
}
