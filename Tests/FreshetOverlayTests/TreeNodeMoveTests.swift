import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

/// Moves by the coordinator's order: made before they are broken, at both ends.
@Suite struct TreeNodeMoveTests: LoneNodeSuite {
    /// A node that receives from member 2 until 110 ms, and has member 3 for a backup.
    private func child() -> TreeNode {
        var node = node(limit: 0)
        var order = AssignMessage()
        order.stripes = StripeSet(0)
        order.offers = [
            ParentOffer(
                member: MemberID(2), address: TreeNodeMoveTests.address(2),
                ticket: ticket(parent: 2, child: 1)),
            ParentOffer(
                member: MemberID(3), address: TreeNodeMoveTests.address(3),
                ticket: ticket(parent: 3, child: 1, isBackup: true)),
        ]
        node.receive(.assign(order), now: at(10))
        let link = node.link(to: TreeNodeMoveTests.address(2))
        for number in 0..<10 {
            _ = node.note(1_001 + Int64(number), from: link, now: at(20 + Int64(number) * 10))
        }
        while node.nextMessage() != nil {}
        return node
    }

    /// True when `node` has told the coordinator that member 2 is silent, and nothing else of the kind.
    private func tellsOfSilence(_ node: inout TreeNode) -> Bool {
        var said: [ControlMessage] = []
        while let message = node.nextMessage() { if case .moved = message { said.append(message) } }
        let silent = MovedMessage(stripes: StripeSet(0), from: MemberID(2), to: .none, reason: .silence)
        return said == [.moved(silent)]
    }

    /// When many are gone at once the coordinator hears of it while backups are still being called in vain.
    @Test func aSilentParentIsToldOfBeforeAnyBackupHasAnswered() {
        var node = child()
        pass(&node, until: at(230))
        let isTold = tellsOfSilence(&node)
        #expect(isTold)
        #expect(node.parent(of: 0) == MemberID(2))
    }

    @Test func `a parent says with its yes how far the stream has come`() throws {
        var node = child()
        let said = node.takeSaid().first { $0.to == TreeNodeMoveTests.address(2) }
        guard case .subscribe(let asked)? = said?.message else {
            Issue.record("it did not subscribe")
            return
        }
        let accepted = Acceptance(
            nonce: asked.nonce, stripes: StripeSet(0), backupStripes: [], starvingStripes: [],
            highestSequence: 41_010)
        hear(
            .accept(token: UInt32(truncatingIfNeeded: asked.cookie), accepted), from: 2, &node, at: at(120))
        #expect(node.parentSequence == 41_010)
    }

    /// On a machine that has stood still everybody seems silent to everybody. Member 2 is to be missed at 210 ms.
    @Test(arguments: [(220, 240), (270, 330), (400, 500)] as [(Int64, Int64)])
    func whoWasHeldUpItselfGivesItsParentAsLongAgainAndNoLonger(called: Int64, excused: Int64) {
        for isThere in [true, false] {
            var node = child()
            node.advance(to: at(called))
            if isThere {
                _ = node.note(1_011, from: node.link(to: TreeNodeMoveTests.address(2)), now: at(called + 10))
            }
            pass(&node, until: at(excused - 1))
            let isTold = tellsOfSilence(&node)
            #expect(!isTold)
            pass(&node, until: at(excused + 5))
            let isToldLater = tellsOfSilence(&node)
            #expect(isToldLater == !isThere)
        }
    }

    /// The node below member 2, with member 3 as a backup; it is then told to go to member 4.
    private func movingNode() -> TreeNode {
        var tokens: [UInt32: UInt32] = [:]
        var node = fedNode(&tokens)
        assign(&node, parent: 4, at: at(20))
        return node
    }

    private func assign(_ node: inout TreeNode, parent: UInt32, at now: Instant) {
        var message = AssignMessage()
        message.stripes = StripeSet(0)
        for number in [parent, 3] {
            message.offers.append(
                ParentOffer(
                    member: MemberID(number), address: TreeNodeMoveTests.address(number), inside: nil,
                    ticket: ticket(parent: number, child: 1, isBackup: number == 3)))
        }
        node.receive(.assign(message), now: now)
    }

