import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct ParentSearchTests {
    @Test func `the nearest parent wins, within the conditions, and never a descendant`() {
        let bench = ModelBench()
        bench.addChain(3)
        let new = bench.add()
        func best(_ search: ParentSearch, for member: Int) -> Int? {
            search.best(for: member, in: &bench.tree)
        }
        #expect(best(ParentSearch(stripe: 0), for: new) == 0)
        #expect(best(ParentSearch(stripe: 0, excluded: [0, 1]), for: new) == 2)
        #expect(best(ParentSearch(stripe: 0, leastDepth: 3), for: new) == 3)
        #expect(best(ParentSearch(stripe: 0, avoided: [1], excluded: [0]), for: new) == nil)
        #expect(best(ParentSearch(stripe: 0, excluded: [0]), for: 1) == nil)
    }
}
