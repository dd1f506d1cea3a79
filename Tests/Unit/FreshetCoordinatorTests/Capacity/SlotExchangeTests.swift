import FreshetWire
import Testing

@testable import FreshetCoordinator

struct SlotExchangeTests {
    /// The source's only child cannot export, and member 2 has been asked for padding.
    private func blocked() -> SiteBench {
        let bench = SiteBench.testing(sourceSlots: 1)
        bench.join(offices: 1...2)
        bench.report(from: 1, failed: [2])
        bench.pass(1500)
        return bench
    }

    @Test func `a site that carries padding takes the slot of one that cannot export, and feeds it`() {
        let bench = blocked()
        #expect(bench.regrafts(of: 2).map(\.paddingKilobits).max() == 2000 && bench.parent(2) == nil)
        bench.report(from: 2, padding: true)
        #expect(bench.parent(2) == 0 && bench.parent(1) == 2)
    }

    @Test func `a site that does not carry the padding disturbs nobody`() {
        let bench = blocked()
        bench.report(from: 2, padding: false)
        #expect(bench.parent(1) == 0 && bench.parent(2) == nil)
    }

    @Test func `the slot goes back if the new parent's trial fails`() {
        let bench = blocked()
        bench.report(from: 2, padding: true)
        bench.report(from: 2, failed: [1])
        #expect(bench.parent(1) == 0 && bench.forward(of: 2, to: 0)?.isDropped == true)
    }
}
