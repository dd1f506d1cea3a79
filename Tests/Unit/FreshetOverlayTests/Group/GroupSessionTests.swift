import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct GroupSessionTests {
    @Test(
        "Advice sets the RTT within bounds, and switches only multicast feedback",
        arguments: [GroupFeedback.multicast, .unicast, .digest])
    func advice(feedback: GroupFeedback) {
        var session = GroupSession.sample { $0.feedback = feedback }
        session.note(.sample(.isSourceSpecific, roundTrip: .max))
        #expect(session.roundTrip == .seconds(1))
        #expect(session.feedback == (feedback == .digest ? .digest : .unicast))
        session.note(.sample(roundTrip: 1))
        #expect(session.roundTrip == .microseconds(200))
        #expect(session.feedback == feedback)
    }

    @Test("Only the response to a single NACK is timed", arguments: [1, 2] as [UInt8])
    func responseTime(nackCount: UInt8) {
        var session = GroupSession.sample()
        var gap = GroupGap.sample(.group)
        gap.nackCount = nackCount
        session.noteRecovery(of: gap, from: .group, now: .zero + .milliseconds(20))
        #expect(session.responseTimeout(.group) == .milliseconds(nackCount == 1 ? 60 : 125))
        #expect(session.counts.recoveredBySource == 1)
    }
}
