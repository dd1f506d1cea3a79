internal import FreshetCoordinator
internal import FreshetCore
internal import FreshetNet
internal import FreshetWire
internal import Synchronization

/// One connection's part in an ``Audience`` and in its site. A client counts as a page once it has said whether it shares.
final class AudienceMember {
    /// What the page has been told.
    private struct Terms: Equatable {
        var gateway: String?
        var key: [UInt8]?
        var stun: String
        var tokens: SiteTokens?
    }

    private static let paddingByteLimit = 1 << 20

    /// Raised when its site has something for it.
    let signal = StreamSignal(.immediate)
    /// Bytes that have been sent and not counted yet.
    var sentByteCount = 0
    /// What the page has last asked of its feed.
    var feedRequest = FeedRequest.start {
        didSet { withNode { $0.note(feedRequest, of: $1) } }
    }
    private let audience: Audience
    private let address: SocketAddress
    private var id: Int?
    private var location: SharedSite.Page?
    private var settings: PeerSettings?
    private var site = SiteTable.Site(name: "")
    private var terms: Terms?
    private var keyRenewalCount = 0
    private var share: PeerRequest.Share?
    private var paddingByteCount = 0
    private var outbox: ArraySlice<WebSocketMessage> = []
    /// The bytes of all chunks and padding so far, which the page acknowledges.
    private(set) var mediaByteCount = 0
    /// For all but acknowledgements and the signals that are passed on. The gateway and other pages cause those.
    private var requests = RateLimit(interval: .milliseconds(100), burst: 100)

    /// The client at `address`.
    init(of audience: Audience, at address: SocketAddress) {
        self.audience = audience
        self.address = address
    }

    deinit {
        guard let id else { return }
        audience.count(sentByteCount, of: .source, sentTo: id)
        audience.remove(id)
        leaveSite(at: MonotonicClock.now)
    }

    /// The renditions that pages of its site share.
    var sharedRenditions: [Rendition] { withNode { $0.sharedRenditions(for: $1) } ?? [] }

    /// Handles `request`. Returns false when the page sends too many.
    func handle(_ request: PeerRequest, at now: Instant) -> Bool {
        defer { _ = location?.site.advance(to: now) }
        switch request {
        case .signal, .received:
            return withNode(at: now) { $0.handle(request, from: $1, at: $2) } == true
                || requests.take(at: now)
        default: guard requests.take(at: now) else { return false }
        }
        if case .share(let next) = request { share = next }
        guard let id, let location else { return true }
        if case .report(let report) = request { audience.add(report, of: id) }
        if case .failed(.forged, let link) = request,
            let parent = location.site.withNode({ $0.parent(on: link, of: location.id) })
        {
            audience.noteForgery(by: SharedSite.Page(site: location.site, id: parent), reportedBy: id)
        }
        withNode(at: now) { $0.handle(request, from: $1, at: $2) }
        return true
    }

    /// Follows the operator's `next` settings, and the page's `selection` among `offers`. Returns the rendition to send.
    func update(_ next: PeerSettings, _ selection: PageSelection, offers: [RenditionOffer], at now: Instant)
        -> Rendition
    {
        let renewalCount = audience.signer.renewalCount
        if exchange(&keyRenewalCount, with: renewalCount) != renewalCount || next != settings {
            adopt(next, at: now)
        }
        if location == nil { joinSite(of: next.registry, at: now) }
        let byteCount = exchange(&sentByteCount, with: 0)
        guard let id, let location else {
            return offers.contains { $0.rendition == selection.wanted } ? selection.wanted : .source
        }
        let (rendition, uplink) = location.site.withNode(at: now) { node, now in
            node.setLimit(bitsPerSecond: site.uplink)
            return (node.select(selection, offers: offers, for: location.id, at: now), node.uplinkState)
        }
        audience.count(byteCount, of: rendition, sentTo: id)
        let isWaiting = uplink == .full && withNode { $0.position(of: $1).state } == .waiting
        audience.noteUplink(uplink, of: site, isWaiting: isWaiting, at: now)
        return rendition
    }

    /// Loss and distance limit the page's connection.
    func noteLossLimit(_ finding: LossLimitDetector.Finding, at now: Instant) {
        audience.noteLossLimit(finding, of: address, in: site, at: now)
    }

    /// Which chunks the page may be sent; `nil` for none.
    var grant: FeedGrant? {
        guard let location else { return .unlimited }
        return location.site.grant(of: location.id, waits: feedRequest != .parked)
    }

