import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

/// Tests of one part of a node, on its own or in a node that is a child.
protocol PartSuite: LoneNodeSuite {}

extension PartSuite {
    /// The state of member 1 after its welcome.
    func state(stripeCount: Int = 1, hasFEC: Bool = false) -> TreeNodeState {
        var state = TreeNodeState(configuration: TreeNodeConfiguration(), random: PRNG(seed: 1), now: .zero)
        var welcome = WelcomeMessage()
        (welcome.member, welcome.keyPeriod, welcome.admissionKey) = (MemberID(1), 10, Self.key)
        state.membership.note(welcome)
        state.position.epoch = Self.epoch
        state.outbox.isConnected = true
        state.resetStripes(count: stripeCount, hasFEC: hasFEC)
        return state
    }

    func offer(_ parent: UInt32, isBackup: Bool = false) -> ParentOffer {
        ParentOffer(
            member: MemberID(parent), address: Self.address(parent),
            admissionToken: admissionToken(parent: parent, child: 1, isBackup: isBackup))
    }

    func request(_ child: UInt32) -> Subscription {
        Subscription(
            cookie: UInt64(child), nonce: 5, stripes: StripeSet(0), fromSequence: 1_001, fromKeyframe: false,
            admissionToken: admissionToken(parent: 1, child: child))
    }

    /// One slot, which member 5 holds on link 0.
    func downstreamWithChild(in state: inout TreeNodeState) -> Downstream {
        var downstream = Downstream(random: &state.random)
        downstream.slots.limit = 1
        #expect(downstream.subscribe(request(5), from: Self.address(5), in: &state) == true)
        _ = sent(&state)
        return downstream
    }

    func sent(_ state: inout TreeNodeState) -> [LinkMessage] {
        var messages: [LinkMessage] = []
        while let datagram = state.outbox.nextDatagram() { messages.append(datagram.message) }
        return messages
    }

    /// A node that receives from member 2 until 110 ms, and has member 3 for a backup.
    func child() -> TreeNode {
        var node = node(limit: 0)
        var order = AssignMessage()
        order.stripes = StripeSet(0)
        order.offers = [
            ParentOffer(
                member: MemberID(2), address: Self.address(2),
                admissionToken: admissionToken(parent: 2, child: 1)),
            ParentOffer(
                member: MemberID(3), address: Self.address(3),
                admissionToken: admissionToken(parent: 3, child: 1, isBackup: true)),
        ]
        node.receive(.assign(order), now: at(10))
        let link = node.link(to: Self.address(2))
        for number in 0..<10 {
            _ = node.note(1_001 + Int64(number), from: link, now: at(20 + Int64(number) * 10))
        }
        while node.nextMessage() != nil {}
        return node
    }

    /// True when `node` has told the coordinator that member 2 is silent, and nothing else of the kind.
    func tellsOfSilence(_ node: inout TreeNode) -> Bool {
        var said: [ControlMessage] = []
        while let message = node.nextMessage() { if case .moved = message { said.append(message) } }
        let silent = MovedMessage(stripes: StripeSet(0), from: MemberID(2), to: .none, reason: .silence)
        return said == [.moved(silent)]
    }

    func assign(_ node: inout TreeNode, parent: UInt32, at now: Instant) {
        var message = AssignMessage()
        message.stripes = StripeSet(0)
        for number in [parent, 3] {
            message.offers.append(
                ParentOffer(
                    member: MemberID(number), address: Self.address(number), inside: nil,
                    admissionToken: admissionToken(parent: number, child: 1, isBackup: number == 3)))
        }
        node.receive(.assign(message), now: now)
    }

    /// Each of `parents` says yes to what the node has asked it; gives their tokens.
    @discardableResult
    func accept(_ parents: [UInt32], _ node: inout TreeNode, at now: Instant) -> [UInt32: UInt32] {
        var tokens: [UInt32: UInt32] = [:]
        for (to, message) in sent(&node) {
            guard parents.contains(to), case .subscribe(let requested) = message else { continue }
            tokens[to] = UInt32(truncatingIfNeeded: requested.cookie)
            let acceptance = Acceptance(
                nonce: requested.nonce, stripes: requested.stripes, backupStripes: [], starvingStripes: [],
                highestSequence: 1_000)
            hear(
                .accept(token: UInt32(truncatingIfNeeded: requested.cookie), acceptance), from: to, &node,
                at: now
            )
        }
        return tokens
    }

    /// What it has said since it was looked at last, and to which member.
    func sent(_ node: inout TreeNode) -> [(to: UInt32, message: LinkMessage)] {
        node.takeSaid().compactMap { said in said.to.v4.map { ($0 - 0x0A00_0000, said.message) } }
    }

    func carry(_ sequence: Int64, from parent: UInt32, _ node: inout TreeNode, at now: Instant) {
        _ = node.note(sequence, from: node.link(to: Self.address(parent)), now: now)
    }

    func path(_ members: [UInt32], epoch: UInt32) -> StripePath {
        var ancestors = AncestorPath()
        for member in members { ancestors.append(MemberID(member)) }
        return StripePath(stripe: 0, epoch: epoch, ancestors: ancestors)
    }

    /// The node below member 2, with member 3 as a backup; both have said yes.
    func fedNode(limit: UInt32 = 0, _ tokens: inout [UInt32: UInt32]) -> TreeNode {
        var node = node(limit: limit)
        assign(&node, parent: 2, at: at(0))
        tokens = accept([2, 3], &node, at: at(5))
        carry(1_001, from: 2, &node, at: at(10))
        #expect(node.parent(of: 0) == MemberID(2))
        return node
    }
}
