import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct GroupReporterTests {
    @Test("A report echoes the advice's timestamp, and has the loss since the last report")
    func reports() {
        var session = GroupSession.sample()
        var reporter = GroupReporter()
        reporter.noteReceived(3)
        reporter.noteMissing(1)
        #expect(reporter.deadline == nil)
        reporter.note(.sample(), random: &session.random, now: .zero)
        let reports = [1, 1, 3].compactMap { (time: Int64) in
            GroupMessages { reporter.write(into: &$0, in: &session, now: .zero + .seconds(time)) }?.report
        }
        #expect(reports.map(\.fractionLost) == [64, 0])
        #expect(reports.map(\.stamp) == [77, 77])
        #expect(reports.map(\.delay) == [1_000_000, 3_000_000])
    }

    @Test func `the time that advice has waited in the socket counts as the member's delay`() {
        var session = GroupSession.sample()
        var reporter = GroupReporter()
        let read = Instant.zero + .milliseconds(100)
        reporter.note(.sample(), random: &session.random, now: read)
        reporter.backdateAdvice(readAt: read, to: .zero + .milliseconds(20))
        // Later RTCP has no advice.
        reporter.backdateAdvice(readAt: read + .milliseconds(100), to: read)
        let report = GroupMessages { reporter.write(into: &$0, in: &session, now: .zero + .seconds(3)) }?
            .report
        #expect(report?.delay == 2_980_000)
    }

    @Test("A local repairer volunteers once, unless the group has a requester", arguments: [false, true])
    func volunteering(hasRequester: Bool) {
        var session = GroupSession.sample(isRepairer: true)
        var reporter = GroupReporter()
        let advice = GroupAdvice.sample(hasRequester ? .hasGroupRequester : [])
        session.note(advice)
        reporter.note(advice, random: &session.random, now: .zero)
        let flags = [0, 400, 400, 800].compactMap { (time: Int64) in
            GroupMessages { reporter.write(into: &$0, in: &session, now: .zero + .milliseconds(time)) }?
                .report?.flags
        }
        #expect(flags.filter { !$0.isEmpty } == (hasRequester ? [] : [.isOffer]))
    }
}
