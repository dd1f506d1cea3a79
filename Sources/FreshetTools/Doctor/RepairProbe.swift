internal import FreshetCore
internal import FreshetNet
internal import FreshetWire

/// The sockets of a ``RepairCheck``: listens at a stream's RTCP port, and sends NACKs the way a receiver does.
final class RepairProbe {
    /// The routers that a NACK to a group may pass, as for a receiver.
    private static let hopLimit = 16

    /// What it has found.
    var check: RepairCheck
    private let url: StreamURL
    private let address: SocketAddress
    private let listening: ListeningSocket
    /// The socket by which a member of an `rtp://` group sends; `nil` for unicast and RIST.
    private let member: ListeningSocket?
    /// Its own SSRC.
    private let ssrc = UInt32(truncatingIfNeeded: SystemRandom.next()) & ~1
    private var reader = DatagramReader(capacity: 8)
    /// Declared last, so that it goes last: the reader holds its packets.
    private let pool = PacketPool(slotCount: 64)

    /// Listens at `address`, the RTCP port of `url`, on `interface`.
    init(_ url: StreamURL, at address: SocketAddress, interface: String?) throws(SystemCallError) {
        let listening = try ListeningSocket(
            address, interface: interface, source: url.source, bufferByteCount: 1 << 20)
        member = try Self.openMember(of: url, interface: interface)
        self.listening = listening
        self.url = url
        self.address = address
        check = RepairCheck(isRIST: url.scheme == .rist)
    }

    private static func openMember(of url: StreamURL, interface: String?) throws(SystemCallError)
        -> ListeningSocket?
    {
        guard url.scheme == .rtp, url.address.isMulticast else { return nil }
        let socket = try UDPSocket(url.address.family)
        try socket.setHopLimit(url.ttl ?? hopLimit)
        return try ListeningSocket(speaking: socket, interface: interface)
    }

    /// The descriptor to watch.
    var number: Int32 { listening.socket.number }

    /// Reads what has come, and sends a NACK if one is due.
    func advance(at now: Instant) {
        if reader.isDrained { _ = reader.receive(listening.socket, limit: 8, pool: pool) }
        while let packet = reader.next(pool: pool) { check.noteControl(packet.bytes, from: reader.sender) }
        guard let mediaSSRC = check.ssrc, let sender = check.senderControl,
            let sequence = check.nextRequest(at: now)
        else { return }
        let nack = self.nack(for: sequence, of: mediaSSRC)
        check.sendFailure = send(nack.span.bytes, toSenderAt: sender)
    }

    private func send(_ nack: RawSpan, toSenderAt sender: SocketAddress) -> Errno? {
        if member == nil { return listening.socket.send(nack, to: sender) }
        // A source does not hear its own host in the group.
        let isInGroup = url.sendsNACKsToGroup && (try? Route(to: sender))?.isLocal != true
        return member.peek { $0.socket.send(nack, to: isInGroup ? address : sender) } ?? nil
    }

    private func nack(for sequence: UInt16, of mediaSSRC: UInt32) -> [UInt8] {
        var datagram = [UInt8](repeating: 0, count: CompoundWriter.sufficientByteCount)
        let entries = [NACKEntry(packetID: sequence, lostMask: 0)]
        let count = datagram.withUnsafeMutableBytes {
            var bytes = MutableRawSpan(_unsafeBytes: $0)
            var writer = CompoundWriter(&bytes)
            writer.writeReceiverReport(ssrc: ssrc)
            writer.writeDescription(ssrc: ssrc, name: CanonicalName("doctor"))
            // Without the mark the answer would come on the media port, where it can disturb other players.
            if member != nil { writer.write(ControlPortMark(senderSSRC: ssrc)) }
            writer.writeRequest(senderSSRC: ssrc, mediaSSRC: mediaSSRC, entries: entries.span)
            return writer.byteCount
        }
        return Array(datagram[..<count])
    }
}

extension StreamURL {
    /// True when its receivers send their NACKs to the group, and not to the sender's own address.
    var sendsNACKsToGroup: Bool { scheme == .rtp && address.isMulticast && source == nil }
}
