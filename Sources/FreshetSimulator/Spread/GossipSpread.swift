import FreshetCore
import FreshetGossip
import FreshetWire

/// Spreads a message through real ``GossipNode``s without multicast. Each starts with the address of one other member.
struct GossipSpread: ~Copyable {
    enum Kind: BitwiseCopyable { case round, datagram, message }

    /// Nobody forges here, so nothing is signed.
    private struct NullSigner: LineSigner {
        let publicKey: [UInt8]
        func sign(_ message: [UInt8]) -> [UInt8] { [] }
        func verify(_ signature: [UInt8], of message: [UInt8], by key: [UInt8]) -> Bool { true }
    }

    private var network: SpreadNetwork
    private var queue = EventQueue<Kind>(intervalShift: 18)
    private var nodes: [GossipNode] = []
    /// Messages in flight, and the free indices among them.
    private var inFlight: [GossipMessage] = []
    private var freeIndices: [Int32] = []
    private static let firstAddress: UInt32 = 0x0A00_0000

    /// Members that start within one round.
    init(_ scenario: SpreadScenario, seed: UInt64) {
        let start = Instant.zero + scenario.warmUpInterval
        network = SpreadNetwork(scenario, seed: seed, start: start)
        var random = PRNG(seed: seed).split(by: 1)
        for member in 0..<scenario.nodeCount {
            let now = Instant(nanoseconds: Int64(random.below(UInt64(GossipNode.roundInterval.count))))
            let seeds = member == 0 ? [] : [GossipSpread.address(Int(random.below(UInt64(member))))]
            let key = (0..<32).map { _ in UInt8(truncatingIfNeeded: random.next()) }
            nodes.append(
                GossipNode(
                    nick: "", group: nil, seeds: seeds, signer: NullSigner(publicKey: key),
                    cookieKey: SipKey(low: random.next(), high: random.next()),
                    random: PRNG(seed: random.next()),
                    now: now))
            queue.insert(.round, at: now, target: Int32(member))
        }
        queue.insert(.message, at: start, target: 0)
    }

    private static func address(_ member: Int) -> PeerAddress {
        PeerAddress(v4: firstAddress + UInt32(member), port: 5100)
    }

    /// Runs until every live member has the message, or the time is up.
    mutating func run() -> SpreadNetwork {
        while !network.isComplete, let event = queue.popFirst(through: network.end) {
            let (member, now) = (Int(event.target), event.time)
            if event.kind == .datagram { freeIndices.append(event.cargo) }
            guard network.isUp(member, at: now) else { continue }
            switch event.kind {
            case .round:
                nodes[member].advance(to: now)
                queue.insert(.round, at: nodes[member].nextDeadline, target: event.target)
            case .datagram:
                let message = inFlight[Int(event.cargo)]
                nodes[member].receive(message, from: GossipSpread.address(Int(event.extra)), now: now)
            case .message: nodes[member].say("hello", time: 0, now: now)
            }
            if !nodes[member].takeEvents().isEmpty { _ = network.reach(member, at: now) }
            for outgoing in nodes[member].takeOutgoing() { send(outgoing, from: member, now: now) }
        }
        return network
    }

    private mutating func send(_ outgoing: GossipNode.Outgoing, from member: Int, now: Instant) {
        let isCopy = if case .line = outgoing.message.body { true } else { false }
        guard let arrival = network.send(from: member, isCopy: isCopy, now: now).arrival,
            let address = outgoing.address?.v4
        else { return }
        let index = freeIndices.popLast() ?? Int32(inFlight.count)
        if index == inFlight.count {
            inFlight.append(outgoing.message)
        } else {
            inFlight[Int(index)] = outgoing.message
        }
        queue.insert(
            .datagram, at: arrival, target: Int32(address - GossipSpread.firstAddress), cargo: index,
            extra: Int32(member))
    }
}
