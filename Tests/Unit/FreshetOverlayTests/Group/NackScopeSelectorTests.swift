import FreshetCore
import Testing

@testable import FreshetOverlay

@Suite struct NackScopeSelectorTests {
    @Test("A member tries its LAN if that has a repairer, for two rounds or while time remains")
    func member() {
        var session = GroupSession.sample()
        var (role, gap) = (GroupRequesterRole(), GroupGap.sample(.segment))
        #expect(NackScopeSelector().firstScope(&role, in: &session, now: .zero).scope == .group)
        session.electNeighbour()
        #expect(NackScopeSelector().firstScope(&role, in: &session, now: .zero).scope == .segment)
        for (rounds, age, expected) in [(1, 0, false), (2, 0, true), (1, 900, true)] as [(UInt8, Int64, Bool)]
        {
            gap.rounds = rounds
            let escalates = NackScopeSelector.shouldEscalate(
                gap, in: session, now: .zero + .milliseconds(age))
            #expect(escalates == expected)
        }
    }

    @Test("A local repairer tries its LAN only if it has neighbours, and at once only after they helped")
    func repairer() {
        var session = GroupSession.sample(isRepairer: true) { $0.groupSizeEstimate = 1 << 40 }
        var (role, scopes) = (GroupRequesterRole(), NackScopeSelector())
        #expect(scopes.firstScope(&role, in: &session, now: .zero) == (.group, false))
        scopes.noteNeighbour(now: .zero)
        #expect(scopes.firstScope(&role, in: &session, now: .zero) == (.segment, true))
        scopes.noteRecovery(from: .segment)
        #expect(scopes.firstScope(&role, in: &session, now: .zero) == (.segment, false))
    }
}
