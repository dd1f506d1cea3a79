import FreshetCoordinator
import FreshetCore

@testable import FreshetEngine
@testable import FreshetNet
@testable import FreshetService

/// Every metric. A service and a coordinator declare all of theirs even when they have no stream.
enum MetricsPage {
    static func make() throws -> MarkdownPage {
        var page = MarkdownPage(
            "Metrics",
            """
            This page lists every Prometheus metric at `/metrics`. [Monitoring](monitoring.md) explains how to scrape them,
            and has alert rules.
            """)
        let configuration = try ServiceConfiguration(path: "service.json5") { _ in "{ channels: {} }" }
        let site = Site(
            ChannelDirectory(configuration, wakeup: try Wakeup()),
            publishing: PublishDirectory(log: PublishLog {}))
        page.add("## Service")
        page.add("These are the metrics of `freshet serve`. Counters continue when a channel restarts.")
        add(to: &page) {
            site.metrics(HTTPRequest(method: .get, path: "/metrics", client: .loopback(.ipv4, port: 1)), &$0)
        }
        page.add("## Coordinator")
        page.add(
            "These are the metrics of `freshet coordinate --http`. Those about coordinators and etcd need `--etcd`."
        )
        add(to: &page) {
            CoordinatorSite.write(CoordinatorSummary(cluster: ClusterState(address: "")), into: &$0)
        }
        page.add("## Connections")
        page.add(
            "Both commands have these metrics of their HTTP server's [connections](sizing.md#connections).")
        add(to: &page) { ConnectionMetrics.write(ConnectionCounts(), into: &$0) }
        page.add("## Process")
        page.add("Both commands have these metrics.")
        add(to: &page) { $0.writeProcess(startedAt: .now) }
        return page
    }

    private static func add(to page: inout MarkdownPage, writtenBy write: (inout PrometheusWriter) -> Void) {
        var writer = PrometheusWriter()
        write(&writer)
        let rows = writer.metrics.sorted { $0.name < $1.name }.map {
            [$0.name.asCode, $0.kind.rawValue, $0.labels.map(\.asCode).joined(separator: ", "), $0.help]
        }
        page.add(table: ["Metric", "Type", "Labels", "Meaning"], rows)
    }
}
