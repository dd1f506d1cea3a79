internal import FreshetCoordinator
internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire
internal import Synchronization

/// One connection's part in an ``Audience``. A client counts as a page once it has said whether it shares.
final class AudienceMember {
    /// What the page has been told.
    private struct Terms: Equatable {
        var gateway: String?
        var key: [UInt8]?
        var stun: String
    }

    /// Bytes of chunks that have been sent and not counted yet.
    var sentByteCount = 0
    private let audience: Audience
    private let address: SocketAddress
    private var id: Int?
    private var settings: PeerSettings?
    private var site = SiteTable.Site(name: "")
    private var terms: Terms?
    private var announcement: WebSocketMessage?
    private var mode: PeerRequest.Mode?
    private var assigned: (site: SiteID, role: Audience.Role, rendition: Rendition)?
    /// For all but the signals that are passed on. Those are limited for each link, and other pages cause them.
    private var requests = RateLimit(interval: .milliseconds(100), burst: 100)
    /// Each join makes another page open a link.
    private var joins = RateLimit(interval: .seconds(5), burst: 5)

    /// The client at `address`.
    init(of audience: Audience, at address: SocketAddress) {
        (self.audience, self.address) = (audience, address)
    }

    deinit {
        guard let id else { return }
        audience.advance(id, sentByteCount: sentByteCount, to: MonotonicClock.now)
        audience.remove(id, at: MonotonicClock.now)
    }

    /// Handles `request`. Returns false when the page sends too many.
    func handle(_ request: PeerRequest, at now: Instant) -> Bool {
        if case .signal(let signal, let link) = request, let id,
            audience.pass(signal, on: link, from: id, at: now)
        {
            return true
        }
        guard requests.take(at: now) else { return false }
        switch (request, id) {
        case (.share(let next), _): mode = next
        case (.opened(let link), let id?): audience.noteOpen(link, by: id, at: now)
        case (.failed(let failure, let link), let id?):
            audience.noteFailure(failure, of: link, by: id, at: now)
        case (.report(let report), let id?): audience.add(report, of: id, at: now)
        default: break
        }
        return true
    }

    /// Follows the operator's `next` settings, and the `transcoding` of the page's chunks, which is `nil` without any.
    func update(
        _ next: PeerSettings, transcoding: ChunkRemuxer.Transcoding?, rendition: Rendition = .source,
        at now: Instant
    ) {
        if next != settings { adopt(next) }
        guard let mode, terms != nil else { return sentByteCount = 0 }
        let id = id ?? audience.add(at: address)
        self.id = id
        var role = role(in: mode, group: transcoding.map { group(rendition, $0) })
        var isNew: Bool {
            assigned?.site != site.id || assigned?.role != role || assigned?.rendition != rendition
        }
        if isNew, case .peer = role, !joins.take(at: now) { role = .alone(.gateway) }
        if isNew {
            assigned = (site.id, role, rendition)
            audience.assign(id, site: site, role: role, rendition: rendition, at: now)
        }
        audience.advance(id, sentByteCount: sentByteCount, to: now)
        sentByteCount = 0
    }

    /// True when pages of its site share `rendition`.
    func hasPeers(on rendition: Rendition, transcoding: ChunkRemuxer.Transcoding?) -> Bool {
        transcoding.map { terms?.key != nil && audience.hasPages(in: group(rendition, $0)) } ?? false
    }

    /// True when the page may have padding now.
    func mayProbe(at now: Instant) -> Bool { id.map { audience.mayProbe($0, at: now) } ?? true }

    /// Pages meet only if they get the same chunks.
    private func group(_ rendition: Rendition, _ transcoding: ChunkRemuxer.Transcoding) -> String {
        "\(site.name) \(site.id) \(transcoding.rawValue) \(rendition)"
    }

    /// The next message for the page.
    func nextMessage() -> WebSocketMessage? { announcement.take() ?? id.flatMap(audience.nextMessage) }

    private func adopt(_ next: PeerSettings) {
        (settings, site) = (next, next.sites.site(of: address))
        if !next.isOn { audience.signer.stop() }
        guard next.isOn || !site.subnets.isEmpty || terms != nil else { return }
        var key: [UInt8]?
        do { key = next.isOn && site.allowsPeers ? try audience.signer.start() : nil } catch {
            audience.board.notices.post("pages cannot forward: \(error.message)", mayRepeat: true)
        }
        let new = Terms(gateway: site.gateway, key: key, stun: next.stun)
        if new == terms { return }
        // The page drops its links, and gets new ones.
        (terms, assigned) = (new, nil)
        announcement = PeerMessage.site(gateway: new.gateway, key: key, stun: new.stun)
    }

    private func role(in mode: PeerRequest.Mode, group: String?) -> Audience.Role {
        switch mode {
        case .local: .alone(.local)
        case _ where terms?.key == nil: .alone(.disabled)
        case .declined: .alone(.declined)
        case .insecure: .alone(.insecure)
        case .unsupported: .alone(.unsupported)
        case .forward, .receive:
            group.map { .peer(group: $0, forwards: mode == .forward) }
                ?? .alone(.paused)
        }
    }
}
