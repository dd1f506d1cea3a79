import FreshetCore
import FreshetOverlay
import FreshetWire

/// What the host that is being called sends. The world empties it after each call.
final class Outbox {
    /// Datagrams for the network.
    var datagrams = FixedRing<Outgoing>(capacity: 4096)
    /// Messages for the coordinator.
    var messages: [ControlMessage] = []
    /// Other hosts that are to be called, and when by the world's clock.
    var wakeUps: [(host: Int32, at: Instant)] = []
    /// Where media packets come from: small slots, as most of a payload is not carried.
    let mediaPool: PacketPool
    /// Where other datagrams come from.
    let controlPool: PacketPool

    init(mediaPool: PacketPool, controlPool: PacketPool) {
        self.mediaPool = mediaPool
        self.controlPool = controlPool
    }

    deinit { datagrams.removeAll() }

    /// Sends `packet`; false if the host has sent too much in one call, as with a full socket.
    @discardableResult
    func send(_ packet: consuming Packet, _ channel: Channel, to scope: Outgoing.Scope) -> Bool {
        if datagrams.isFull { return false }
        datagrams.append(Outgoing(packet: packet, channel: channel, scope: scope))
        return true
    }

    /// A packet of `bytes`.
    func packet(of bytes: RawSpan) -> Packet {
        let pool = bytes.byteCount <= mediaPool.slotByteCount ? mediaPool : controlPool
        guard var packet = pool.allocate() else { preconditionFailure("the simulated network is full") }
        packet.append(bytes)
        return packet
    }
}

/// A host's sockets: puts what its ``StreamNode`` sends on the simulated network.
final class HostOutput: NodeOutput {
    private let outbox: Outbox
    /// How often each RTCP datagram is sent: once, unless the host has that seeded bug.
    private let controlCopies: Int
    /// By stripe.
    private var children: [[Int32]] = []
    /// The open sockets of the groups beside the tree.
    private var openPorts: Set<MulticastPort> = [] {
        didSet { router?.joinedPorts = openPorts }
    }
    /// The host's own connection to the coordinator; `nil` where the world keeps that.
    private let link: (any CoordinatorLink)?
    /// What the tree's datagrams pass in a fault sweep.
    private let router: SweepRouter?

    init(
        _ outbox: Outbox, seededBug: HostPlan.SeededBug, link: (any CoordinatorLink)? = nil,
        router: SweepRouter? = nil
    ) {
        self.router = router
        self.outbox = outbox
        self.link = link
        controlCopies = seededBug == .storm ? 40 : 1
    }

    /// The socket of a tree's member that takes datagrams of `channel`; `nil` if none is open.
    func port(of channel: Channel) -> NodePort? {
        let joined: MulticastPort
        switch channel {
        case .tree: return .tree
        case .control: return nil
        case .media: joined = .group
        case .island: joined = .island
        case .islandControl: joined = .islandControl
        }
        return openPorts.contains(joined) ? .multicast(joined) : nil
    }

    /// Sends `packet` as it is.
    @discardableResult
    func send(_ packet: consuming Packet, _ channel: Channel, to scope: Outgoing.Scope) -> Bool {
        for _ in 1..<(channel == .control ? controlCopies : 1) {
            outbox.send(packet.share(), channel, to: scope)
        }
        return outbox.send(packet, channel, to: scope)
    }

    @discardableResult
    func send(_ bytes: RawSpan, from port: NodePort, to address: PeerAddress) -> Bool {
        if let router, port == .tree {
            guard !router.reflects(bytes, to: address), let host = router.destination(of: address) else {
                return true
            }
            return send(outbox.packet(of: bytes), .tree, to: .peer(PeerNumber.make(node: host, path: 0)))
        }
        let isLocal = if case .segment = port { true } else { port == .multicast(.bridge) }
        guard let route = SimulatedAddress.route(to: address, isLocal: isLocal) else { return true }
        return send(outbox.packet(of: bytes), route.channel, to: route.scope)
    }

    func setChildren(_ children: [PeerAddress], stripe: Int, now: Instant) {
        while self.children.count <= stripe { self.children.append([]) }
        self.children[stripe] = children.compactMap { child in
            guard let router else { return SimulatedAddress.peer(of: child) }
            return router.destination(of: child).map { PeerNumber.make(node: $0, path: 0) }
        }
    }

    func forward(_ packet: borrowing Packet, stripe: Int, now: Instant) {
        guard stripe < children.count else { return }
        for child in children[stripe] {
            outbox.send(packet.share(), .tree, to: .peer(child))
        }
    }

    func sendControl(_ message: ControlMessage) {
        if let link { link.send(message.text) } else { outbox.messages.append(message) }
    }

    func open(_ port: MulticastPort, group: PeerAddress, source: PeerAddress?) -> String? {
        openPorts.insert(port)
        return nil
    }

    func close(_ port: MulticastPort) { openPorts.remove(port) }

    func describe(_ address: PeerAddress) -> String { address.description }

    // Nothing waits in a simulated socket: a congested link drops packets without the sender's knowing. Memberships do
    // not expire, and the world opens a connection again by itself.
    func flush(now: Instant) {}
    func takeDropped(_ body: (PeerAddress, Int) -> Void) {}
    func rejoin(path: Int) {}
    func reconnect() -> Bool { link?.reopen() ?? true }
}
