import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct SiteCongestionTests {
    private func congest(_ report: inout ReportMessage) {
        report.stripeReports[0].receivedPerMille = 600
        report.congestion.isCongested = true
    }

    @Test func `loss that stays below another entry is the uplink's, and nobody is blamed`() {
        let bench = SiteBench()
        bench.fill(8)
        bench.report(1...8, times: 3)
        for _ in 0..<20 {
            bench.report(1...8) { congest(&$1) }
            #expect(bench.copies == [100])
        }
        #expect(bench.coordinator.sites[0].isCongested)
        #expect(bench.coordinator.tally.exchangeCount == 1 && bench.coordinator.tally.suspensionCount == 0)
        #expect((1...8).allSatisfy { bench.coordinator.tree.members[$0].slots.limit == 3 })
        bench.report(1...8, times: 3)
        #expect(!bench.coordinator.sites[0].isCongested)
    }

    @Test func `an entry whose own link is slow becomes a leaf in its site`() {
        let bench = SiteBench()
        bench.fill(8)
        bench.report(1...8, times: 6) {
            if bench.coordinator.tree.forest.isAtOrAbove(1, of: $0, 0) { congest(&$1) }
        }
        #expect(!(2...8).map(bench.parent).contains(1) && !bench.backups(1).contains(0))
        #expect(bench.copies == [100] && !bench.coordinator.sites[0].isCongested)
    }

    @Test func `a site is shown as congested as soon as none of its members is well`() {
        let bench = SiteBench()
        bench.fill(3)
        bench.report(1...3, times: 2)
        bench.report([3]) { congest(&$1) }
        #expect(!bench.coordinator.sites[0].isCongested)
        bench.report(1...3) { congest(&$1) }
        #expect(bench.coordinator.sites[0].isCongested)
    }

    @Test func `two children behind one full uplink do not cost the source its slots`() {
        let bench = SiteBench()
        for _ in 0..<2 { bench.join(office: 1, slots: 0) }
        bench.report(1...2, times: 3)
        bench.report(1...2, times: 3) { congest(&$1) }
        #expect(bench.coordinator.tree.members[0].slots.limit == 4)
    }

    @Test func `an entry replaces a slow single viewer that holds the source's only slot`() {
        let bench = SiteBench(sourceSlots: 1)
        bench.join(office: 2)
        bench.fill(3)
        bench.report(1...4, times: 3)
        bench.report(1...4, times: 3) { member, report in
            guard bench.parent(1) == 0 else { return }
            if member == 1 { report.congestion.isUplinkFull = true } else { congest(&report) }
        }
        #expect(bench.parent(2) == 0 && bench.coordinator.tally.successionCount == 1)
    }

    /// The children's circuit breakers would trip before their excuse ends, and they would return without slots.
    @Test(arguments: [(share: 500, slots: 0), (share: 850, slots: 1)])
    func `an uplink is limited again at once only if its remaining child still loses much`(
        share: Int, slots: Int
    ) {
        let bench = SiteBench(sourceSlots: 1)
        for _ in 1...3 { bench.join(office: 0) }
        bench.report(1...3, times: 3)
        func overload(share: Int) {
            bench.report(1...3) { member, report in
                if member == 1 { return report.congestion.isUplinkFull = true }
                congest(&report)
                report.stripeReports[0].receivedPerMille = .init(share)
            }
        }
        overload(share: 700)
        #expect(bench.coordinator.tree.members[1].slots.limit == 1)
        for _ in 0..<2 { overload(share: share) }
        #expect(bench.coordinator.tree.members[1].slots.limit == slots)
        #expect((bench.parent(1) == 0) == (slots == 1))
    }
}
