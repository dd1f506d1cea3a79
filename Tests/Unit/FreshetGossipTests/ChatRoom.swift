import FreshetCore
import FreshetGossip
import FreshetWire

/// Gossip nodes on a lossy network in virtual time. A message takes one step of 50 ms.
struct ChatRoom {
    /// A checksum in place of a signature.
    struct Signer: LineSigner {
        let publicKey: [UInt8]

        init(_ number: Int) {
            var random = PRNG(seed: UInt64(number))
            publicKey = (0..<32).map { _ in UInt8(truncatingIfNeeded: random.next()) }
        }

        func sign(_ message: [UInt8]) -> [UInt8] { [message.reduce(0, &+)] }
        func verify(_ signature: [UInt8], of message: [UInt8], by key: [UInt8]) -> Bool {
            signature == sign(message)
        }

        /// A signed line for the group.
        func message(_ number: UInt32, first: UInt32 = 1, text: String? = nil) -> GossipMessage {
            var line = ChatLine(key: publicKey, number: number, time: 0, nick: "x", text: "x \(number)")
            line.signature = sign(line.signedBytes)
            line.text = text ?? line.text
            return GossipMessage(.line(line, first: first), ssrc: 1)
        }
    }

    static let group = PeerAddress(v4: 0xEF4D_0909, port: 5100)
    var nodes: [GossipNode] = []
    /// What each member has shown; missed lines as their count.
    var shown: [[String]] = []
    var lossPercent: UInt64 = 0
    var carriesMulticast = true
    /// Members that neither send nor receive.
    var cutOff: Set<Int> = []
    /// Every message so far.
    var sent: [(member: Int, outgoing: GossipNode.Outgoing)] = []
    private(set) var now = Instant.zero + .seconds(100)
    private var random: PRNG
    private var inGroup: [Int] = []
    private var deliveredCount = 0

    init(seed: UInt64 = 1) { random = PRNG(seed: seed) }

    static func address(_ member: Int) -> PeerAddress {
        PeerAddress(v4: 0x0A00_0000 + UInt32(member), port: 5100)
    }

    mutating func add(hasGroup: Bool = false, role: GossipNode.Role = .member, seeds: [Int] = []) {
        if hasGroup { inGroup.append(nodes.count) }
        nodes.append(
            GossipNode(
                nick: "n", role: role, group: hasGroup ? ChatRoom.group : nil,
                seeds: seeds.map(ChatRoom.address),
                signer: Signer(nodes.count), cookieKey: SipKey(low: random.next(), high: random.next()),
                random: PRNG(seed: random.next()), now: now))
        shown.append([])
    }

    /// Has `member` say "MEMBER N" for each of `numbers`.
    mutating func say(_ member: Int, _ numbers: ClosedRange<Int>) {
        for number in numbers { nodes[member].say("\(member) \(number)", time: 0, now: now) }
    }

    /// The numbers of `author` that `member` has shown.
    func numbers(of author: some CustomStringConvertible, at member: Int) -> [Int] {
        shown[member].filter { $0.hasPrefix("\(author) ") }.compactMap { Int($0.split(separator: " ")[1]) }
    }

    /// Who multicast lines, or pushed them to peers. Repairs do not count.
    func lineSenders(toGroup: Bool) -> [Int] {
        sent.filter { ($0.outgoing.address == nil) == toGroup && !$0.outgoing.message.isAnswer }
            .compactMap { if case .line = $0.outgoing.message.body { $0.member } else { nil } }
    }

    mutating func run(seconds: Double, until isDone: (ChatRoom) -> Bool = { _ in false }) {
        for _ in 0..<Int(seconds * 20) where !isDone(self) {
            now = now + .milliseconds(50)
            for (member, outgoing) in sent[deliveredCount...] { deliver(outgoing, from: member) }
            deliveredCount = sent.count
            for member in nodes.indices {
                nodes[member].advance(to: now)
                sent += nodes[member].takeOutgoing().map { (member, $0) }
                for event in nodes[member].takeEvents() {
                    switch event {
                    case .line(let line): shown[member].append(line.text)
                    case .missed(let count, _): shown[member].append("missed \(count)")
                    }
                }
            }
        }
    }

    private mutating func deliver(_ outgoing: GossipNode.Outgoing, from sender: Int) {
        let targets =
            outgoing.address?.v4.map { [Int($0) - 0x0A00_0000] } ?? (carriesMulticast ? inGroup : [])
        for target in targets
        where nodes.indices.contains(target) && cutOff.isDisjoint(with: [sender, target]) {
            if random.chance(lossPercent, in: 100) { continue }
            if outgoing.address == nil {
                nodes[target].receiveFromGroup(outgoing.message, from: ChatRoom.address(sender), now: now)
            } else {
                nodes[target].receive(outgoing.message, from: ChatRoom.address(sender), now: now)
            }
        }
    }
}
