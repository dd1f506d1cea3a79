import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct DeparturesTests {
    @Test func `a leaf is removed at once, and a relay after a second, with its subtree kept whole`() {
        let bench = ModelBench()
        bench.addChain(4)
        var departures = Departures()
        for member in [4, 1] { departures.noteLeave(of: member, in: &bench.tree) }
        #expect(bench[4].isRemoved && !bench[1].isRemoved && departures.deadline == ModelBench.at(1_000))
        bench.pass(1_000)
        departures.removeDue(in: &bench.tree)
        #expect(bench[1].isRemoved && [2, 3].map(bench.parent) == [0, 2])
    }
}
