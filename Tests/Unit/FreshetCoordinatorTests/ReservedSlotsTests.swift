import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct ReservedSlotsTests {
    @Test func `a relay reserves one slot in eight, and one for every four members that it backs up`() {
        let bench = ModelBench(sourceSlots: 8)
        let (relay, standby) = (bench.add(slots: 8), bench.add(slots: 8, role: .standby))
        func free(_ member: Int) -> Int32 { ReservedSlots.freeCount(of: member, in: bench.tree) }
        #expect([0, relay, standby].map(free) == [8, 7, 0])
        for _ in 0..<5 { bench.tree.setBackups(bench.add(), 0, to: [relay]) }
        #expect(free(relay) == 6)
    }
}
