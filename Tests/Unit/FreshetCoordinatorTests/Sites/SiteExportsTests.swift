import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct SiteExportsTests {
    @Test func `a site feeds others last, and all its members have one budget`() {
        let bench = SiteBench(sourceSlots: 2)
        bench.fill(6)
        let parents = (2...6).map { bench.parent(bench.join(office: $0, slots: 0)) }
        #expect(parents.map { $0?.signum() } == [0, 1, 1, 1, nil])
    }

    @Test func `an entry takes the source's slot from a single viewer`() {
        let bench = SiteBench(sourceSlots: 2)
        bench.fill(2)
        bench.join(office: 2, slots: 0)
        for _ in 0..<2 { bench.join(office: 3) }
        bench.report(1...5, times: 2)
        #expect(bench.parent(4) == 0 && bench.parent(3) != nil)
    }

    @Test func `the entry's measurement limits the whole site`() {
        let bench = SiteBench(sourceSlots: 1)
        for _ in 0..<4 { bench.join(office: 1) { $0.childLimit = 0 } }
        bench.report([1]) { $1.uplinkKilobits = 1500 }
        let parents = (2...3).map { bench.parent(bench.join(office: $0, slots: 0)) }
        #expect(parents.map { $0?.signum() } == [1, nil])
    }
}
