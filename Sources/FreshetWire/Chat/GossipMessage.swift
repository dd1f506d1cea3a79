/// One datagram of a chat: an RTCP APP packet named "FRS2", subtypes 20 to 22. Its layout is in
/// docs/internals/wire-protocol.md.
package struct GossipMessage: Equatable, Sendable {
    /// What a message carries.
    package enum Body: Equatable, Sendable {
        /// Only the cookies. Sent to a group, it shows that a member is there.
        case hello
        /// A line, and the number at which a member that does not know its author should start.
        case line(ChatLine, first: UInt32)
        /// What the sender has.
        case digest(GossipDigest)
    }

    /// What it carries.
    package var body: Body
    /// The sender's random identifier, by which it recognises its own messages.
    package var ssrc: UInt32
    /// A hash of the multicast group that the sender hears; 0 for none.
    package var group: UInt32
    /// The sender's cookie for the receiver's address; 0 in a message to a group.
    package var cookie: UInt64
    /// The receiver's cookie for the sender's address, returned.
    package var echo: UInt64
    /// The message answers another.
    package var isAnswer: Bool

    /// A message of these values.
    package init(
        _ body: Body, ssrc: UInt32, group: UInt32 = 0, cookie: UInt64 = 0, echo: UInt64 = 0,
        isAnswer: Bool = false
    ) {
        self.body = body
        self.ssrc = ssrc
        self.group = group
        self.cookie = cookie
        self.echo = echo
        self.isAnswer = isAnswer
    }

    private enum Subtype: Int {
        case hello = 20
        case line, digest
    }

    private static let headerByteCount = 36
    /// No message is longer.
    package static let byteCountLimit = 1200

    /// The message in `datagram`; `nil` when it is something else, malformed, or of an unknown version.
    package init?(parsing datagram: RawSpan) {
        guard datagram.byteCount <= GossipMessage.byteCountLimit,
            var packets = CompoundPacket(parsing: datagram, allowsReducedSize: true),
            let packet = packets.next(), let subtype = Subtype(rawValue: packet.applicationSubtype),
            packet.isOfSecondSeries(subtype.rawValue, byteCount: GossipMessage.headerByteCount)
        else { return nil }
        let bytes = packet.bytes
        var reader = ByteReader(bytes.extracting(GossipMessage.headerByteCount..<bytes.byteCount))
        switch subtype {
        case .hello: body = .hello
        case .line:
            guard let first = reader.uint32(), let line = ChatLine.read(&reader) else { return nil }
            body = .line(line, first: first)
        case .digest:
            guard let digest = GossipDigest.read(&reader) else { return nil }
            body = .digest(digest)
        }
        ssrc = bytes.uint32(at: 4)
        isAnswer = bytes.uint8(at: 13) & 1 != 0
        group = bytes.uint32(at: 16)
        cookie = bytes.uint64(at: 20)
        echo = bytes.uint64(at: 28)
    }

    /// The datagram.
    package var bytes: [UInt8] {
        var data: [UInt8] = []
        let subtype: Subtype
        switch body {
        case .hello: subtype = .hello
        case .line(let line, let first):
            subtype = .line
            data.append(bigEndian: first)
            data += line.content + line.signature
        case .digest(let digest):
            subtype = .digest
            digest.write(to: &data)
        }
        while data.count % 4 != 0 { data.append(0) }
        var header = [0x80 | UInt8(subtype.rawValue), RTCPPacket.Kind.application]
        header.append(bigEndian: UInt16((GossipMessage.headerByteCount + data.count) / 4 - 1))
        header.append(bigEndian: ssrc)
        header.append(bigEndian: RTCPPacket.secondSeriesName)
        header += [Heartbeat.protocolVersion, isAnswer ? 1 : 0, 0, 0]
        header.append(bigEndian: group)
        header.append(bigEndian: cookie)
        header.append(bigEndian: echo)
        return header + data
    }
}
