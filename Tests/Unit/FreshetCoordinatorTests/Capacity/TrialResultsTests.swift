import FreshetWire
import Testing

@testable import FreshetCoordinator

struct TrialResultsTests {
    @Test func `a site has one export on trial at a time, and is no backup before its proof`() {
        let bench = SiteBench.testing(sourceSlots: 1)
        bench.join(offices: 1...3)
        #expect(bench.children(of: 1) == [2] && bench.parent(3) == nil)
        #expect(bench.forward(of: 2, to: 1)?.trialWitnesses == [bench.id(0)])
        bench.report(from: 1, passed: [2])
        #expect(bench.parent(3) != nil && bench.backups(3).isEmpty)
    }

    @Test func `a site whose trial fails is tried again later, and less and less often`() {
        let bench = SiteBench.testing(sourceSlots: 1)
        bench.join(offices: 1...1)
        let child = bench.join(office: 2, slots: 0)
        var waits: [Int] = []
        for _ in 0..<3 {
            bench.report(from: 1, failed: [child])
            var seconds = 0
            while bench.parent(child) == nil, seconds < 60 {
                bench.pass(1000)
                seconds += 1
            }
            waits.append(seconds)
        }
        #expect(zip(waits, [4, 8, 16]).allSatisfy { $0 == $1 || $0 == $1 + 1 }, "\(waits)")
    }

    @Test func `a home whose trial fails gets no more children, and its child goes to the source`() throws {
        let bench = SiteBench.testing()
        for _ in 0..<4 { bench.joinHome() }
        let child = bench.joinHome()
        let home = try #require(bench.parent(child))
        bench.report(from: home, failed: [child])
        #expect(home != 0 && bench.parent(child) == 0)
        #expect(bench.parent(bench.joinHome()).map { $0 != home } == true)
    }
}
