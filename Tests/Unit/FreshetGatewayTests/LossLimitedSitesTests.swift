import FreshetCoordinator
import FreshetCore
import Testing

@testable import FreshetGateway

@Suite struct LossLimitedSitesTests {
    private let site = SiteTable.Site(name: "oslo").id
    private let start = Instant.zero + .seconds(1000)

    @Test func `a limit that lasts is reported once, and is forgotten after its end`() {
        var sites = LossLimitedSites()
        let reported = (0..<100).filter { sites.noteLimit(in: site, at: start + .seconds(Int64($0))) }
        #expect(reported == [8])
        #expect(sites.contains(site, at: start + .seconds(100)))
        #expect(!sites.contains(site, at: start + .seconds(130)))
    }

    @Test func `a site whose pages wait is full, whatever its connections show`() {
        var sites = LossLimitedSites()
        _ = sites.noteLimit(in: site, at: start)
        sites.noteWaiting(in: site, at: start + .seconds(5))
        let isReported = sites.noteLimit(in: site, at: start + .seconds(10))
        #expect(!isReported && !sites.contains(site, at: start + .seconds(10)))
    }
}
