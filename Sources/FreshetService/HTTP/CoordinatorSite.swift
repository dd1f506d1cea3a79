internal import FreshetCoordinator
internal import FreshetCore
package import FreshetEngine
package import FreshetGateway
internal import FreshetNet
internal import FreshetWeb
internal import FreshetWire

extension Site {
    /// The site of `freshet coordinate --http`. The streams and the metrics need the coordinator's token, if it has one.
    package convenience init(_ coordinator: CoordinatorService, server: ServerHandle) {
        self.init(
            page: .streams, server: server,
            metrics: { CoordinatorSite.write(coordinator.summary, into: &$1) },
            health: { _, writer in
                let summary = coordinator.summary
                writer.member("streams", summary.streams.count)
                if let cluster = summary.cluster { writer.member("etcd", cluster.hasEtcd) }
                return MonotonicClock.now - summary.madeAt < Site.healthTimeout
            }, routes: [CoordinatorSite(coordinator: coordinator).answer])
    }
}

/// The routes and metrics of a coordinator.
struct CoordinatorSite {
    let coordinator: CoordinatorService

    func answer(_ request: HTTPRequest) -> HTTPAnswer? {
        let parts = request.path.split(separator: "/").map { String($0) }
        let isStreams =
            parts.starts(with: ["api", "streams"])
            && (parts.count <= 3 || parts.count == 4 && Rendition(parts[3]) != nil)
        guard isStreams || parts == ["metrics"] else { return nil }
        guard request.isReading else { return .methods("GET, HEAD, OPTIONS", for: request) }
        let name = parts.dropFirst(2).first
        let token = request.bearerToken ?? request.query["token"] ?? ""
        if let reason = coordinator.refusal(of: token, lookingAt: name ?? "") {
            var writer = JSONWriter()
            let advice = "open the dashboard with ?token=…, or send Authorization: Bearer"
            writer.object { $0.member("error", "\(reason); \(advice)") }
            return .json(status: 401, writer.bytes).with(header: "www-authenticate", "Bearer")
        }
        return isStreams
            ? coordinator.page(of: name.map { _ in parts.dropFirst(2).joined(separator: "/") }) : nil
    }

    static func write(_ summary: CoordinatorSummary, into writer: inout PrometheusWriter) {
        let gauges: [(String, String, KeyPath<CoordinatorSummary.Stream, Int>)] = [
            ("members", "Members of the tree, the source included.", \.memberCount),
            ("viewers", "Connected viewers and relays.", \.viewerCount),
            ("starved", "Members that get no packets.", \.starvedCount),
            ("rate_bytes_per_second", "The source's rate.", \.byteRate),
        ]
        for (name, help, value) in gauges {
            writer.begin("freshet_stream_\(name)", .gauge, labels: ["stream"], help: help)
            for stream in summary.streams { writer.add(stream[keyPath: value], [stream.name]) }
        }
        writer.begin(
            "freshet_stream_switches_total", .counter, labels: ["stream"],
            help: "Members that came from another rendition.")
        for stream in summary.streams { writer.add(stream.switchCount, [stream.name]) }
        TreeSiteMetrics.write(summary.streams.map { ($0, []) }, into: &writer)
        guard let cluster = summary.cluster else { return }
        writer.begin("freshet_etcd_up", .gauge, help: "Whether etcd answers.")
        writer.add(cluster.hasEtcd ? 1 : 0)
        writer.begin("freshet_coordinators", .gauge, help: "Coordinators that are registered in etcd.")
        writer.add(cluster.directory.coordinators.count)
        writer.begin(
            "freshet_stream_coordinator", .gauge, labels: ["stream", "coordinator"],
            help: "The coordinator in charge of a stream.")
        for (name, assignment) in cluster.directory.streams.sorted(by: { $0.key < $1.key }) {
            writer.add(1, [name, assignment.owner.address])
        }
    }
}
