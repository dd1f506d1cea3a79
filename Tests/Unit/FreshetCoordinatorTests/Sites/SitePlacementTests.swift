import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct SitePlacementTests {
    @Test(arguments: [1, 3]) func `each site has one copy from the first join on`(stripes: Int) {
        let bench = SiteBench(stripes: stripes)
        for index: UInt32 in 0..<240 {
            bench.join(office: 1 + index % 3)
            #expect(bench.copies.allSatisfy { $0 == 100 })
        }
        #expect(bench.coordinator.sites.map(\.memberCount) == [80, 80, 80])
    }

    @Test func `a member that forwards replaces entries that do not`() {
        let bench = SiteBench()
        for _ in 0..<2 { bench.join(office: 1, slots: 0) }
        #expect(bench.copies == [200])
        bench.join(office: 1)
        bench.pass(300)
        #expect([1, 2, 3].map(bench.parent) == [3, 3, 0])
    }

    @Test func `a thin measured uplink does not limit the slots within a site`() {
        let bench = SiteBench()
        bench.join(office: 1) { $0.childLimit = 0 }
        bench.report([1]) { $1.uplinkKilobits = 1200 }
        #expect(bench.coordinator.tree.members[1].slots.limit == 0)
        #expect(bench.parent(bench.join(office: 1)) == 1)
    }

    @Test func `when all members starve, at most two try outside`() {
        let bench = SiteBench(sourceSlots: 20)
        bench.fill(10)
        for _ in 0..<20 {
            for member in 1...10 {
                bench.send(
                    .starving(
                        StarvingMessage(stripes: StripeSet(0), parent: bench.id(bench.parent(member) ?? 0))),
                    from: member)
                bench.pass(50)
                #expect(bench.copies[0] <= 200)
            }
        }
    }
}
