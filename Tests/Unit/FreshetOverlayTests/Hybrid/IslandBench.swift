import FreshetCore
import FreshetWire

@testable import FreshetCoordinator
@testable import FreshetOverlay

/// A source, its coordinator and members on LANs with multicast, in virtual time. A packet is sent every 20 ms, and every
/// datagram takes 5 ms.
final class IslandBench {
    static let island = PeerAddress(v4: 0xEFFF_0707, port: 5004)

    enum Condition {
        case well
        /// The process does not run; what comes waits in its sockets.
        case frozen
        /// It loses all traffic with other LANs.
        case uplinkCut
        /// It loses all traffic.
        case isolated
    }

    final class Member {
        let host: NodeBench.Host
        let lan: Int
        var condition = Condition.well
        fileprivate var datagrams: [(bytes: [UInt8], port: NodePort, from: PeerAddress)] = []
        fileprivate var messages: [ControlMessage] = []

        fileprivate init(_ host: NodeBench.Host, lan: Int) { (self.host, self.lan) = (host, lan) }

        var isBridge: Bool { host.context.counters[.bridging] == 1 }
        var isFedByIsland: Bool { host.context.counters[.feedPath] == FeedPath.island.rawValue }
        /// It has delivered every packet since its first.
        var isWhole: Bool {
            let numbers = host.delivered.map(\.extendedSequence).sorted()
            return !numbers.isEmpty && numbers == Array(numbers[0]..<numbers[0] + Int64(numbers.count))
        }
    }

    private(set) var members: [Member] = []
    /// The number of the source's next packet.
    private(set) var next = 1
    /// By LAN: the packets that its group has carried, each with how many the source was ahead.
    private(set) var carried: [Int: [(number: Int, lag: Int)]] = [:]
    /// By LAN: media packets that have come in from outside.
    private var inflow: [Int: Int] = [:]
    private var now = Instant.zero + .seconds(10)
    private var coordinator: Coordinator

    init(stripes: Int = 1, sourceChildren: UInt32 = 4) throws {
        var configuration = CoordinatorConfiguration()
        configuration.stripeCount = stripes
        coordinator = Coordinator(
            configuration: configuration, key: SipKey(low: 1, high: 2), random: PRNG(seed: 3))
        let source = add(lan: 0, children: sourceChildren) {
            $0.role = .source
            $0.epoch = 2
            $0.multicast = MulticastOffer(island: IslandBench.island)
        }
        var first = PacketInfo()
        first.extendedSequence = 1
        source.host.node.tree?.begin(with: first)
        try run(100)
    }

    /// A member on `lan`, in 10.0.`subnet`.0/24. With no `children` it does not forward.
    @discardableResult
    func add(
        lan: Int, subnet: Int? = nil, volunteers: Bool = false, children: UInt32 = 4,
        _ change: (inout JoinMessage) -> Void = { _ in }
    ) -> Member {
        let address = PeerAddress(
            v4: 0x0A00_0001 + UInt32((subnet ?? lan) << 8 + members.count), port: 7400)
        var tree = TreePath.Configuration()
        tree.multicast = volunteers ? .bridge : .receive
        tree.repair.latency = .milliseconds(800)
        tree.node.join.stream = "live"
        tree.node.join.addresses = [address]
        tree.node.join.childLimit = children
        tree.node.join.forwards = children > 0
        change(&tree.node.join)
        var configuration = StreamNode.Configuration()
        configuration.tree = tree
        let member = Member(NodeBench.Host(configuration, at: address, now: now), lan: lan)
        member.host.node.receive(.connected(routers: []), context: &member.host.context)
        members.append(member)
        return member
    }

    /// The source ends the stream.
    func end() { members[0].host.node.tree?.end() }

    func run(_ milliseconds: Int) throws {
        for _ in 0..<milliseconds / 5 {
            now = now + .milliseconds(5)
            for member in members { member.host.context.now = now }
            if now.nanoseconds % 20_000_000 == 0, members[0].host.node.tree?.node.finalSequence == nil {
                originate()
            }
            for member in members where member.condition != .frozen { try turn(member) }
            for (number, member) in members.enumerated() { transmit(member, connection: UInt32(number)) }
            if let deadline = coordinator.nextDeadline, deadline <= now { coordinator.advance(to: now) }
            while let output = coordinator.nextMessage() {
                members[Int(output.connection)].messages.append(output.message)
            }
        }
    }

    /// Runs for a second, and returns how many times the stream has entered each of `lans`, in percent.
    func measureInflow(_ lans: [Int]) throws -> [Int] {
        inflow = [:]
        try run(1_000)
        return lans.map { inflow[$0, default: 0] * 2 }
    }

    private func originate() {
        var packet = rtp(next)
        let timestamp = UInt32(truncatingIfNeeded: now.nanoseconds / 100_000 * 9)
        for index in 0..<4 { packet[4 + index] = UInt8(truncatingIfNeeded: timestamp >> (24 - 8 * index)) }
        members[0].host.originate(next, packet)
        next += 1
    }

    /// As the driver does, reads the tree's socket before the groups'.
    private func turn(_ member: Member) throws {
        let host = member.host
        if member.condition == .well {
            for message in member.messages { host.node.receive(.message(message), context: &host.context) }
            member.messages = []
        }
        for port in [NodePort.tree, .multicast(.islandControl), .multicast(.island)] {
            for datagram in member.datagrams where datagram.port == port {
                host.receive(datagram.bytes, on: port, from: datagram.from)
            }
        }
        member.datagrams = []
        try host.node.advance(context: &host.context)
        while let packet = host.node.nextPacket() { host.delivered.append(packet.info) }
    }

    private func transmit(_ member: Member, connection: UInt32) {
        let host = member.host
        if member.condition == .well {
            for message in host.outbox.messages {
                // As text, so that every field crosses the wire.
                guard let parsed = try? ControlMessage(parsing: message.text.span.bytes) else { continue }
                coordinator.receive(parsed, from: connection, observed: host.address, now: now)
            }
            host.outbox.messages = []
        }
        for datagram in host.outbox.datagrams where member.condition != .isolated {
            if datagram.port == .tree {
                unicast(datagram.bytes, from: member, to: datagram.to)
            } else {
                multicast(datagram.bytes, from: member, isMedia: datagram.to == IslandBench.island)
            }
        }
        host.outbox.datagrams = []
    }

    private func unicast(_ bytes: [UInt8], from member: Member, to address: PeerAddress) {
        guard let other = members.first(where: { $0.host.address == address }), other.condition != .isolated
        else { return }
        if other.lan != member.lan {
            if member.condition == .uplinkCut || other.condition == .uplinkCut { return }
            if bytes.count > 12, TreePath.isRTP(bytes.span.bytes) { inflow[other.lan, default: 0] += 1 }
        }
        other.datagrams.append((bytes, .tree, member.host.address))
    }

    private func multicast(_ bytes: [UInt8], from member: Member, isMedia: Bool) {
        let port = isMedia ? MulticastPort.island : .islandControl
        if isMedia {
            let number = Int(bytes[2]) << 8 | Int(bytes[3])
            carried[member.lan, default: []].append((number, next - number))
        }
        for other in members
        where other !== member && other.lan == member.lan && other.condition != .isolated
            && other.host.outbox.openPorts.contains(port)
        {
            other.datagrams.append((bytes, .multicast(port), member.host.address))
        }
    }
}
