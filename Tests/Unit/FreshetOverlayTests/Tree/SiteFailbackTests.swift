import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct SiteFailbackTests: PartSuite {
    enum Coordinator: CaseIterable { case closed, mute, answering }

    @Test(arguments: Coordinator.allCases)
    func `a member returns to its parent in the site only while no coordinator answers`(
        coordinator: Coordinator
    ) {
        var node = node(limit: 0)
        var assignment = AssignMessage()
        assignment.stripes = StripeSet(0)
        assignment.sharesUplink = true
        assignment.offers = [offer(2), offer(3, isBackup: true)]
        assignment.offers[0].isInSite = true
        node.receive(.assign(assignment), now: at(0))
        accept([2, 3], &node, at: at(5))
        carry(1_001, from: 2, &node, at: at(10))
        if coordinator == .closed { node.disconnected(now: at(10)) }
        pass(&node, until: at(120))
        carry(1_002, from: 3, &node, at: at(130))
        #expect(node.parent(of: 0) == MemberID(3))
        assignment.offers = [offer(3)]
        if coordinator == .answering { node.receive(.regraft(assignment), now: at(135)) }
        _ = sent(&node)
        for step: Int64 in 14..<400 {
            pass(&node, until: at(step * 10))
            carry(989 + step, from: 3, &node, at: at(step * 10))
            if accept([2], &node, at: at(step * 10)).isEmpty { continue }
            carry(989 + step, from: 2, &node, at: at(step * 10))
            break
        }
        #expect(node.parent(of: 0) == MemberID(coordinator == .answering ? 3 : 2))
    }
}
