import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct DepthLimiterTests {
    @Test("A chain is flattened to the target depth, unless moves are off", arguments: [0, 1])
    func chain(budget: Int) {
        let bench = ModelBench(sourceSlots: 3) { $0.moveBudgetPerSecond = budget }
        bench.addChain(8, slots: 3)
        var limiter = DepthLimiter()
        for _ in 0..<10 {
            bench.pass(1_000)
            limiter.advance(in: &bench.tree)
        }
        #expect((1...8).map(bench.depth).max() == (budget == 0 ? 8 : 3))
    }
}
