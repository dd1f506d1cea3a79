internal import FreshetCore
internal import FreshetNet
internal import FreshetCoordinator
internal import FreshetWire
internal import Synchronization

/// The pages of one channel: it runs their ``BrowserDirector``, passes their messages on, and counts for each site.
package final class Audience: Sendable {
    /// Further unnamed sites are counted as one.
    private static let siteLimit = 1000
    /// A page with so many messages waiting gets no signals. Its links then time out, and it gets no new ones.
    private static let outboxLimit = 256
    /// A wake resumes every WebSocket of the server. While the stream runs, each chunk does so anyway.
    private static let wakeInterval = Nanoseconds.milliseconds(25)

    /// What a page takes part in.
    enum Role: Equatable {
        /// It meets the other pages of `group`.
        case peer(group: String, forwards: Bool)
        /// It meets nobody.
        case alone(AudienceReport.State)
    }

    private struct Page {
        let address: SocketAddress
        var site = ""
        var missesGateway = false
        var role = Role.alone(.paused)
        var rendition = Rendition.source
        var delayMilliseconds: Int?
        var outbox: [WebSocketMessage] = []
    }

    private struct State {
        var director = BrowserDirector()
        var pages: [Int: Page] = [:]
        var totals: [String: AudienceReport.Totals] = [:]
        /// For each site, the page with a parent that has last probed its uplink.
        var probes: [String: (page: Int, start: Instant)] = [:]
        var lastID = 0
        var hasNews = false
        var wakeDeadline = Instant.zero
    }

    let signer = ChunkSigner()
    let board: StreamBoard
    private let state = Mutex(State())

    /// The pages that watch the stream of `board`.
    init(_ board: StreamBoard) { self.board = board }

    /// Its sites and pages now.
    package var report: AudienceReport {
        state.withLock { state in
            let pages = state.pages.map { id, page in
                var (shown, parent, depth): (AudienceReport.State, Int?, Int) = (.gateway, nil, 0)
                switch (page.role, state.director.position(of: id)) {
                case (.alone(let reason), _): shown = reason
                case (_, .child(let other, let level)): (shown, parent, depth) = (.peer, other, level)
                case (_, .connecting): shown = .connecting
                case (_, .unreachable): shown = .unreachable
                case (_, .gateway), (_, nil): break
                }
                return AudienceReport.Page(
                    id: id, site: page.site, missesGateway: page.missesGateway, address: page.address.host,
                    state: shown, parent: parent,
                    depth: depth, rendition: page.rendition, delayMilliseconds: page.delayMilliseconds)
            }
            return AudienceReport(pages, totals: state.totals)
        }
    }

    /// Adds a page at `address`, and returns its number.
    func add(at address: SocketAddress) -> Int {
        state.withLock { state in
            state.lastID += 1
            state.pages[state.lastID] = Page(address: address)
            return state.lastID
        }
    }

    /// Page `id` is in `site`, and has `role` from now on.
    func assign(_ id: Int, site: SiteTable.Site, role: Role, rendition: Rendition = .source, at now: Instant)
    {
        change(at: now) { state in
            let isCounted = state.totals.count < Audience.siteLimit || state.totals[site.name] != nil
            let name = isCounted || !site.subnets.isEmpty ? site.name : SiteID.otherLabel
            if state.totals[name] == nil { state.totals[name] = AudienceReport.Totals() }
            state.pages[id]?.site = name
            state.pages[id]?.role = role
            state.pages[id]?.rendition = rendition
            state.pages[id]?.missesGateway = site.gateway != nil && role != .alone(.local)
            if case .peer(let group, let forwards) = role {
                state.director.join(id, group: group, forwards: forwards, at: now)
            } else {
                state.director.leave(id, at: now)
            }
        }
    }

    /// True when the director has pages in `group`.
    func hasPages(in group: String) -> Bool { state.withLock { $0.director.hasPages(in: group) } }

    /// Whether page `id` may probe. Pages with parents share their site's uplink, so one of them may every half minute.
    func mayProbe(_ id: Int, at now: Instant) -> Bool {
        state.withLock { state in
            guard case .child? = state.director.position(of: id), let site = state.pages[id]?.site else {
                return true
            }
            if let last = state.probes[site], now - last.start < .seconds(30) {
                return last.page == id && now - last.start < .seconds(5)
            }
            state.probes[site] = (id, now)
            return true
        }
    }

    /// Page `id` has disconnected.
    func remove(_ id: Int, at now: Instant) {
        change(at: now) { state in
            state.director.remove(id, at: now)
            state.pages[id] = nil
        }
    }

    /// Counts what the gateway has sent page `id` since the last call, and does what is due.
    func advance(_ id: Int, sentByteCount: Int, to now: Instant) {
        change(at: now) { state in
            if let site = state.pages[id]?.site { state.totals[site]?.gatewayBytes += sentByteCount }
            state.director.advance(to: now)
        }
    }

    /// Passes `signal` of page `id` to the other end of `link`. Returns false when the page may not send it.
    func pass(_ signal: PeerSignal, on link: Int, from id: Int, at now: Instant) -> Bool {
        var isAllowed = false
        change(at: now) { state in
            let kind: BrowserDirector.Signal =
                if case .candidate = signal { .candidate } else { .description }
            guard let sender = state.pages[id]?.address.peerAddress, signal.isSafe(from: sender),
                let other = state.director.route(kind, on: link, from: id)
            else { return }
            isAllowed = true
            guard state.pages[other]?.outbox.count ?? 0 < Audience.outboxLimit else { return }
            state.pages[other]?.outbox.append(PeerMessage.signal(signal, link: link))
            state.hasNews = true
        }
        return isAllowed
    }

    /// Page `id` says that `link` is open.
    func noteOpen(_ link: Int, by id: Int, at now: Instant) {
        change(at: now) { $0.director.noteOpen(link, by: id) }
    }

    /// Page `id` complains of `link`.
    func noteFailure(_ failure: BrowserDirector.Failure, of link: Int, by id: Int, at now: Instant) {
        change(at: now) { state in
            if failure == .forged, let child = state.pages[id],
                let parent = state.director.parent(on: link, of: id).flatMap({ state.pages[$0] })
            {
                state.totals[child.site]?.forgeries += 1
                let (reporter, accused) = (child.address.host, parent.address.host)
                let notice =
                    "the page at \(reporter) reports an altered or replayed chunk from the page at \(accused)"
                board.notices.post(notice, mayRepeat: true)
            }
            state.director.noteFailure(failure, of: link, by: id, at: now)
        }
    }

    /// Counts the `report` of page `id`.
    func add(_ report: PeerRequest.Report, of id: Int, at now: Instant) {
        change(at: now) { state in
            guard let site = state.pages[id]?.site else { return }
            state.pages[id]?.delayMilliseconds = report.delayMilliseconds
            state.totals[site]?.add(report)
            state.director.noteReport(of: id, at: now)
        }
    }

    /// The next message for page `id`.
    func nextMessage(for id: Int) -> WebSocketMessage? {
        state.withLock { $0.pages[id]?.outbox.isEmpty == false ? $0.pages[id]?.outbox.removeFirst() : nil }
    }

    private func change(at now: Instant, _ body: (inout State) -> Void) {
        let wakes = state.withLock { state in
            body(&state)
            for (page, instruction) in state.director.takeOutput() {
                state.pages[page]?.outbox.append(PeerMessage.instruction(instruction))
                state.hasNews = true
            }
            guard state.hasNews, now >= state.wakeDeadline else { return false }
            (state.hasNews, state.wakeDeadline) = (false, now + Audience.wakeInterval)
            return true
        }
        if wakes { board.waker.wakeWebSockets() }
    }
}
