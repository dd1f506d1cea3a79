internal import FreshetCoordinator
internal import FreshetCore
internal import FreshetNet
internal import FreshetWire
internal import Synchronization

/// The pages of one channel, and its counters for each site.
package final class Audience: Sendable {
    /// Further unnamed sites are counted as one.
    private static let siteLimit = 1000
    /// A site no longer counts as full when none of its pages has confirmed that for so long.
    private static let fullLifetime = Nanoseconds.seconds(5)
    private static let lastChannel = Atomic(0)

    private struct Page {
        let address: SocketAddress
        let location: SharedSite.Page
        /// The name under which it is counted.
        let site: String
        let hasLocalGateway: Bool
        var rendition = Rendition.source
        var report: PeerRequest.Report?
    }

    private struct State {
        var pages: [Int: Page] = [:]
        var totals: [String: AudienceReport.Totals] = [:]
        /// For each site, the page with a parent that has last probed its uplink.
        var probes: [String: (page: Int, start: Instant)] = [:]
        var fullSites: [SiteID: (name: String, expiry: Instant)] = [:]
        var lossLimitedSites = LossLimitedSites()
        var lastID = 0
    }

    /// Tells its pages from those of other channels in a site.
    let channel = Audience.lastChannel.add(1, ordering: .relaxed).newValue
    let signer = ChunkSigner()
    let board: StreamBoard
    /// Its connections are being closed. Pages keep their links then, so nobody is told of those that leave.
    let isClosing = Atomic(false)
    private let state = Mutex(State())

    /// The pages that watch the stream of `board`.
    init(_ board: StreamBoard) { self.board = board }

    /// Its sites and pages now.
    package var report: AudienceReport {
        let (pages, totals) = state.withLock { ($0.pages, $0.totals) }
        let ids = Dictionary(uniqueKeysWithValues: pages.map { ($1.location, $0) })
        // Each site is read at one moment, because the loops go on changing its tree.
        let positions = Dictionary(grouping: pages, by: { ObjectIdentifier($0.value.location.site) }).values
            .flatMap { members in
                members[0].value.location.site.withNode { node in
                    members.map { ($0, $1, node.position(of: $1.location.id)) }
                }
            }
        let reported = positions.map { id, page, position in
            let site = page.location.site
            return AudienceReport.Page(
                id: id, site: page.site, missesGateway: page.hasLocalGateway && position.state != .local,
                lacksPermission: page.report?.lacksPermission == true, address: page.address.host,
                state: position.state,
                parent: position.parent.flatMap { ids[SharedSite.Page(site: site, id: $0)] },
                depth: position.depth, rendition: page.rendition,
                delayMilliseconds: page.report?.delayMilliseconds)
        }
        return AudienceReport(reported, totals: totals, fullSites: fullSites)
    }

    /// The names of its sites whose uplinks are full, in order.
    package var fullSites: [String] {
        let now = MonotonicClock.now
        return state.withLock { state in
            state.fullSites = state.fullSites.filter { now < $1.expiry }
            return Set(state.fullSites.values.map(\.name)).sorted()
        }
    }

    /// True while the uplink of `site` is full.
    package func isFull(_ site: SiteTable.Site) -> Bool {
        state.withLock { MonotonicClock.now < $0.fullSites[site.id]?.expiry ?? .zero }
    }

    /// Adds the page at `address` and `location`, and returns its number. It keeps a `former` one.
    func add(_ former: Int?, at address: SocketAddress, location: SharedSite.Page, site: SiteTable.Site)
        -> Int
    {
        state.withLock { state in
            let isCounted = state.totals.count < Audience.siteLimit || state.totals[site.name] != nil
            let name = isCounted || !site.subnets.isEmpty ? site.name : SiteID.otherLabel
            if state.totals[name] == nil { state.totals[name] = AudienceReport.Totals() }
            if former == nil { state.lastID += 1 }
            let id = former ?? state.lastID
            state.pages[id] = Page(
                address: address, location: location, site: name, hasLocalGateway: site.gateway != nil)
            return id
        }
    }

    /// Page `id` has disconnected.
    func remove(_ id: Int) { state.withLock { $0.pages[id] = nil } }

    /// Whether page `id`, which has a parent, may probe. Such pages share an uplink, so one may every half minute.
    func mayProbe(_ id: Int, at now: Instant) -> Bool {
        state.withLock { state in
            guard let site = state.pages[id]?.site else { return true }
            if let last = state.probes[site], now - last.start < .seconds(30) {
                return last.page == id && now - last.start < .seconds(5)
            }
            state.probes[site] = (id, now)
            return true
        }
    }

    /// Counts what the gateway has sent page `id` since the last call.
    func count(_ byteCount: Int, of rendition: Rendition, sentTo id: Int) {
        state.withLock { state in
            state.pages[id]?.rendition = rendition
            if let site = state.pages[id]?.site { state.totals[site]?.gatewayBytes += byteCount }
        }
    }

    /// Loss and distance limit the connection to `address`. This is logged once while it lasts in `site`.
    func noteLossLimit(
        _ finding: LossLimitDetector.Finding, of address: SocketAddress, in site: SiteTable.Site,
        at now: Instant
    ) {
        guard state.withLock({ $0.lossLimitedSites.noteLimit(in: site.id, at: now) }) else { return }
        let loss = finding.lossPerTenThousand
        board.notices.post(
            "loss (\(loss / 100).\(loss / 10 % 10)\(loss % 10) %) and distance (a round trip of "
                + "\(finding.roundTrip.count / 1_000_000) ms) limit the connection to \(address.host) in site \(site.id); "
                + "load the module tcp_bbr, and add bbr to net.ipv4.tcp_allowed_congestion_control")
    }

    /// Notes the `uplink` state of `site` and whether the calling page `isWaiting`. Logs a change.
    func noteUplink(_ uplink: UplinkState, of site: SiteTable.Site, isWaiting: Bool, at now: Instant) {
        let isFull = state.withLock { state in
            if isWaiting { state.lossLimitedSites.noteWaiting(in: site.id, at: now) }
            return uplink == .full && !state.lossLimitedSites.contains(site.id, at: now)
        }
        let wasFull = state.withLock {
            exchange(&$0.fullSites[site.id], with: isFull ? (site.name, now + Audience.fullLifetime) : nil)
                != nil
        }
        guard isFull != wasFull else { return }
        let setting = site.uplink.map { " (uplink is set to \($0 / 1000)k)" } ?? ""
        let news = isFull ? "is full\(setting); its pages may stall, step down or wait" : "is no longer full"
        board.notices.post("the uplink of site \(site.id) \(news)", mayRepeat: true)
    }

    /// Page `id` has had a forged chunk from the page at `parent`.
    func noteForgery(by parent: SharedSite.Page, reportedBy id: Int) {
        state.withLock { state in
            guard let child = state.pages[id],
                let accused = state.pages.values.first(where: { $0.location == parent })
            else { return }
            state.totals[child.site]?.forgeries += 1
            board.notices.post(
                "the page at \(child.address.host) reports an altered or replayed chunk "
                    + "from the page at \(accused.address.host)", mayRepeat: true)
        }
    }

    /// Counts the `report` of page `id`.
    func add(_ report: PeerRequest.Report, of id: Int) {
        state.withLock { state in
            guard let page = state.pages[id] else { return }
            state.pages[id]?.report = report
            state.totals[page.site]?.add(report)
            guard page.hasLocalGateway, report.lacksPermission, page.report?.lacksPermission != true else {
                return
            }
            board.notices.post(
                "a page in site \(page.site) cannot reach that site's gateway, and lacks the browser's permission "
                    + "for local network access; see the policy LocalNetworkAccessAllowedForUrls")
        }
    }

}
