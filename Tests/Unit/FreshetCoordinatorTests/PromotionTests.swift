import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct PromotionTests {
    @Test func `a relay displaces a leaf above it, but not just after its parent has moved`() {
        let bench = ModelBench()
        bench.addChain(2)
        let leaf = bench.add(below: 0, slots: 0)
        bench.tree.members[1].moves.movedAt = .zero
        let results = [999, 1].map { (step: Int64) in
            bench.pass(step)
            return Promotion(2, in: &bench.tree)?.displaceLeaf(in: &bench.tree)
        }
        #expect(results == [nil, true] && [2, leaf].map(bench.parent) == [0, 2])
    }
}
