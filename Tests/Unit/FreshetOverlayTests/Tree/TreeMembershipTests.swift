import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct TreeMembershipTests: PartSuite {
    @Test func `only a member that comes back proves who it is and names its stream`() {
        let first = TreeMembership().join(JoinMessage(), epoch: 6, positions: [StripeReport()])
        #expect(first == JoinMessage())
        let state = state()
        let second = state.membership.join(JoinMessage(), epoch: 6, positions: [StripeReport()])
        #expect(second.proof == JoinMessage.proof(of: MemberID(1), under: Self.key))
        #expect(second.epoch == 6 && second.stripeReports.count == 1)
    }

    @Test(arguments: [false, true])
    func `a leaving member waits for its children until the deadline`(hasChildren: Bool) {
        var membership = TreeMembership()
        membership.beginLeaving(until: at(100))
        let times = [99, 100, 101].filter { membership.finishLeaving(hasChildren: hasChildren, now: at($0)) }
        #expect(times == [hasChildren ? 100 : 99] && membership.hasLeft)
    }

    @Test func routersThatWereFoundAreToldWithTheJoin() {
        var node = TreeNode(configuration: TreeNodeConfiguration(), random: PRNG(seed: 1), now: .zero)
        node.routers = ["192.0.2.1", "198.51.100.1"]
        node.connected(now: .zero)
        guard case .join(let join) = node.nextMessage() else {
            Issue.record("the first message is no join")
            return
        }
        #expect(join.routers == ["192.0.2.1", "198.51.100.1"])
    }
}
