import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct GroupStartTests {
    @Test func `too few members start after the limit, the strongest at the source`() {
        let bench = ModelBench(sourceSlots: 1) { $0.waitForMembers = 3 }
        var start = GroupStart()
        for slots: UInt32 in [1, 5] { start.add(bench.add(slots: slots), in: &bench.tree) }
        #expect(bench.sent().isEmpty)
        bench.pass(30_000)
        start.advance(in: &bench.tree)
        #expect([1, 2].map(bench.parent) == [2, 0])
    }
}
