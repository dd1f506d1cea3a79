import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct MemberTableTests {
    @Test func `a removed member is on no list, and its index is used again`() {
        let bench = ModelBench()
        let standby = bench.add(role: .standby)
        var table = bench.tree.members
        for _ in 0..<2 {
            table.watch(standby)
            table.addToWaiting(standby)
        }
        #expect(table.watched + table.waiting + table.standbys == [standby, standby, standby])
        table.remove(standby)
        #expect((table.watched + table.waiting + table.standbys).isEmpty && table.count == 1)
        #expect(table.add(bench[standby]) == standby)
    }
}
