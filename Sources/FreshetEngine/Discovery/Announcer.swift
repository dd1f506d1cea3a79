internal import FreshetCore
internal import FreshetNet
internal import FreshetWire

/// Sends the SAP announcements of one stream (RFC 2974), and a deletion when it is released.
final class Announcer {
    private let socket: UDPSocket
    private let group: SocketAddress
    private let interface: String?
    private var packet: SAPPacket

    /// An announcer of `description`, which gets its origin and session ID here.
    init(_ description: SessionDescription, ttl: Int, interface name: String?, random: inout PRNG)
        throws(StageError)
    {
        let destination = SocketAddress(description.address.text, port: 0)
        let group = SocketAddress(
            SAPPacket.group(for: destination?.peerAddress ?? PeerAddress(v4: 0, port: 0)))
        let socket: UDPSocket
        let interface: NetworkInterface?
        do throws(SystemCallError) {
            interface = (try name.map(NetworkInterface.named)) ?? NetworkInterface.sending(to: group)
            socket = try Announcer.socket(group.family, ttl: ttl)
        } catch { throw .failure(error.message) }
        let origin = interface?.address(of: group.family) ?? .loopback(group.family, port: 0)
        var description = description
        description.origin = .init(origin.host)
        description.sessionID = random.next() >> 1
        description.timeToLive = UInt8(clamping: ttl)
        if destination?.isSourceSpecific == true { description.sources = [origin.host] }
        // RFC 2974 §6: a hash of zero may be discarded.
        packet = SAPPacket(
            hash: UInt16(1 + random.below(0xFFFF)), origin: origin.ipBytes,
            payload: Array(description.text.utf8))
        self.socket = socket
        self.group = group
        self.interface = name
    }

    private static func socket(_ family: SocketAddress.Family, ttl: Int) throws(SystemCallError) -> UDPSocket
    {
        let socket = try UDPSocket(family)
        try socket.setMulticastHopLimit(ttl)
        return socket
    }

    deinit {
        packet.isDeletion = true
        // A deletion is not repeated later, so it is sent twice.
        for _ in 0..<2 { _ = send() }
    }

    /// Sends the announcement; returns what went wrong, if anything.
    func send() -> String? {
        do throws(SystemCallError) {
            // By name each time: an interface that went and came back has a new index.
            if let interface { try socket.setMulticastInterface(try NetworkInterface.named(interface)) }
        } catch { return "cannot announce: \(error.message)" }
        let bytes = packet.bytes
        guard let errno = socket.send(bytes.span.bytes, to: group) else { return nil }
        return "cannot announce to \(group.host): \(errno)"
            + (interface == nil ? "; name an --interface" : "")
    }
}
