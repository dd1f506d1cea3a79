import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct SiteRenditionsTests {
    @Test(arguments: [false, true], [false, true])
    func `the link to a single viewer is paced once it or a neighbour has stepped down`(
        isSwitching: Bool, hasScaledNeighbour: Bool
    ) {
        let addresses = [PeerAddress(v4: 0xC633_6401, port: 5004)]
        let scaled = SiteBench()
        if hasScaledNeighbour { scaled.join(office: 1) { $0.addresses = addresses } }
        let bench = SiteBench()
        bench.coordinator.tree.sites.withScaledCopy = Set(SiteRenditions.sites(of: scaled.coordinator.tree))
        let viewer = bench.join(office: 1) {
            $0.addresses = addresses
            $0.isSwitching = isSwitching
        }
        let isPaced = bench.sent.contains {
            guard case .forward(let link) = $0.message else { return false }
            return link.child == bench.id(viewer) && link.isPaced
        }
        #expect(isPaced == (isSwitching || hasScaledNeighbour))
    }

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
        higher.coordinator.tree.members[1].starvation.note(0, now: higher.now)
        #expect(offered().map(\.kilobits) == [0, 0], "a full uplink may be why the new entry starves")
    }
}
