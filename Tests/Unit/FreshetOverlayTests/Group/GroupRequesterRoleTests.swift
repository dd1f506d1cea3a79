import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct GroupRequesterRoleTests {
    @Test("A named requester gives way to one with priority, and repeated advice does not restore it")
    func naming() {
        var role = GroupRequesterRole()
        role.note(.sample(requester: 10), ownSSRC: 10)
        #expect(role.isDesignated(.group) && !role.isDesignated(.segment))
        role.noteLateNack(for: .init(scope: .group, betterHeard: 1, wasNacked: true), in: .sample())
        role.note(.sample(requester: 10), ownSSRC: 10)
        #expect(!role.isDesignated(.group))
    }

    @Test(
        "The local repairer of a small group takes the role unless another has it", arguments: [false, true])
    func drawing(isTaken: Bool) {
        var session = GroupSession.sample(isRepairer: true) { $0.groupSizeEstimate = 100 }
        var role = GroupRequesterRole()
        role.note(.sample(isTaken ? .hasGroupRequester : []), ownSSRC: 10)
        #expect(role.skipsBackoff(.group, in: &session) != isTaken)
    }
}
