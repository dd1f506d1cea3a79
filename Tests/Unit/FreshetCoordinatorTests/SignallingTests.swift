import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct SignallingTests {
    @Test
    func `a parent is told before its child, an open backup not at all, and nobody of a withheld stripe`() {
        let bench = ModelBench()
        bench.addChain(2)
        bench.tree.setBackups(2, 0, to: [0])
        Signalling.assign(2, StripeSet(0), in: &bench.tree)
        #expect(bench.sent() == ["1 forward", "2 regraft"])
        bench.tree.members[2].moves.unannounced = StripeSet(0)
        Signalling.assign(2, StripeSet(0), in: &bench.tree)
        #expect(bench.sent().isEmpty)
    }
}
