import FreshetCore
import FreshetGateway
import FreshetMedia
import FreshetNet
import Testing

@testable import FreshetEngine
@testable import FreshetService

@Suite struct RecentErrorsTests {
    @Test func `a loss counts for ten seconds`() {
        var errors = RecentErrors()
        let lost = (1...20).map { second in
            let totals = RecentErrors.Counts(arrived: second * 100, lost: second < 3 ? 0 : 5)
            return errors.update(totals, at: Instant.zero + .seconds(1000 + Int64(second))).lost
        }
        #expect(lost == [0, 0] + Array(repeating: 5, count: 10) + Array(repeating: 0, count: 8))
    }

    @Test func `the share comes from packets, or else from bytes and continuity`() {
        #expect(RecentErrors.Counts().lossShare == 0)
        #expect(RecentErrors.Counts(arrived: 96, lost: 4, continuityErrors: 28).lossShare == 0.04)
        #expect(RecentErrors.Counts(bytes: 96 * 1316, continuityErrors: 28).lossShare == 0.04)
    }

    @Test func `continuity errors are loss without sequence numbers, and damage with them`() throws {
        func trouble(_ scheme: String, errors: Int, lost: Int = 0) throws -> ChannelTrouble? {
            let channel = try configuration("{ channels: { a: '\(scheme)://127.0.0.1:5004' } }").channels[0]
            let routes = StreamRoutes(StreamBoard(ringByteCount: 1 << 18), limits: [])
            var status = ChannelStatus(
                definition: channel, routes: routes, rewindIndex: RewindIndex(channel: "a") { _ in },
                state: .running)
            var stage = StageReport(name: "health", branch: [], counters: Counters(), health: StreamHealth())
            stage.counters[.received] = 96
            stage.counters[.lost] = lost
            stage.counters[.continuityErrors] = errors
            stage.health?.counts.add(.continuity, errors)
            status.totals = RunTotals([stage])
            status.recent = RecentErrors.Counts(of: status)
            return ChannelTrouble(status)
        }
        #expect(try trouble("udp", errors: 28) == .loss(0.04))
        #expect(try trouble("udp", errors: 2) == nil)
        #expect(try trouble("rtp", errors: 28) == .damage(28))
        #expect(try trouble("rtp", errors: 2) == .damage(2))
        #expect(try trouble("rtp", errors: 2, lost: 1) == nil)
    }
}
