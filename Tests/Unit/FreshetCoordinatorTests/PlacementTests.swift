import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct PlacementTests {
    @Test func `an orphan gets a parent after a relay has displaced the leaf in the only slot`() {
        let bench = ModelBench(sourceSlots: 1)
        let (leaf, orphan, relay) = (bench.add(slots: 0), bench.add(slots: 0), bench.add())
        Placement.placeNew([leaf, orphan, relay], in: &bench.tree)
        #expect([leaf, orphan, relay].map(bench.parent) == [relay, nil, 0])
        bench.pass(250)
        Placement.retryOrphans(in: &bench.tree)
        #expect(bench.parent(orphan) == relay && bench.sent().last == "\(orphan) regraft")
    }
}
