/// A receiver's request for the source's RTP clock, or the answer. Both have one length, so an answer amplifies nothing.
package struct ClockMessage: Equatable, Sendable {
    private static let byteCount = 32
    private static let subtype = 26
    private static let answerFlag: UInt8 = 1

    /// The stream whose clock is meant.
    package var ssrc: UInt32
    /// The token of the link in a tree, and otherwise 0.
    package var token: UInt32
    /// The receiver's time of the request, which the answer repeats.
    package var stamp: UInt64
    /// In an answer: the clock halfway between the request's arrival and the answer's departure.
    package var timestamp: UInt32?

    /// A request.
    package init(ssrc: UInt32, token: UInt32, stamp: UInt64) {
        self.ssrc = ssrc
        self.token = token
        self.stamp = stamp
    }

    /// The message that `datagram` consists of; `nil` if it is something else.
    package init?(in datagram: RawSpan) {
        guard datagram.byteCount == ClockMessage.byteCount,
            var packets = CompoundPacket(parsing: datagram, allowsReducedSize: true),
            let packet = packets.next(),
            packet.isOfSecondSeries(ClockMessage.subtype, byteCount: ClockMessage.byteCount)
        else { return nil }
        let bytes = packet.bytes
        self.init(ssrc: bytes.uint32(at: 4), token: bytes.uint32(at: 16), stamp: bytes.uint64(at: 20))
        if bytes.uint8(at: 13) & ClockMessage.answerFlag != 0 { timestamp = bytes.uint32(at: 28) }
    }

    /// Writes it as a datagram of its own. Returns the length; 0 if it does not fit.
    package func write(into bytes: inout MutableRawSpan) -> Int {
        var compound = CompoundWriter(&bytes)
        let flags = timestamp == nil ? 0 : ClockMessage.answerFlag
        guard
            compound.beginSecondSeries(
                ClockMessage.subtype, ssrc: ssrc, flags: flags, byteCount: ClockMessage.byteCount)
        else { return 0 }
        compound.writer.write(0 as UInt16)
        compound.writer.write(token)
        compound.writer.write(stamp)
        compound.writer.write(timestamp ?? 0)
        return compound.byteCount
    }
}
