import FreshetWire
import Testing

@testable import FreshetCoordinator

struct CautiousPlacementTests {
    /// Four homes at the source, two on trial below them, and fourteen that wait.
    private func crowd() -> (bench: SiteBench, tried: [(child: Int, parent: Int)]) {
        let bench = SiteBench.testing()
        for _ in 0..<20 { bench.joinHome() }
        return (bench, (5...20).compactMap { child in bench.parent(child).map { (child, $0) } })
    }

    @Test func `a crowd of homes forwards once the first trials have passed`() {
        let (bench, first) = crowd()
        #expect(first.count == 2)
        for (child, parent) in first { bench.report(from: parent, passed: [child]) }
        for child in 7...20 {
            if let parent = bench.parent(child) { bench.report(from: parent, passed: [child]) }
        }
        #expect((1...20).allSatisfy { bench.parent($0) != nil } && bench.children(of: 0).count == 4)
    }

    @Test func `the source feeds a crowd of homes whose trials fail`() {
        let (bench, _) = crowd()
        for _ in 0..<6 {
            for home in 1...20 where !bench.children(of: home).isEmpty {
                bench.report(from: home, failed: bench.children(of: home))
            }
            bench.report(from: 0, passed: bench.children(of: 0))
        }
        #expect(bench.children(of: 0).count == 20)
    }

    @Test func `a short silence moves no entry from the source to a home`() {
        let bench = SiteBench.testing()
        bench.joinHome()
        let entry = bench.join(offices: 1...1)[0]
        bench.send(.starving(StarvingMessage(stripes: StripeSet(0), parent: bench.id(0))), from: entry)
        #expect(bench.parent(entry) == 0 && bench.backups(entry).isEmpty)
    }
}
