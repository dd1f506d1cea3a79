import FreshetCore
import FreshetCoordinator
import FreshetOverlay
import FreshetWire
@_exported import TestPackets

/// Nodes and a coordinator on a lossless network in virtual time.
final class NodeBench {
    static let group = PeerAddress(v4: 0xEF4D_0101, port: 5004)
    static let groupControl = PeerAddress(v4: 0xEF4D_0101, port: 5005)
    /// Where multicast comes from.
    static let source = PeerAddress(v4: 0xC000_0201, port: 4000)

    /// What a node has sent, and whom it forwards to.
    final class Outbox: NodeOutput {
        var datagrams: [(bytes: [UInt8], port: NodePort, to: PeerAddress)] = []
        var messages: [ControlMessage] = []
        var openPorts: Set<MulticastPort> = []
        private var children: [Int: [PeerAddress]] = [:]

        func send(_ bytes: RawSpan, from port: NodePort, to address: PeerAddress) -> Bool {
            datagrams.append((bytes.withUnsafeBytes { Array($0) }, port, address))
            return true
        }
        func setChildren(_ children: [PeerAddress], stripe: Int, now: Instant) {
            self.children[stripe] = children
        }
        func forward(_ packet: borrowing Packet, stripe: Int, now: Instant) {
            for child in children[stripe] ?? [] { _ = send(packet.bytes, from: .tree, to: child) }
        }
        func flush(now: Instant) {}
        func takeDropped(_ body: (PeerAddress, Int) -> Void) {}
        func sendControl(_ message: ControlMessage) { messages.append(message) }
        func reconnect() -> Bool { false }
        func rejoin(path: Int) {}
        func open(_ port: MulticastPort, group: PeerAddress, source: PeerAddress?) -> String? {
            openPorts.insert(port)
            return nil
        }
        func close(_ port: MulticastPort) { openPorts.remove(port) }
        func describe(_ address: PeerAddress) -> String { address.description }
    }

    final class Host {
        var node: StreamNode
        let address: PeerAddress
        let outbox = Outbox()
        /// The info of each packet that the node delivered.
        var delivered: [PacketInfo] = []
        /// And its bytes.
        var deliveredBytes: [[UInt8]] = []
        /// Changes each datagram that the host sends in the tree; an empty one is lost.
        var tamper: (([UInt8]) -> [UInt8])?
        /// Goes last, with the pool.
        var context: StageContext

        init(_ configuration: StreamNode.Configuration, at address: PeerAddress, now: Instant) {
            self.address = address
            var context = StageContext(
                pool: PacketPool(slotCount: 8192), random: PRNG(seed: address.low), now: now)
            node = StreamNode(configuration, output: outbox, context: &context)
            self.context = context
        }

        func receive(_ bytes: [UInt8], on port: NodePort, from sender: PeerAddress = NodeBench.source) {
            guard var packet = context.allocate() else { return }
            packet.append(bytes.span.bytes)
            packet.info.arrival = context.now
            node.receive(packet, on: port, from: sender, context: &context)
            while let packet = node.nextPacket() {
                delivered.append(packet.info)
                deliveredBytes.append(Array(packet.unsafeBytes))
            }
        }

        /// As a tree's source, sends `rtp(number)`, or `bytes` under that number.
        func originate(_ number: Int, _ bytes: [UInt8]? = nil) {
            guard var packet = context.allocate() else { return }
            let bytes = bytes ?? rtp(number)
            packet.append(bytes.span.bytes)
            packet.info.flags = .hasSequence
            packet.info.ssrc = 2
            packet.info.extendedSequence = Int64(number)
            packet.info.headerByteCount = UInt16(RTPHeader(parsing: packet.bytes)?.headerByteCount ?? 0)
            node.originate(packet, context: &context)
        }

        func count(_ counter: Counter) -> Int { context.counters[counter] }
    }

    private(set) var hosts: [Host] = []
    private(set) var now = Instant(nanoseconds: 10_000_000_000)
    private var coordinator = Coordinator(
        configuration: CoordinatorConfiguration(), key: SipKey(low: 1, high: 2), random: PRNG(seed: 3))

    /// A host with `groupCount` paths to the group, and in the tree if it has a `role`.
    func add(
        _ role: JoinMessage.Role? = nil, groupCount: Int = 0,
        _ change: (inout StreamNode.Configuration) -> Void = { _ in }
    ) -> Host {
        let address = PeerAddress(v4: 0xC000_0210 + UInt32(hosts.count), port: 7400)
        var configuration = StreamNode.Configuration()
        configuration.decodesFEC = false
        var path = DirectPath.Configuration(address: NodeBench.group)
        path.group = GroupPath.Configuration(control: NodeBench.groupControl)
        configuration.paths = Array(repeating: path, count: groupCount)
        if let role {
            var tree = TreePath.Configuration()
            tree.node.join.stream = "live"
            tree.node.join.role = role
            tree.node.join.epoch = role == .source ? 2 : 0
            tree.node.join.addresses = [address]
            configuration.tree = tree
        }
        change(&configuration)
        let host = Host(configuration, at: address, now: now)
        host.node.receive(.connected(routers: []), context: &host.context)
        hosts.append(host)
        return host
    }

    /// Lets `milliseconds` pass. Only the tree's datagrams are carried; the others stay in the outboxes.
    func run(_ milliseconds: Int) throws {
        for _ in 0..<milliseconds {
            now = now + .milliseconds(1)
            for host in hosts { host.context.now = now }
            for (number, host) in hosts.enumerated() {
                try host.node.advance(context: &host.context)
                for message in host.outbox.messages {
                    coordinator.receive(message, from: UInt32(number), observed: host.address, now: now)
                }
                host.outbox.messages = []
                let sent = host.outbox.datagrams.filter { $0.port == .tree }
                host.outbox.datagrams.removeAll { $0.port == .tree }
                for datagram in sent {
                    hosts.first { $0.address == datagram.to }?.receive(
                        host.tamper?(datagram.bytes) ?? datagram.bytes, on: .tree, from: host.address)
                }
            }
            if let deadline = coordinator.nextDeadline, deadline <= now { coordinator.advance(to: now) }
            while let output = coordinator.nextMessage() {
                let host = hosts[Int(output.connection)]
                host.node.receive(.message(output.message), context: &host.context)
            }
        }
    }
}
