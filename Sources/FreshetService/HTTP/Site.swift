import FreshetCore
import FreshetEngine
package import FreshetGateway
package import FreshetNet
package import FreshetWeb
package import FreshetWire
import Synchronization

/// The paths of a service's HTTP server. It knows no channels, so a coordinator can have one too.
package final class Site: HTTPHandler {
    /// Answers a request, or returns `nil` for a path that is not its own.
    package typealias Route = @Sendable (HTTPRequest) -> HTTPAnswer?
    /// Refuses a request, or answers it by calling its second argument.
    package typealias Gate = @Sendable (HTTPRequest, () -> HTTPAnswer) -> HTTPAnswer

    let metrics: @Sendable (HTTPRequest, inout PrometheusWriter) -> Void
    private let health: @Sendable (HTTPRequest, inout JSONWriter) -> Bool
    private let gate: Gate
    private let routes: [Route]
    private let page: WebFile.Page
    private let server: ServerHandle
    private let start = WallTime.now

    /// A site with `page` at `/`, and `routes` beside its own. `metrics` writes `/metrics`. `health` writes the
    /// members of `/healthz`, and returns whether all is well. Every request passes `gate` first. The site is
    /// served by `server`.
    package init(
        page: WebFile.Page, server: ServerHandle,
        metrics: @escaping @Sendable (HTTPRequest, inout PrometheusWriter) -> Void,
        health: @escaping @Sendable (HTTPRequest, inout JSONWriter) -> Bool,
        routes: [Route], gate: @escaping Gate = { $1() }
    ) {
        self.gate = gate
        self.metrics = metrics
        self.health = health
        self.routes = routes
        self.page = page
        self.server = server
    }

    /// The response to `request`.
    package func answer(_ request: HTTPRequest) -> HTTPAnswer { gate(request) { route(request) } }

    /// True for the API, the metrics and the playlist, which grow with the channels and their viewers.
    package func isReport(_ request: HTTPRequest) -> Bool {
        ["api", "metrics", "channels.m3u"].contains(request.path.dropFirst().prefix { $0 != "/" })
    }

    /// True for the health check, the metrics and the API.
    package func mayUseReserve(_ request: HTTPRequest) -> Bool {
        request.path == "/healthz" || request.path == "/metrics" || request.path.hasPrefix("/api/")
    }

    private func route(_ request: HTTPRequest) -> HTTPAnswer {
        for route in routes {
            if let answer = route(request) { return answer }
        }
        guard let answer = own(request) else {
            return .sentence(404, "\(request.path.prefix(80)) was not found")
        }
        return request.isReading ? answer : .methods("GET, HEAD, OPTIONS", for: request)
    }

    private func own(_ request: HTTPRequest) -> HTTPAnswer? {
        switch request.path {
        case "/metrics":
            var writer = PrometheusWriter()
            metrics(request, &writer)
            ConnectionMetrics.write(server.connectionCounts, into: &writer)
            writer.writeProcess(startedAt: start)
            return .content(type: "text/plain; version=0.0.4; charset=utf-8", body: Array(writer.text.utf8))
        case "/healthz":
            var writer = JSONWriter()
            var isWell = true
            writer.object { writer in
                isWell = health(request, &writer)
                writer.member("ok", isWell)
            }
            return .json(status: isWell ? 200 : 503, writer.bytes)
        default: return .file(for: request, of: page)
        }
    }
}

extension Site {
    /// If the service's thread has not run for so long, it is stuck.
    static let healthTimeout = Nanoseconds.seconds(15)

    /// The site of the channels in `directory`.
    convenience init(
        _ directory: ChannelDirectory, publishing: PublishDirectory, server: ServerHandle = ServerHandle()
    ) {
        self.init(
            page: .channels, server: server,
            metrics: { request, writer in
                ChannelMetrics.write(directory.statuses(for: request.tokens), into: &writer)
                directory.refusals.write(into: &writer)
                writer.begin(
                    "freshet_publish_refused_connections_total", .counter,
                    help:
                        "Refused connections at the ports for publishers, including those that named no channel."
                )
                writer.add(publishing.refusedCount)
                writer.begin(
                    "freshet_http_overloaded", .gauge,
                    help: "1 while the HTTP server has no time for more viewers.")
                writer.add(server.isOverloaded ? 1 : 0)
                writer.begin(
                    "freshet_http_overload_refusals_total", .counter,
                    help: "Requests of new viewers that an overloaded server has refused.")
                writer.add(server.overloadRefusalCount)
                writer.begin(
                    "freshet_reload_refused", .gauge, help: "1 while the last reload has been refused.")
                writer.add(directory.isReloadRefused.load(ordering: .relaxed) ? 1 : 0)
            },
            health: { request, writer in
                let access = directory.access
                if !access.isServiceClosed || access.hasAPIToken(request.tokens) {
                    let states = directory.statuses(for: request.tokens).map(\.state)
                    writer.member("channels", states.count)
                    writer.member("running", states.count { $0 == .running })
                    writer.member("failed", states.count { $0 == .failed || $0 == .degraded })
                }
                let lastTurn = directory.contents.withLock { $0.lastTurn }
                return lastTurn.map { MonotonicClock.now - $0 < Site.healthTimeout } ?? false
            },
            routes: [
                ChannelAPI(directory: directory).answer,
                ChannelRoutes(directory: directory, server: server).answer,
            ],
            gate: { AccessGate(directory: directory).answer($0, by: $1) })
    }
}
