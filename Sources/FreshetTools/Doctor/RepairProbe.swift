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
        check = RepairCheck(
            isRIST: url.scheme == .rist, isGroup: url.takesMulticastNacks)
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
        while let packet = reader.next(pool: pool) {
            check.noteControl(packet.bytes, from: reader.sender)
            if confirms(packet.bytes) { check.noteConfirmation() }
        }
        guard let mediaSSRC = check.ssrc, let sender = check.senderControl,
            let request = check.nextRequest(at: now)
        else { return }
        let nack = self.nack(request, of: mediaSSRC)
        check.sendFailure = send(nack.span.bytes, toSenderAt: sender, isMulticast: request.isMulticast)
    }

    /// True if `datagram` confirms one of its own NACKs.
    private func confirms(_ datagram: RawSpan) -> Bool {
        guard var packets = CompoundPacket(parsing: datagram) else { return false }
        while let packet = packets.next() {
            if NackConfirmation(packet)?.requesterSSRC == ssrc { return true }
        }
        return false
    }

    /// Returns the error if no copy of `nack` could be sent.
    private func send(_ nack: RawSpan, toSenderAt sender: SocketAddress, isMulticast: Bool) -> Errno? {
        if member == nil { return listening.socket.send(nack, to: sender) }
        let failure = member.peek { $0.socket.send(nack, to: sender) } ?? nil
        guard isMulticast else { return failure }
        let groupFailure = member.peek { $0.socket.send(nack, to: address) } ?? nil
        return groupFailure == nil ? nil : failure
    }

    private func nack(_ request: RepairCheck.Request, of mediaSSRC: UInt32) -> [UInt8] {
        var datagram = [UInt8](repeating: 0, count: CompoundWriter.sufficientByteCount)
        let entries = [NACKEntry(packetID: request.sequence, lostMask: 0)]
        var mark = ControlPortMark(senderSSRC: ssrc)
        mark.wantsConfirmation = true
        mark.wantsHalves = request.wantsHalves
        let count = datagram.withUnsafeMutableBytes {
            var bytes = MutableRawSpan(_unsafeBytes: $0)
            var writer = CompoundWriter(&bytes)
            writer.writeReceiverReport(ssrc: ssrc)
            writer.writeDescription(ssrc: ssrc, name: CanonicalName("doctor"))
            // Without the mark the answer would come on the media port, where it can disturb other players.
            if member != nil { writer.write(mark) }
            writer.writeRequest(senderSSRC: ssrc, mediaSSRC: mediaSSRC, entries: entries.span)
            return writer.byteCount
        }
        return Array(datagram[..<count])
    }
}

extension StreamURL {
    /// True for an any-source `rtp://` group. Routers forward a source-specific one only from its source.
    var takesMulticastNacks: Bool { scheme == .rtp && address.isMulticast && !address.isSourceSpecific }
}
