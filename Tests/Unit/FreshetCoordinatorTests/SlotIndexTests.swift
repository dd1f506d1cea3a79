import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct SlotIndexTests {
    @Test func `members are found by their slots as those fill and empty`() {
        let bench = ModelBench(sourceSlots: 3)
        let (first, second, leaf) = (
            bench.add(below: 0, slots: 1), bench.add(below: 0, slots: 1), bench.add(below: 0, slots: 0)
        )
        var random = PRNG(seed: 1)
        func free() -> [Int] {
            bench.tree.slotIndex.candidates(near: 0, stripe: 0, depth: 1, random: &random).sorted()
        }
        #expect(free() == [first, second])
        #expect(bench.tree.slotIndex.leaves(stripe: 0, depth: 1, random: &random) == [leaf])
        bench.tree.setParent(leaf, 0, to: first)
        #expect(free() == [second] && bench.tree.slotIndex.spare.sorted() == [0, Int32(second)])
    }
}
