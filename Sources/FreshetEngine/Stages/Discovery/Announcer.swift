internal import FreshetCore
internal import FreshetNet
internal import FreshetWire

/// Sends the SAP announcements of one stream (RFC 2974), and a deletion when it is released.
///
/// They leave by the stream's interface and from its source address. That address is also the packet's originating source,
/// the SDP origin and, for a source-specific group, the source filter.
final class Announcer {
    private let socket: UDPSocket
    private let group: SocketAddress
    /// The stream's group; for a tree alone, the SAP group.
    private let destination: SocketAddress
    private let interface: String?
    private var description: SessionDescription
    private var hash: UInt16
    /// The source address of the last announcement.
    private var origin: SocketAddress?

    /// An announcer of `description`, which gets its origin and session ID here. `stream` is the stream's group.
    init(
        _ description: SessionDescription, stream: SocketAddress?, ttl: Int, interface name: String?,
        random: inout PRNG
    ) throws(StageError) {
        let group = Announcer.group(for: description.address.text)
        let socket: UDPSocket
        do throws(SystemCallError) {
            _ = try name.map(NetworkInterface.named)
            socket = try Announcer.socket(group.family, ttl: ttl)
        } catch { throw .failure(error.message) }
        var description = description
        description.sessionID = random.next() >> 1
        description.timeToLive = UInt8(clamping: ttl)
        self.description = description
        // RFC 2974 §6: a hash of zero may be discarded.
        hash = UInt16(1 + random.below(0xFFFF))
        destination = stream ?? group
        self.socket = socket
        self.group = group
        self.interface = name
    }

    /// The SAP group for a stream whose connection address is `host`.
    static func group(for host: String) -> SocketAddress {
        let address = SocketAddress(host, port: 0)?.peerAddress ?? PeerAddress(v4: 0, port: 0)
        return SocketAddress(SAPPacket.group(for: address))
    }

    private static func socket(_ family: SocketAddress.Family, ttl: Int) throws(SystemCallError) -> UDPSocket
    {
        let socket = try UDPSocket(family)
        try socket.setMulticastHopLimit(ttl)
        return socket
    }

    deinit {
        // A deletion is not repeated later, so it is sent twice.
        for _ in 0..<2 { _ = send(isDeletion: true) }
    }

    /// Sends the announcement; returns what went wrong, if anything.
    func send(isDeletion: Bool = false) -> String? {
        let source: SocketAddress?
        do { source = try followStream() } catch { return "cannot announce: \(error.message)" }
        let origin = source ?? .loopback(group.family, port: 0)
        if let earlier = self.origin, earlier != origin {
            // RFC 2974 §5: a changed description has another hash.
            description.sessionVersion += 1
            hash = hash % 0xFFFF + 1
        }
        self.origin = origin
        description.origin = .init(origin.host)
        if destination.isSourceSpecific { description.sources = [origin.host] }
        let bytes = SAPPacket(
            isDeletion: isDeletion, hash: hash, origin: origin.ipBytes, payload: Array(description.text.utf8)
        ).bytes
        guard let errno = socket.send(bytes.span.bytes, to: group, from: source) else { return nil }
        return "cannot announce to \(group.host): \(errno)"
            + (interface == nil ? "; name an --interface" : "")
    }

    /// Sets the interface that the stream leaves by now, and returns its source address. Both can change while it runs.
    private func followStream() throws(SystemCallError) -> SocketAddress? {
        let named = try interface.map(NetworkInterface.named)
        if let used = named ?? NetworkInterface.routing(to: destination) {
            try socket.setMulticastInterface(used)
        }
        return Route.source(towards: destination, by: named).flatMap { $0.isAny ? nil : $0 }
    }
}
