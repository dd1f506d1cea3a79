import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct SiteMembershipTests {
    @Test func `a name joins subnets, and the source's site has no uplink`() {
        let bench = SiteBench()
        for office: UInt32 in 1...3 { bench.join(office: office) { $0.site = "london" } }
        let neighbours = (0..<2).map { _ in bench.join(office: 0) }
        #expect(bench.coordinator.sites.map(\.id.description) == ["10.0.0.0/24", "london"])
        #expect(bench.copies == [0, 100] && neighbours.map(bench.parent) == [0, 0])
    }

    @Test func `a member whose uplink was too slow still feeds a neighbour that comes later`() {
        let bench = SiteBench()
        bench.fill(1)
        bench.coordinator.tree.members[1].health.limitUplink(to: 0, penalty: .seconds(60), now: bench.now)
        ChildLimits.update(1, in: &bench.coordinator.tree)
        let neighbour = bench.join(office: 1, slots: 0)
        #expect(bench.parent(neighbour) == 1 && bench.copies == [100])
    }

    @Test func `an unreachable site is noticed although several stripes ask for a parent in turn`() {
        let bench = SiteBench(stripes: 2)
        bench.fill(2)
        bench.report([1])
        for turn in 0..<16 {
            bench.coordinator.tree.members[2].moves.movedAt = bench.now - .milliseconds(160)
            bench.send(.starving(StarvingMessage(stripes: StripeSet(turn % 2), parent: .none)), from: 2)
            bench.pass(160)
        }
        #expect(bench.parent(2) == 0)
    }

    @Test func `a member that cannot reach its site gets a parent outside, and is tried again`() {
        let bench = SiteBench()
        bench.fill(2)
        bench.report([1])
        bench.send(.starving(StarvingMessage(stripes: StripeSet(0), parent: .none)), from: 2)
        bench.pass(1500)
        #expect(bench.parent(2) == 0 && bench.copies == [200])
        bench.report(1...2)
        #expect(bench.copies == [100])
    }

    @Test(arguments: ["", "campus"])
    func `members that are far apart are single viewers, unless their site is named`(name: String) {
        let bench = SiteBench()
        for _ in 0..<8 { bench.join(office: 1) { $0.site = name } }
        bench.report(1...8, times: 4) { $1.stripeReports[0].roundTripMicroseconds = 60_000 }
        #expect(bench.coordinator.tree.sites.sharingCount == (name.isEmpty ? 0 : 8))
    }

    @Test(arguments: [false, true])
    func `a restarted viewer shares no site with its former process`(hasClosed: Bool) {
        let bench = SiteBench()
        bench.fill(1)
        var address = bench.coordinator.tree.members[1].endpoint.address
        if hasClosed {
            bench.coordinator.disconnected(1, now: bench.now)
            address.port += 1
        }
        bench.dead = [1]
        bench.join(office: 1) { $0.addresses = [address] }
        #expect(bench.coordinator.tree.sites.sharingCount == 0)
    }
}
