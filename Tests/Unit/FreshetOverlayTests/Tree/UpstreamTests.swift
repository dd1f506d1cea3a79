import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct UpstreamTests: PartSuite {
    @Test func `a parent says with its yes how far the stream has come`() throws {
        var node = child()
        let said = node.takeSaid().first { $0.to == Self.address(2) }
        guard case .subscribe(let requested)? = said?.message else {
            Issue.record("it did not subscribe")
            return
        }
        let accepted = Acceptance(
            nonce: requested.nonce, stripes: StripeSet(0), backupStripes: [], starvingStripes: [],
            highestSequence: 41_010)
        hear(
            .accept(token: UInt32(truncatingIfNeeded: requested.cookie), accepted), from: 2, &node,
            at: at(120))
        #expect(node.parentSequence == 41_010)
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

    @Test func thePathOfANewMemberAtAnOldAddressIsNews() {
        var tokens: [UInt32: UInt32] = [:]
        var node = fedNode(&tokens)
        hear(.path(token: tokens[2] ?? 0, path([7, 2], epoch: 40)), from: 2, &node, at: at(20))
        #expect(node.path(of: 0).contains(MemberID(7)))
        var order = AssignMessage()
        order.stripes = StripeSet(0)
        order.offers = [
            ParentOffer(
                member: MemberID(9), address: Self.address(2), inside: nil,
                admissionToken: admissionToken(parent: 9, child: 1))
        ]
        node.receive(.assign(order), now: at(30))
        tokens = accept([2], &node, at: at(35))
        hear(.path(token: tokens[2] ?? 0, path([8, 9], epoch: 1)), from: 2, &node, at: at(40))
        #expect(node.parent(of: 0) == MemberID(9))
        #expect(node.path(of: 0).contains(MemberID(8)))
    }
}
