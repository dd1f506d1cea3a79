import FreshetCore
import Testing

@testable import FreshetOverlay

/// Who asks at once.
@Suite struct DesignatedRequesterTests {
    static func gap(atOnce: Bool, better: UInt8 = 0) -> GroupGap {
        var gap = GroupGap(sequence: 1, noticed: .zero, due: .zero, scope: .segment)
        gap.nackCount = 1
        gap.wasNackedAtOnce = atOnce
        gap.wasNackedFirst = !atOnce
        gap.betterHeard = better
        return gap
    }

    @Test func whoWasFirstAndAnsweredCallsNext() {
        var role = DesignatedRequester(limit: 2)
        role.judge(Self.gap(atOnce: false), isAnswered: false)
        #expect(!role.isDesignated)
        role.judge(Self.gap(atOnce: false), isAnswered: true)
        #expect(role.isDesignated)
    }

    @Test func ofManyDesignatedRequestersAFewStay() {
        var first = DesignatedRequester(limit: 2, isDesignated: true)
        first.judge(Self.gap(atOnce: true, better: 1), isAnswered: true)
        #expect(first.isDesignated)
        first.judge(Self.gap(atOnce: true, better: 2), isAnswered: true)
        #expect(!first.isDesignated)
    }

    @Test func whoSendsNacksInVainGivesTheRoleUp() {
        var role = DesignatedRequester(limit: 2, isDesignated: true)
        for _ in 0..<3 { role.judge(Self.gap(atOnce: true), isAnswered: false) }
        #expect(role.isDesignated)
        role.judge(Self.gap(atOnce: true), isAnswered: false)
        #expect(!role.isDesignated)
    }

    @Test func whoCalledForWhatTheWholeSegmentMissesNeedsTwoOfItsOwn() {
        var role = DesignatedRequester(limit: 2, isDesignated: true)
        role.meetSharedLoss()
        #expect(!role.isDesignated)
        for _ in 0..<3 {
            role.judge(Self.gap(atOnce: false), isAnswered: true)
            role.meetSharedLoss()
        }
        #expect(!role.isDesignated)
        for _ in 0..<2 { role.judge(Self.gap(atOnce: false), isAnswered: true) }
        #expect(role.isDesignated)
    }

    @Test func whereLossesAreSharedNobodyCalls() {
        var role = DesignatedRequester(limit: 2, sharedShare: DesignatedRequester.sharedStart)
        for _ in 0..<100 {
            for _ in 0..<9 { role.judge(Self.gap(atOnce: false), isAnswered: true) }
            role.meetSharedLoss()
            #expect(!role.isDesignated)
        }
        // They are no more: after a while its own losses make it a designated requester again.
        for _ in 0..<200 { role.judge(Self.gap(atOnce: false), isAnswered: true) }
        #expect(role.isDesignated)
    }

    @Test func whoMetACrowdHasToBeFirstMoreOften() {
        var role = DesignatedRequester(limit: 2, isDesignated: true)
        for better in UInt8(1)...20 { role.judge(betterHeard: better) }
        #expect(!role.isDesignated)
        role.judge(Self.gap(atOnce: false), isAnswered: true)
        #expect(!role.isDesignated)
        role.judge(Self.gap(atOnce: false), isAnswered: true)
        #expect(role.isDesignated)
    }
}
