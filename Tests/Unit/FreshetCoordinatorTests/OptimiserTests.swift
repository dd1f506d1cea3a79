import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct OptimiserTests {
    @Test func `stable members move up, one a second in a small tree`() {
        let bench = ModelBench(sourceSlots: 4)
        bench.addChain(1)
        let members = [bench.add(below: 1), bench.add(below: 1)]
        var optimiser = Optimiser()
        let depths = [1_000, 5_000, 900, 100].map { (step: Int64) in
            bench.pass(step)
            for member in members { optimiser.noteGoodReport(from: member, in: &bench.tree) }
            optimiser.advance(in: &bench.tree)
            return members.map(bench.depth)
        }
        #expect(depths == [[2, 2], [1, 2], [1, 2], [1, 1]])
    }
}
