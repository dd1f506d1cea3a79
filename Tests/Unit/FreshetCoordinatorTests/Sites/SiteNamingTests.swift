import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct SiteNamingTests {
    @Test(arguments: [["london", "", ""], ["", "", "london"]])
    func `members without a name are in the site that their neighbour names`(names: [String]) {
        let bench = SiteBench()
        for name in names { bench.join(office: 1) { $0.site = name } }
        #expect(bench.coordinator.sites.map(\.id) == [.named("london")] && bench.copies == [100])
    }

    @Test func `a name on the source's LAN does not apply to the others there`() {
        let bench = SiteBench()
        for name in ["london", ""] { bench.join(office: 0) { $0.site = name } }
        #expect(bench.coordinator.sites.map(\.memberCount) == [1, 1])
    }

    @Test func `a service's new sites apply to the members that are there, unless they have named their own`()
    {
        let bench = SiteBench()
        for office: UInt32 in [1, 1, 2, 2] { bench.join(office: office) }
        bench.join(office: 3) { $0.site = "paris" }
        let origin = bench.coordinator.tree.members[0].endpoint.address
        for name in ["london", "uk"] {
            SiteNaming.rename(by: { .named($0 == origin ? "studio" : name) }, in: &bench.coordinator.tree)
            bench.pass(500)
            #expect(
                Set(bench.coordinator.sites.map(\.id.description)) == [name, "paris"]
                    && bench.copies == [100, 100])
        }
    }
}
