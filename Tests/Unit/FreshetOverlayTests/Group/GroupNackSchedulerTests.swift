import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct GroupNackSchedulerTests {
    @Test(
        "A gap is NACKed twice on the LAN, then in the group, until it is lost; under the cap only once",
        arguments: [false, true])
    func rounds(isCapped: Bool) {
        var session = GroupSession.sample()
        session.electNeighbour()
        var nacks = GroupNackScheduler(session.configuration)
        nacks.setThrottle(.init(isCapped: isCapped), in: &session)
        nacks.append(500..<501, in: &session, now: .zero)
        var sent: [Destination] = []
        for _ in 0..<20 {
            guard let now = nacks.deadline else { break }
            nacks.advance(in: &session, now: now)
            let messages = GroupMessages { nacks.write(highest: 501, into: &$0, in: &session, now: now) }
            if let messages { sent.append(messages.destination) }
        }
        #expect(sent.prefix(3) == (isCapped ? [.segment] : [.segment, .segment, .group]))
        #expect(session.counts.lost == 1)
    }

    @Test("A designated requester NACKs at once, until a reordered packet makes it wait")
    func reordering() {
        var session = GroupSession.sample()
        var nacks = GroupNackScheduler(session.configuration)
        nacks.role.note(.sample(requester: 10), ownSSRC: 10)
        nacks.append(5..<6, in: &session, now: .zero)
        let (wasDue, now) = (nacks.hasWork, Instant.zero + .milliseconds(8))
        let wasMissing = nacks.fill(5, isRetransmission: false, isLocal: nil, in: &session, now: now)
        #expect(wasDue && wasMissing)
        nacks.append(7..<8, in: &session, now: now)
        #expect(nacks.deadline == now + .milliseconds(10))
    }
}
