import FreshetCore
import TestSupport
import Testing

@testable import FreshetCoordinator

@Suite struct SiteBudgetTests {
    /// A site whose `count` pages have had their feeds for a while.
    private func site(of count: Int, capacity: Int) -> BudgetBench {
        var site = BudgetBench(capacity: capacity)
        site.add(count)
        site.pass(seconds: 10)
        return site
    }

    @Test(arguments: [500, 1000, 2500] as [Int64])
    func `a steady delay withdraws no copy and replaces no root`(milliseconds: Int64) {
        var site = BudgetBench(capacity: 1500)
        site.add(1, viewerCount: 50)
        site.add(5)
        site.pass(seconds: 10)
        site.downloadCount = 1
        site.delay = .milliseconds(milliseconds)
        site.pass(seconds: 60)
        #expect(site.granted.count == 6)
        #expect(site.withdrawals.isEmpty && site.slowRoots.isEmpty && !site.hasBeenFull)
    }

    @Test(arguments: [0, 100, 300])
    func `a dip of two seconds withdraws no copy`(capacity: Int) {
        var site = site(of: 6, capacity: 900)
        site.capacity = capacity
        site.pass(seconds: 2)
        site.capacity = 900
        site.pass(seconds: 20)
        #expect(site.withdrawals.isEmpty && !site.hasBeenFull)
    }

    @Test
    func `a shared bottleneck keeps the oldest copies that fit, and the others return with its capacity`() {
        var site = site(of: 8, capacity: 1200)
        site.capacity = 400
        site.pass(seconds: 30)
        #expect(site.granted == [0, 1, 2] && site.budget.state == .full)
        site.capacity = 1200
        site.pass(seconds: 20)
        #expect(site.granted.count == 8 && site.budget.state == .limited)
    }

    @Test func `a tree keeps its copy before older pages`() {
        var site = site(of: 2, capacity: 400)
        site.add(1, viewerCount: 300)
        site.pass(seconds: 10)
        site.capacity = 150
        site.pass(seconds: 20)
        #expect(site.granted == [2] && site.slowRoots.isEmpty)
    }

    @Test func `a withdrawal that helps only a download is undone, and is not soon repeated`() {
        var site = site(of: 6, capacity: 1500)
        site.downloadCount = 24
        site.pass(seconds: 25)
        #expect(site.granted.count == 6 && !site.hasBeenFull)
        #expect(!site.withdrawals.isEmpty && Set(site.withdrawals).count == site.withdrawals.count)
    }

    @Test(arguments: [2, 5, 15], [nil, 10_000_000] as [Int?])
    func `slow viewers on lines of their own keep nobody waiting`(slowCount: Int, limit: Int?) {
        var site = BudgetBench(capacity: 100_000)
        site.budget.limit.rate = limit
        site.add(slowCount, line: 60)
        site.pass(seconds: 20)
        site.add(5)
        site.pass(seconds: 2)
        #expect(site.granted.suffix(5) == Array(slowCount..<slowCount + 5)[...])
        site.pass(seconds: 60)
        #expect(site.granted.count == slowCount + 5 && !site.hasBeenFull)
    }

    @Test(arguments: [40, 60, 75], [[0], [1], [0, 1]])
    func `a retransmission on a slow line does not prove a shared bottleneck`(line: Int, stalled: [Int]) {
        // The first experiment falls in the first range, and the second in the second.
        let tenths: [Int64] = Array(2..<40) + Array(280..<360)
        for tenth in tenths where tenth % TestSize.value(5, full: 1) == 0 {
            var site = BudgetBench(capacity: 100_000)
            site.add(2, line: line)
            for page in stalled {
                site.stall(page, after: .milliseconds(tenth * 100), for: .milliseconds(1300))
            }
            site.pass(seconds: Int(tenth) / 10 + 12)
            #expect(!site.hasBeenFull, "after a stall at \(tenth * 100) ms")
        }
    }

    @Test func `an uplink below one copy is proved by what the kept copy gains`() {
        let site = site(of: 2, capacity: 80)
        #expect(site.granted == [0] && site.budget.state == .full)
    }

    @Test(arguments: [1, 2])
    func `under a stated limit, slow viewers give way to those that wait`(count: Int) {
        var site = BudgetBench(capacity: 100_000)
        site.budget.limit.rate = count * 100_000
        site.add(count, line: 50)
        site.add(count)
        site.pass(seconds: 60)
        #expect(site.granted == Array(count..<2 * count))
    }

    @Test func `a root that is slow by itself is replaced`() {
        var site = site(of: 2, capacity: 1000)
        site.add(1, line: 50, viewerCount: 20)
        site.pass(seconds: 6)
        #expect(site.slowRoots == [2])
    }

    @Test func `a tree returns from a rendition of a tenth of the rate`() {
        var site = BudgetBench(capacity: 70)
        site.renditions = [100, 10]
        site.add(1, viewerCount: 6)
        site.pass(seconds: 40)
        #expect(site.budget.step.count == 1)
        site.capacity = 200
        site.pass(seconds: 60)
        #expect(site.budget.step.count == 0)
    }

    @Test func `a crowd on a wide link starts within a second`() {
        var site = BudgetBench(capacity: 100_000)
        site.add(300)
        site.pass(seconds: 1)
        #expect(site.granted.count == 300)
    }

    @Test func `a crowd on a thin link is cut to what fits`() {
        var site = BudgetBench(capacity: 400)
        site.add(300)
        site.pass(seconds: 40)
        #expect(site.granted == [0, 1, 2] && site.withdrawals.count < 60)
    }

    @Test func `probes take the waiting pages in turn, and a newcomer first`() {
        var site = site(of: 4, capacity: 1000)
        site.capacity = 150
        site.pass(seconds: 90)
        #expect(site.granted == [0] && site.probed.prefix(6) == [1, 2, 3, 1, 2, 3])
        site.add(1)
        site.pass(seconds: 6)
        #expect(site.probed.contains(4))
    }

    @Test func `an experiment ends at once when the uplink carries all copies again`() {
        var site = site(of: 6, capacity: 1400)
        site.capacity = 300
        for _ in 0..<20 where site.withdrawals.isEmpty { site.pass(seconds: 1) }
        site.capacity = 1400
        site.pass(seconds: 2)
        #expect(!site.withdrawals.isEmpty && site.granted.count == 6 && !site.hasBeenFull)
    }

    @Test func `a rate that varies around a stated limit does not bring a copy back again and again`() {
        var site = BudgetBench(capacity: 10_000)
        site.budget.limit.rate = 400_000
        site.add(4)
        for second in 0..<20 {
            site.renditions = [second % 2 == 0 ? 97 : 103]
            site.pass(seconds: 1)
        }
        #expect(site.withdrawals == [3])
    }
}
