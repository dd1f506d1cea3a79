import FreshetCore
import Testing

@testable import FreshetCoordinator

/// Every replay has 100,000 bytes a second.
@Suite final class ReplayBudgetTests {
    private var budget = ReplayBudget()
    private var table = FeedTable()
    private var now = Instant.zero + .seconds(1000)
    private var leads: [Int: Int64] = [:]

    private var granted: [Int] { leads.keys.filter(budget.isGranted).sorted() }

    private func grant(_ page: Int) -> ReplayGrant { budget.grant(of: page, table.meter(of: page), at: now) }

    private func pass(milliseconds: Int, spareRate: Int? = nil, areLate: Bool = false) {
        for _ in 0..<milliseconds / 100 {
            now = now + .milliseconds(100)
            for (page, lead) in leads {
                _ = budget.note(ReplayDemand(rate: 100_000, lead: .seconds(lead)), of: page, at: now)
            }
            budget.update(table, spareRate: spareRate, areLate: areLate, at: now)
        }
    }

    @Test func `on an unknown uplink each replay that gains its lead lets another begin`() {
        for page in 1...9 { leads[page] = 0 }
        for count in [1, 2, 4] {
            pass(milliseconds: 300)
            #expect(granted.count == count)
            for page in granted { leads[page] = 8 }
        }
        pass(milliseconds: 2000)
        #expect(granted.count == 8 && grant(9) == .refused)
    }

    @Test func `the newest replay gives way when live feeds need more`() {
        leads = [1: 8, 2: 8]
        pass(milliseconds: 200, spareRate: 200_000)
        #expect(granted == [1, 2])
        pass(milliseconds: 100, spareRate: 199_000)
        #expect(granted == [1] && grant(2) == .refused)
    }

    @Test func `while live feeds are late, no replay is sent or begun`() {
        leads = [1: 8]
        pass(milliseconds: 100)
        leads[2] = 0
        pass(milliseconds: 500, areLate: true)
        #expect(grant(1) == .granted(byteLimit: 0) && grant(2) == .waiting)
    }

    @Test func `a replay that does not get its rate is withdrawn only beside others`() {
        leads = [1: 0]
        pass(milliseconds: 20_000)
        #expect(granted == [1])
        leads[2] = 0
        pass(milliseconds: 7000)
        #expect(granted == [1] && grant(2) == .refused)
    }

    @Test func `replays stay within the spare rate`() {
        leads = [1: 2]
        var total = 0
        for _ in 0..<100 {
            pass(milliseconds: 100, spareRate: 120_000)
            while case .granted(let limit) = grant(1), total < limit {
                total += 1000
                table.noteSent(1000, total: total, dueAt: now, to: 1, at: now)
                _ = table.noteReceived(total, by: 1, isFull: false, at: now)
            }
        }
        #expect((1_150_000...1_320_000).contains(total))
    }
}
