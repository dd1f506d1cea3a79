package import FreshetCoordinator
package import FreshetWire

/// The pages of a channel at one moment, by site.
package struct AudienceReport: Sendable {
    /// What a site has counted since the channel was added.
    package struct Totals: Sendable {
        /// Bytes that this gateway has sent, and that pages have had from peers and from the site's own gateway.
        package var gatewayBytes = 0, peerBytes = 0, localBytes = 0
        /// Stalls of playback, and pages that were reported for a forged chunk.
        package var stalls = 0, forgeries = 0
        /// For how long pages have stood still while the stream ran.
        package var stalledMilliseconds = 0

        /// Pages can claim any number, so the sums have a ceiling.
        mutating func add(_ report: PeerRequest.Report) {
            peerBytes = min(peerBytes + report.peerByteCount, .max / 2)
            localBytes = min(localBytes + report.localByteCount, .max / 2)
            stalls += report.stallCount
            stalledMilliseconds += report.stalledMilliseconds
        }
    }

    /// One site.
    package struct Site: Sendable {
        /// Its name.
        package let name: String
        /// Its counters.
        package let totals: Totals
        /// Its pages in each state.
        package var counts: [PageState: Int] = [:]
        /// Those of them that do not use its own gateway, though it has one.
        package var fallbackCount = 0
        /// Those of them whose browsers have not allowed access to the local network.
        var deniedCount = 0
        /// True while its uplink is full.
        package var isUplinkFull = false
        var delays: (sum: Int, count: Int) = (0, 0)

        /// The mean delay from the gateway to its screens; `nil` when none shows anything.
        package var delayMilliseconds: Int? { delays.count == 0 ? nil : delays.sum / delays.count }
    }

    struct Page {
        let id: Int
        let site: String
        /// Its site has a gateway of its own, and it takes the stream from this one.
        let missesGateway: Bool
        let lacksPermission: Bool
        let address: String
        let state: PageState
        let parent: Int?
        let depth: Int
        var rendition = Rendition.source
        let delayMilliseconds: Int?
    }

    /// The most pages in the JSON.
    private static let pageLimit = 200

    /// The sites, by name.
    package let sites: [Site]
    private let pages: [Page]

    init(_ pages: [Page], totals: [String: Totals], fullSites: [String]) {
        var sites = Dictionary(uniqueKeysWithValues: totals.map { ($0, Site(name: $0, totals: $1)) })
        for name in fullSites { sites[name]?.isUplinkFull = true }
        for page in pages {
            sites[page.site]?.counts[page.state, default: 0] += 1
            if page.missesGateway { sites[page.site]?.fallbackCount += 1 }
            if page.missesGateway, page.lacksPermission { sites[page.site]?.deniedCount += 1 }
            guard let delay = page.delayMilliseconds else { continue }
            sites[page.site]?.delays.sum += delay
            sites[page.site]?.delays.count += 1
        }
        self.sites = sites.values.sorted { $0.name < $1.name }
        self.pages = pages
    }

    /// Writes `sites`, and as `pages` those nearest to the gateway, with their addresses if it `showsAddresses`.
    package func write(into writer: inout JSONWriter, showsAddresses: Bool) {
        writer.array("sites") { writer in
            for site in sites { writer.object { AudienceReport.write(site, into: &$0) } }
        }
        let nearest = pages.sorted { ($0.depth, $0.id) < ($1.depth, $1.id) }.prefix(AudienceReport.pageLimit)
        writer.array("pages") { writer in
            for page in nearest {
                writer.object { writer in
                    writer.member("id", page.id)
                    writer.member("site", page.site)
                    writer.member("state", page.state.rawValue)
                    if showsAddresses { writer.member("address", page.address) }
                    if let parent = page.parent { writer.member("parent", parent) }
                    if page.rendition != .source { writer.member("rendition", page.rendition.description) }
                    if let delay = page.delayMilliseconds { writer.member("delayMilliseconds", delay) }
                }
            }
        }
    }

    private static func write(_ site: Site, into writer: inout JSONWriter) {
        writer.member("name", site.name)
        writer.member("viewers", site.counts.values.reduce(0, +))
        writer.object("states") { writer in
            for state in PageState.allCases { writer.member(named: state.rawValue, site.counts[state] ?? 0) }
        }
        writer.member("fallbacks", site.fallbackCount)
        writer.member("gatewayBytes", site.totals.gatewayBytes)
        writer.member("peerBytes", site.totals.peerBytes)
        writer.member("localBytes", site.totals.localBytes)
        writer.member("stalls", site.totals.stalls)
        writer.member("stalledMilliseconds", site.totals.stalledMilliseconds)
        writer.member("uplinkFull", site.isUplinkFull)
        if site.deniedCount > 0 { writer.member("localNetworkDenied", site.deniedCount) }
        writer.member("forgeries", site.totals.forgeries)
        if let delay = site.delayMilliseconds { writer.member("delayMilliseconds", delay) }
    }
}
