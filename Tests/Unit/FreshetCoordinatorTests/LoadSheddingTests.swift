import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct LoadSheddingTests {
    @Test func `without another slot, a child replaces its congested parent, which is told last`() {
        let bench = ModelBench(sourceSlots: 1)
        bench.addChain(2)
        let sibling = bench.add(below: 1, slots: 0)
        var swaps = SwapSchedule()
        bench.tree.members[1].health.isWithdrawn = true
        LoadShedding.shedChildren(of: 1, &swaps, in: &bench.tree)
        #expect([1, 2, sibling].map(bench.parent) == [2, 0, 2])
        let told = [0, 250, 250].map { (step: Int64) in
            bench.pass(step)
            swaps.advance(in: &bench.tree)
            return bench.sent().filter { $0.hasSuffix("regraft") }
        }
        #expect(told == [["2 regraft"], ["3 regraft"], ["1 regraft"]])
    }
}
