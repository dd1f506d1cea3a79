import FreshetCore
import Testing

@testable import FreshetOverlay

@Suite struct NackSuppressionTests {
    @Test("A gap is suppressed three times at most, and a peer is ignored after four failed promises")
    func limits() {
        var session = GroupSession.sample()
        var suppression = NackSuppression()
        for expected in [3, 1] as [UInt8] {
            var gap = GroupGap.sample(.group)
            for _ in 0..<5 {
                var origin = NackOrigin(peer: Peer(3), isLocal: false)
                gap.phase = .waiting
                _ = suppression.noteNack(for: &gap, from: &origin, in: &session, now: .zero)
                suppression.noteTimeout(of: &gap, now: .zero)
            }
            #expect(gap.suppressions == expected)
        }
        #expect(session.counts.ignored == 4)
    }

    @Test("Another LAN's NACK suppresses a LAN round only at the local repairer", arguments: [false, true])
    func remoteNack(isRepairer: Bool) {
        var session = GroupSession.sample(isRepairer: isRepairer)
        var (suppression, gap) = (NackSuppression(), GroupGap.sample(.segment))
        var origin = NackOrigin(peer: Peer(3), isLocal: false)
        _ = suppression.noteNack(for: &gap, from: &origin, in: &session, now: .zero)
        #expect((gap.scope, gap.phase) == (isRepairer ? (.group, .quiet) : (.segment, .waiting)))
    }

    @Test("A loss notice takes half of the remaining time at most, and repeating it adds none")
    func lossNotice() {
        var session = GroupSession.sample()
        var gap = GroupGap.sample(.segment)
        for now in [.zero, .zero + .milliseconds(400)] as [Instant] {
            _ = NackSuppression.noteLossNotice(
                for: &gap, from: 0, deadline: .distantFuture, in: &session, now: now)
            #expect(gap.due == .zero + .milliseconds(500))
        }
    }
}