    /// Each of `parents` says yes to what the node has asked it; gives their tokens.
    @discardableResult
    private func accept(_ parents: [UInt32], _ node: inout TreeNode, at now: Instant) -> [UInt32: UInt32] {
        var tokens: [UInt32: UInt32] = [:]
        for (to, message) in sent(&node) {
            guard parents.contains(to), case .subscribe(let asked) = message else { continue }
            tokens[to] = UInt32(truncatingIfNeeded: asked.cookie)
            let acceptance = Acceptance(
                nonce: asked.nonce, stripes: asked.stripes, backupStripes: [], starvingStripes: [],
                highestSequence: 1_000)
            hear(
                .accept(token: UInt32(truncatingIfNeeded: asked.cookie), acceptance), from: to, &node, at: now
            )
        }
        return tokens
    }

    /// What it has said since it was looked at last, and to which member.
    private func sent(_ node: inout TreeNode) -> [(to: UInt32, message: LinkMessage)] {
        node.takeSaid().compactMap { said in said.to.v4.map { ($0 - 0x0A00_0000, said.message) } }
    }

    private func carry(_ sequence: Int64, from parent: UInt32, _ node: inout TreeNode, at now: Instant) {
        _ = node.note(sequence, from: node.link(to: TreeNodeMoveTests.address(parent)), now: now)
    }

    @Test func theSilenceOfAParentIsNoticedDuringAMove() {
        var node = movingNode()
        _ = sent(&node)
        pass(&node, until: at(160))
        #expect(node.tally.silenceCount == 1)
        let called = sent(&node).contains { to, message in
            if case .activate = message { return to == 3 }
            return false
        }
        #expect(called)
    }

    @Test func whoDoesNotGetThroughStaysAndSaysSo() {
        var node = movingNode()
        while node.nextMessage() != nil {}
        for step in 1...100 {
            let now = at(20 + 10 * Int64(step))
            pass(&node, until: now)
            carry(1_001 + Int64(step), from: 2, &node, at: now)
        }
        #expect(node.parent(of: 0) == MemberID(2))
        #expect(node.tally.silenceCount == 0 && node.tally.moveCount == 1)
        var told: [MovedMessage] = []
        while let message = node.nextMessage() {
            if case .moved(let moved) = message { told.append(moved) }
        }
        let wanted = MovedMessage(stripes: StripeSet(0), from: MemberID(4), to: MemberID(2), reason: .refused)
        #expect(told == [wanted])
    }

    @Test func `a backup that still sends, because every LEAVE was lost, is told again`() {
        var tokens: [UInt32: UInt32] = [:]
        var node = fedNode(&tokens)
        _ = sent(&node)
        for parent: UInt32 in [2, 3] {
            hear(
                .path(token: tokens[parent] ?? 0, path([8, parent], epoch: 1)), from: parent, &node,
                at: at(20))
        }
        let told = sent(&node).compactMap { to, message -> UInt32? in
            if case .leave = message { to } else { nil }
        }
        #expect(told == [3] && node.parent(of: 0) == MemberID(2))
    }

    @Test func `a member that has left follows no assignment that was under way`() {
        var tokens: [UInt32: UInt32] = [:]
        var node = fedNode(&tokens)
        node.leave(now: at(20))
        pass(&node, until: at(21))
        _ = sent(&node)
        assign(&node, parent: 4, at: at(22))
        #expect(sent(&node).isEmpty)
    }

    @Test(arguments: [true, false])
    func `a parked child asks for its slot again if its parent no longer holds it`(isHeld: Bool) {
        var tokens: [UInt32: UInt32] = [:]
        var node = fedNode(&tokens)
        node.setParked(StripeSet(0), now: at(20))
        _ = sent(&node)
        let token = tokens[2] ?? 0
        for step in 1...6 {
            let now = at(400 * Int64(step))
            hear(.pong(token: token, stamp: 0, NetworkCoordinate()), from: 2, &node, at: now)
            if isHeld { hear(.path(token: token, path([8, 2], epoch: 1)), from: 2, &node, at: now) }
        }
        let asks = sent(&node).contains { if case .activate = $0.message { $0.to == 2 } else { false } }
        #expect(asks != isHeld)
        // The parent has no slot left, and multicast still delivers.
        for step in 7...14 {
            let now = at(400 * Int64(step))
            node.setParked(StripeSet(0), now: now)
            hear(.pong(token: token, stamp: 0, NetworkCoordinate()), from: 2, &node, at: now)
            if isHeld { hear(.path(token: token, path([8, 2], epoch: 1)), from: 2, &node, at: now) }
            pass(&node, until: now)
        }
        #expect((node.tally.silenceCount == 0) == isHeld)
    }

