import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct SiteRenditionsTests {
    @Test func `only the entry probes, until the higher rendition is in the site`() throws {
        let scaled = SiteBench()
        let higher = SiteBench()
        scaled.fill(2)
        scaled.coordinator.tree.members[1].hasResumed = true
        let own = try #require(Rendition(height: 360))
        func offered() -> [RenditionOffer] {
            SiteRenditions.update(&scaled.coordinator.tree, below: higher.coordinator.tree)
            return [1, 2].map { member in
                var offers = [RenditionOffer(.source, kilobits: 1000), RenditionOffer(own, kilobits: 200)]
                scaled.coordinator.tree.members[member].renditions.adjust(&offers, above: own)
                return offers[0]
            }
        }
        #expect(offered().map(\.kilobits) == [1000, 0])
        higher.fill(1)
        #expect(offered().map(\.kilobits) == [0, 0], "a probe would disturb the new entry")
        higher.report([1], times: 2)
        #expect(offered().allSatisfy { $0.kilobits == 1000 && $0.isInSite })
    }
}
