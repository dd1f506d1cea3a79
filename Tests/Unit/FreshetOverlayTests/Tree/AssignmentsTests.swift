import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct AssignmentsTests: PartSuite {
    @Test func `a new assignment replaces the candidate and closes unused links`() {
        var state = state()
        var subscriptions = Subscriptions()
        var message = AssignMessage()
        message.stripes = StripeSet(0)
        for parent: UInt32 in [2, 4] {
            message.offers = [offer(parent), offer(3, isBackup: true)]
            Assignments.apply(message, &subscriptions, in: &state)
        }
        #expect(state.links.member(of: state.stripes[0].candidate) == MemberID(4))
        #expect(state.stripes[0].backups.warm == [1])
        #expect(state.links.link(to: Self.address(2)) == nil)
    }

    @Test func `a member that has left follows no assignment that was in flight`() {
        var tokens: [UInt32: UInt32] = [:]
        var node = fedNode(&tokens)
        node.leave(now: at(20))
        pass(&node, until: at(21))
        _ = sent(&node)
        assign(&node, parent: 4, at: at(22))
        #expect(sent(&node).isEmpty)
    }
}
