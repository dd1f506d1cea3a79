import FreshetCore
import FreshetGateway
import FreshetNet
import FreshetWeb
import FreshetWire
import Synchronization

/// The paths for players: the page and the files of each channel, `/channels.m3u`, and udpxy's `/udp/…` and `/rtp/…`.
struct ChannelRoutes {
    /// An HLS player is not connected between its requests.
    private static let hlsLinger = Nanoseconds.seconds(30)

    let directory: ChannelDirectory
    /// The server, whose port is also that of its STUN responder.
    let server: ServerHandle

    /// The response to `request`; `nil` when its path is none of these.
    func answer(_ request: HTTPRequest) -> HTTPAnswer? {
        let parts = request.path.split(separator: "/")
        let respond: () -> HTTPAnswer
        if parts == ["channels.m3u"] {
            respond = { ChannelPlaylist(for: request, directory).answer }
        } else if parts.count >= 2, parts[0] == "udp" || parts[0] == "rtp" {
            respond = { group(request.rawPath, scheme: String(parts[0]), for: request) }
        } else if parts.count == 2, StreamRoutes.has(String(parts[1])) || parts[1] == "live" {
            respond = { open(String(parts[1]), .source, of: String(parts[0]), for: request) }
        } else if parts.count == 2, parts[1] == ClipDownload.file {
            respond = { clip(of: String(parts[0]), for: request) }
        } else if parts.count == 3, StreamRoutes.has(String(parts[2])), let rendition = Rendition(parts[1]) {
            respond = { open(String(parts[2]), rendition, of: String(parts[0]), for: request) }
        } else if parts.count == 1, hasPage(String(parts[0])) {
            let depth = request.path.count { $0 == "/" } - 1
            respond = {
                let gateway = directory.sites.table.site(of: request.client).gateway
                return .file(.viewer(root: String(repeating: "../", count: depth)), alsoConnectingTo: gateway)
            }
        } else {
            return nil
        }
        return (request.isReading ? respond() : .methods("GET, HEAD, OPTIONS", for: request)).forAnyOrigin
    }

    private func hasPage(_ name: String) -> Bool {
        directory[name]?.status.definition.plan.servesHTTP ?? (directory.configuration.imports[name] != nil)
    }

    /// An imported channel that nobody wants may be absent or about to be removed, so the service is asked for it.
    private func open(_ file: String, _ rendition: Rendition, of name: String, for request: HTTPRequest)
        -> HTTPAnswer
    {
        let isWanted = directory[name]?.isDemanded(at: MonotonicClock.now + .milliseconds(500)) == true
        guard !isWanted, directory.configuration.imports[name] != nil else {
            return self.file(file, rendition, of: name, for: request)
        }
        return directory.request(.open(name)) { outcome in
            outcome.status == 200
                ? self.file(file, rendition, of: name, for: request)
                : .sentence(outcome.status, outcome.message)
        }
    }

    private func file(_ file: String, _ rendition: Rendition, of name: String, for request: HTTPRequest)
        -> HTTPAnswer
    {
        guard let handle = directory[name] else {
            return .sentence(404, "there is no channel '\(name.prefix(64))'; /channels.m3u lists them")
        }
        let status = handle.status
        guard status.definition.plan.servesHTTP else {
            return .sentence(404, "channel \(name) has no HTTP output")
        }
        if file == "live" { return live(handle, status.routes, for: request) }
        let hasEnded = status.state == .ended
        if hasEnded, !StreamRoutes.isHLS(file) { return .sentence(503, "channel \(name) has ended") }
        func demand() {
            if hasEnded { return }
            directory.demand(handle, atLeast: file.hasPrefix("stream.") ? .zero : ChannelRoutes.hlsLinger)
        }
        demand()
        let answer = status.routes.answer(
            file, of: rendition, from: request.client, segmentQuery: request.tokenQuery,
            reaching: RewindPermit(request.tokens, to: status, in: directory).liveLimit)
        guard case .later(let poll) = answer.body else { return answer }
        return .later {
            demand()
            let answer = poll()
            guard answer?.status == 503, case let status = handle.status, !status.error.isEmpty,
                status.state != .degraded, status.routes.board.refusal.withLock({ $0 == nil })
            else { return answer }
            return .sentence(
                503, "channel \(name) has no stream: \(status.definition.redaction.message(status.error))")
        }
    }

    /// A download would take from the live viewers of a site whose uplink is full.
    private func clip(of name: String, for request: HTTPRequest) -> HTTPAnswer {
        guard let handle = directory[name], case let status = handle.status, status.definition.plan.servesHTTP
        else {
            return .sentence(404, "there is no channel '\(name.prefix(64))' with rewind")
        }
        if status.routes.audience.isFull(directory.sites.table.site(of: request.client)) {
            return .retryLater("your network's connection is full; try again later")
        }
        let permit = RewindPermit(request.tokens, to: status, in: directory)
        return ClipDownload.answer(request, of: name, on: status.routes.board, offer: permit.offer) {
            [directory] in
            directory[name] === handle && handle.read(\.definition.plan.servesHTTP)
        }
    }

    /// The client stays while the channel exists and serves HTTP.
    private func live(_ handle: ChannelHandle, _ routes: StreamRoutes, for request: HTTPRequest) -> HTTPAnswer
    {
        if request.isWebSocket { directory.demand(handle) }
        if request.query["status"] != nil { directory.demand(handle, atLeast: ChannelRoutes.hlsLinger) }
        let port = "\(server.port)"
        let name = handle.read(\.definition.name)
        let rewind = RewindPermit(request.tokens, to: handle.status, in: directory)
        let isTrusted = directory.contents.withLock { contents in
            contents.configuration.publicURL.map(request.isFromOrigin) == true
                || contents.access.isSigned(
                    request.query["site-token"], for: name, at: WallTime.now.unixSeconds)
        }
        return routes.live(request, isTrusted: isTrusted) { [directory] in
            let status = handle.status
            guard status.definition.plan.servesHTTP, directory[status.definition.name] === handle else {
                return nil
            }
            let (definition, sites) = (status.definition, directory.sites)
            return Programme(
                title: definition.title.isEmpty ? definition.name : definition.title,
                hasEnded: status.state == .ended,
                peers: PeerSettings(
                    isOn: definition.plan.hasPeers, sites: sites.table, stun: sites.stun ?? port,
                    registry: directory.siteRegistry, siteTokens: rewind.siteTokens),
                rewind: rewind.offer(), limit: rewind.liveLimit)
        }
    }

    private func group(_ rawPath: String, scheme: String, for request: HTTPRequest) -> HTTPAnswer {
        guard let proxy = directory.configuration.udpxy else {
            return .sentence(403, "no groups are allowed: the service file has no udpxy section")
        }
        guard let group = GroupProxy.Group(scheme: scheme, rawPath: rawPath) else {
            return .sentence(
                400, "write /\(scheme)/GROUP:PORT with a multicast group, such as /\(scheme)/239.1.1.1:5004")
        }
        guard proxy.allows(group) else {
            return .sentence(403, "\(group.address) is not among the allowed groups")
        }
        // The path alone does not say whether a closed channel has the group.
        return AccessGate(directory: directory).answer(
            request, for: .group(group.address, channel: group.channelName)
        ) {
            directory.request(.join(group)) { outcome in
                guard outcome.status == 200 else { return .sentence(outcome.status, outcome.message) }
                return file("stream.ts", .source, of: group.channelName, for: request)
            }
        }
    }
}
