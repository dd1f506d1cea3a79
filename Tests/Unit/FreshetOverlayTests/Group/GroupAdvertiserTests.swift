import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct GroupAdvertiserTests {
    private func report(from ssrc: UInt32, _ flags: GroupReport.Flags = [], delay: UInt32 = 0) -> GroupReport
    {
        GroupReport(
            senderSSRC: ssrc, mediaSSRC: 2, fractionLost: 0, flags: flags, interval: 1000, stamp: 1,
            delay: delay)
    }

    @Test("Only the first volunteer is accepted, and it is advertised at once")
    func volunteers() {
        let session = GroupSession.sample { $0.role = .source }
        var advertiser = GroupAdvertiser(session.configuration)
        let requesters = [6, 8].map { (ssrc: UInt32) in
            advertiser.note(report(from: ssrc, .isOffer), now: .zero)
            return GroupMessages { advertiser.write(into: &$0, in: session, now: .zero) }?.advice?
                .designatedRequester
        }
        #expect(requesters == [6, nil])
    }

    @Test(
        "The next advice has the RTT of a report, unless its delay is impossible", arguments: [false, true])
    func roundTrip(isValid: Bool) {
        let session = GroupSession.sample { $0.role = .source }
        var advertiser = GroupAdvertiser(session.configuration)
        advertiser.start(now: .zero)
        _ = GroupMessages { advertiser.write(into: &$0, in: session, now: .zero) }
        advertiser.note(report(from: 6, delay: isValid ? 200_000 : .max), now: .zero + .milliseconds(500))
        let sent = GroupMessages { advertiser.write(into: &$0, in: session, now: .zero + .seconds(1)) }
        #expect(sent?.advice?.groupRoundTrip == (isValid ? 300_000 : 100_000))
    }

    @Test func `the first volunteer's RTT is advertised at once, until reports replace it`() {
        let session = GroupSession.sample { $0.role = .source }
        var advertiser = GroupAdvertiser(session.configuration)
        func advised(after milliseconds: Int64) -> UInt32? {
            GroupMessages {
                advertiser.write(into: &$0, in: session, now: .zero + .milliseconds(milliseconds))
            }?.advice?.groupRoundTrip
        }
        advertiser.start(now: .zero)
        #expect([0, 50].map(advised) == [100_000, nil])
        advertiser.note(report(from: 6, .isOffer), now: .zero + .milliseconds(400))
        #expect(advised(after: 400) == 400_000)
        advertiser.note(report(from: 8, delay: 350_000), now: .zero + .milliseconds(500))
        #expect(advised(after: 1000) == 150_000)
    }
}
