internal import FreshetCore
package import FreshetNet
internal import FreshetWeb
internal import FreshetWire
internal import Synchronization

/// Answers the requests of `http-serve`: the page, the stream's files, the counters.
package final class WatchHandler: HTTPHandler {
    private let routes: StreamRoutes
    private let clientLimit: Int
    private let servesMP4: Bool
    private let hasPeers: Bool
    private let registry = SiteRegistry()
    private let start = MonotonicClock.now

    /// A handler for the stream of `board`.
    package init(_ board: StreamBoard, clientLimit: Int, servesMP4: Bool, hasPeers: Bool) {
        self.hasPeers = hasPeers
        routes = StreamRoutes(board, limits: [ClientLimit(clientLimit)], servesMP4: servesMP4)
        self.clientLimit = clientLimit
        self.servesMP4 = servesMP4
    }

    /// The response to `request`.
    package func answer(_ request: HTTPRequest) -> HTTPAnswer { route(request).forAnyOrigin }

    /// True for the counters.
    package func mayUseReserve(_ request: HTTPRequest) -> Bool { request.path == "/stats.json" }

    private func route(_ request: HTTPRequest) -> HTTPAnswer {
        guard request.isReading else { return .methods("GET, HEAD, OPTIONS", for: request) }
        routes.releaseIdle()
        if let file = HTTPAnswer.file(for: request, of: .watch) { return file }
        switch String(request.path.dropFirst()) {
        case "stats.json": return .json(statistics)
        case "live":
            let peers = PeerSettings(isOn: hasPeers, stun: "\(routes.board.server.port)", registry: registry)
            return routes.live(request) { [board = routes.board] in
                let hasEnded = !board.isOpen.load(ordering: .relaxed)
                return Programme(title: "", hasEnded: hasEnded, isClosing: hasEnded, peers: peers)
            }
        case let file where StreamRoutes.has(file): return routes.answer(file, from: request.client)
        default:
            let paths = "/, /live, /stream.ts, /stream.mp4, /index.m3u8 and /stats.json"
            return .sentence(404, "\(request.path.prefix(60)) was not found; the paths are \(paths)")
        }
    }

    private var statistics: [UInt8] {
        let board = routes.board
        let counts = board.counts
        let connections = board.server.connectionCounts
        var writer = JSONWriter()
        writer.object { writer in
            writer.member("open", board.isOpen.load(ordering: .relaxed))
            writer.member("milliseconds", (MonotonicClock.now - start).count / 1_000_000)
            writer.member("bytesIn", board.byteCount.load(ordering: .relaxed))
            writer.member("missing", board.missingCount.load(ordering: .relaxed))
            writer.member("clients", counts.clients)
            writer.member("clientsMP4", board.movieClientCount.load(ordering: .relaxed))
            writer.member("clientLimit", clientLimit)
            writer.member("served", counts.served)
            writer.member("refused", counts.refused)
            writer.member("refusedConnections", connections.refused.values.reduce(0, +))
            writer.member("evictedConnections", connections.evicted.values.reduce(0, +))
            writer.member("failedHandshakes", connections.failedHandshakeCount)
            writer.member("bytesOut", counts.sentBytes)
            writer.member("dropped", counts.skippedBytes)
            writer.member("mp4", servesMP4)
            writer.member("mp4Error", orNull: routes.errors.mp4.map(SafeText.line))
            if hasPeers { routes.audience.report.write(into: &writer, showsAddresses: false) }
        }
        return writer.bytes
    }
}