    // MARK: Loops

    private func path(_ members: [UInt32], epoch: UInt32) -> StripePath {
        var ancestors = AncestorPath()
        for member in members { ancestors.append(MemberID(member)) }
        return StripePath(stripe: 0, epoch: epoch, ancestors: ancestors)
    }

    /// The node below member 2, with member 3 as a backup; both have said yes.
    private func fedNode(limit: UInt32 = 0, _ tokens: inout [UInt32: UInt32]) -> TreeNode {
        var node = node(limit: limit)
        assign(&node, parent: 2, at: at(0))
        tokens = accept([2, 3], &node, at: at(5))
        carry(1_001, from: 2, &node, at: at(10))
        #expect(node.parent(of: 0) == MemberID(2))
        return node
    }

    /// In a loop nobody hears anything but pulses, and a path that was lost is all that tells of it.
    @Test func whoIsAboveIsSaidAgainWhileNothingComes() {
        var tokens: [UInt32: UInt32] = [:]
        var node = fedNode(limit: 2, &tokens)
        subscribe(5, to: &node, at: at(15))
        _ = sent(&node)
        var told = 0
        for step in 1...15 {
            let now = at(15 + 40 * Int64(step))
            let pulse = Pulse(
                stripes: StripeSet(0), starvingStripes: [], starvingLevel: 0, highestSequence: 1_001)
            hear(.pulse(token: tokens[2] ?? 0, pulse), from: 2, &node, at: now)
            pass(&node, until: now)
            for (to, message) in sent(&node) { if to == 5, case .path = message { told += 1 } }
        }
        #expect(node.parent(of: 0) == MemberID(2))
        #expect(told >= 2 && told <= 4)
    }

    /// Levels above that wait are counted from pulse to pulse; round a loop they have no end.
    @Test func whoWaitsInALoopOfPulsesDoesNotWaitForEver() {
        var tokens: [UInt32: UInt32] = [:]
        var node = fedNode(&tokens)
        _ = sent(&node)
        var calledAt: Int64?
        for step in 1...80 where calledAt == nil {
            let now = at(10 + 40 * Int64(step))
            let pulse = Pulse(
                stripes: StripeSet(0), starvingStripes: StripeSet(0),
                starvingLevel: UInt8(clamping: step * 4), highestSequence: 1_001)
            hear(.pulse(token: tokens[2] ?? 0, pulse), from: 2, &node, at: now)
            pass(&node, until: now)
            for (to, message) in sent(&node) {
                if to == 3, case .activate = message { calledAt = 40 * Int64(step) }
            }
        }
        #expect(calledAt.map { $0 > 1_000 && $0 < 2_200 } == true)
    }

    @Test func thePathOfANewMemberAtAnOldAddressIsNews() {
        var tokens: [UInt32: UInt32] = [:]
        var node = fedNode(&tokens)
        hear(.path(token: tokens[2] ?? 0, path([7, 2], epoch: 40)), from: 2, &node, at: at(20))
        #expect(node.path(of: 0).contains(MemberID(7)))
        var order = AssignMessage()
        order.stripes = StripeSet(0)
        order.offers = [
            ParentOffer(
                member: MemberID(9), address: TreeNodeMoveTests.address(2), inside: nil,
                ticket: ticket(parent: 9, child: 1))
        ]
        node.receive(.assign(order), now: at(30))
        tokens = accept([2], &node, at: at(35))
        hear(.path(token: tokens[2] ?? 0, path([8, 9], epoch: 1)), from: 2, &node, at: at(40))
        #expect(node.parent(of: 0) == MemberID(9))
        #expect(node.path(of: 0).contains(MemberID(8)))
    }
}