    /// Whether the page may have the replay that has this `demand`.
    func grant(for demand: ReplayDemand, at now: Instant) -> ReplayGrant {
        guard let location else { return .granted(byteLimit: .max) }
        withNode(at: now) { $0.noteReplay(demand, of: $1, at: $2) }
        _ = location.site.advance(to: now)
        return location.site.replayGrant(of: location.id)
    }

    /// The page needs no replay any more.
    func endReplay(at now: Instant) { withNode(at: now) { $0.noteReplay(nil, of: $1, at: $2) } }

    /// The page is sent a chunk or padding of `byteCount` bytes, which the gateway has had since `dueAt`.
    func noteMedia(_ byteCount: Int, dueAt: Instant, at now: Instant) {
        mediaByteCount += byteCount
        withNode(at: now) { $0.noteSent(byteCount, total: mediaByteCount, dueAt: dueAt, to: $1, at: $2) }
    }

    /// The bytes of padding that a probe of the site's uplink needs now.
    func takePadding() -> Int? { paddingByteCount > 0 ? exchange(&paddingByteCount, with: 0) : nil }

    /// True when the page may have padding for a probe of its own now.
    func mayProbe(at now: Instant) -> Bool {
        guard let id, let (uplink, state) = withNode({ ($0.uplinkState, $0.position(of: $1).state) }) else {
            return true
        }
        return uplink != .full && (state != .peer || audience.mayProbe(id, at: now))
    }

    /// The next message for the page.
    func nextMessage(at now: Instant) -> WebSocketMessage? {
        if outbox.isEmpty, let location, !audience.isClosing.load(ordering: .relaxed) {
            collect(from: location, at: now)
        }
        return outbox.popFirst()
    }

    @discardableResult
    private func withNode<Result: Sendable>(_ body: (SiteNode, SiteNode.PageID) -> Result) -> Result? {
        location.map { location in location.site.withNode { body($0, location.id) } }
    }

    @discardableResult
    private func withNode<Result: Sendable>(
        at now: Instant, _ body: (SiteNode, SiteNode.PageID, Instant) -> Result
    ) -> Result? {
        location.map { location in location.site.withNode(at: now) { body($0, location.id, $1) } }
    }

    private func collect(from location: SharedSite.Page, at now: Instant) {
        guard let news = location.site.advance(to: now, collecting: location.id) else { return }
        outbox = (Array(outbox) + news.messages.map(BrowserMessage.peer))[...]
        paddingByteCount = min(paddingByteCount + news.paddingByteCount, Self.paddingByteLimit)
    }

    private func joinSite(of registry: SiteRegistry, at now: Instant) {
        guard let share, let terms else { return }
        let shared = registry.retain(site.id)
        let number = shared.withNode(at: now) { node, now in
            // Only a new connection brings links.
            node.add(
                id == nil ? share : share.withoutLinks, channel: audience.channel,
                address: address.peerAddress,
                mayShare: terms.key != nil, at: now)
        }
        let location = SharedSite.Page(site: shared, id: number)
        self.location = location
        shared.setSignal(signal, for: number)
        id = audience.add(id, at: address, location: location, site: site)
        withNode { $0.note(feedRequest, of: $1) }
    }

    private func leaveSite(at now: Instant) {
        withNode(at: now) { $0.remove($1, at: $2) }
        guard let location = location.take() else { return }
        collect(from: location, at: now)
        paddingByteCount = 0
        location.site.setSignal(nil, for: location.id)
        settings?.registry.release(site.id)
    }

    private func adopt(_ next: PeerSettings, at now: Instant) {
        let nextSite = next.sites.site(of: address)
        defer {
            settings = next
            site = nextSite
        }
        if !next.isOn { audience.signer.stop() }
        guard next.isOn || !nextSite.subnets.isEmpty || terms != nil else { return }
        var key: [UInt8]?
        do { key = next.isOn && nextSite.allowsPeers ? try audience.signer.start() : nil } catch {
            audience.board.notices.post("pages cannot forward: \(error.message)", mayRepeat: true)
        }
        let new = Terms(
            gateway: nextSite.gateway, key: key, stun: next.stun,
            tokens: nextSite.gateway == nil ? nil : next.siteTokens)
        if new == terms, nextSite.id == site.id { return }
        terms = new
        outbox.append(
            BrowserMessage.site(gateway: new.gateway, tokens: new.tokens, key: key, stun: new.stun))
        // The page loses its links, and gets new ones.
        leaveSite(at: now)
    }
}
