internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// The sockets of the groups beside a tree. The node opens and closes them while it runs.
final class MulticastSockets {
    private static let bufferByteCount = 4 << 20

    /// The interface that the user has named.
    var interface: String?
    /// Where no route leads to a group, it is joined on the interface towards this address.
    var coordinator: SocketAddress?
    /// The differentiated services code point of what a bridge sends.
    var dscp: Int?
    // Unchecked exclusivity: the sockets belong to one stage on one thread.
    /// Those that receive. RTCP comes first: it names the bridge whose media counts.
    @exclusivity(unchecked) private(set) var listening: [NodeSocket] = []
    /// Those that the driver does not watch yet.
    @exclusivity(unchecked) var unwatched: [NodeSocket] = []
    private var bridge: (socket: NodeSocket, scope: UInt32)?

    /// Nothing waits to be read.
    var isDrained: Bool { listening.allSatisfy(\.isDrained) }

    /// Opens `port` for `group`.
    func open(_ port: MulticastPort, group: PeerAddress, source: PeerAddress?) throws(SystemCallError) {
        do { try open(port, group, source, on: interface) } catch {
            guard interface == nil, let other = coordinator.flatMap(NetworkInterface.sending) else {
                throw error
            }
            try open(port, group, source, on: other.name)
        }
    }

    private func open(
        _ port: MulticastPort, _ group: PeerAddress, _ source: PeerAddress?, on interface: String?
    ) throws(SystemCallError) {
        var scope: UInt32 = 0
        if let interface, !group.isIPv4 { scope = try NetworkInterface.named(interface).index }
        let address = SocketAddress(group, scope: scope)
        guard port != .bridge else {
            // Fails where there is no route.
            if interface == nil { try UDPSocket(address.family).connect(address) }
            let socket = try UDPSocket(address.family)
            try socket.setHopLimit(1)
            if let dscp { try socket.setDSCP(dscp) }
            let speaking = try ListeningSocket(speaking: socket, interface: interface)
            bridge = (NodeSocket(.multicast(port), speaking, at: address), scope)
            return
        }
        let joined = try ListeningSocket(
            address, interface: interface, source: source.map { SocketAddress($0) },
            bufferByteCount: MulticastSockets.bufferByteCount)
        if port != .islandControl { joined.membership?.renewGroup() }
        let socket = NodeSocket(.multicast(port), joined, at: address)
        listening.insert(socket, at: port == .islandControl ? 0 : listening.count)
        unwatched.append(socket)
    }

    /// Closes `port`, which ends its membership.
    func close(_ port: MulticastPort) {
        if port == .bridge { bridge = nil }
        listening.removeAll { $0.port == .multicast(port) }
        unwatched.removeAll { $0.port == .multicast(port) }
    }

    /// Sends one datagram of the bridge; returns why that failed.
    func send(_ bytes: RawSpan, to address: PeerAddress) -> Errno? {
        guard let bridge else { return nil }
        return bridge.socket.send(bytes, to: SocketAddress(address, scope: bridge.scope))
    }

    /// Interfaces or addresses have changed.
    func confirm() {
        for socket in listening { socket.confirm() }
        bridge?.socket.confirm()
    }
}
