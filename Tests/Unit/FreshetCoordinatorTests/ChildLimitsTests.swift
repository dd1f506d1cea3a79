import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct ChildLimitsTests {
    @Test func `a rate that rises by over an eighth takes the newest child away`() {
        let bench = ModelBench()
        let relay = bench.add(below: 0, uplink: 2_000)
        let children = [bench.add(below: relay), bench.add(below: relay)]
        var limits = ChildLimits()
        for rate: UInt32 in [1_000, 1_125] { limits.noteRate(rate, in: &bench.tree) }
        #expect(bench[relay].slots.limit == 2)
        limits.noteRate(1_126, in: &bench.tree)
        #expect(bench[relay].slots.limit == 1 && children.map(bench.parent) == [relay, 0])
    }
}
