import FreshetNet

/// The metrics of an HTTP server's connections.
enum ConnectionMetrics {
    /// Writes those of `counts`.
    static func write(_ counts: ConnectionCounts, into writer: inout PrometheusWriter) {
        writer.begin("freshet_http_connections", .gauge, help: "Open connections, including the reserve.")
        writer.add(counts.openCount)
        writer.begin(
            "freshet_http_connection_limit", .gauge,
            help: "The most connections in use. The limit of open files can lower it.")
        writer.add(counts.connectionLimit)
        writer.begin(
            "freshet_http_refused_connections_total", .counter, labels: ["limit"],
            help: "Connections that got status 503 at a limit: connections, address or open_files.")
        for limit in ConnectionCounts.Limit.allCases {
            writer.add(counts.refused[limit] ?? 0, [limit.rawValue])
        }
        writer.begin(
            "freshet_http_evicted_connections_total", .counter, labels: ["limit"],
            help: "Idle or silent connections that were closed to admit others.")
        for limit in [ConnectionCounts.Limit.connections, .openFiles] {
            writer.add(counts.evicted[limit] ?? 0, [limit.rawValue])
        }
        writer.begin(
            "freshet_http_failed_handshakes_total", .counter, labels: ["cause"],
            help: "TLS handshakes that have failed. The cause is timeout or other.")
        writer.add(counts.timedOutHandshakeCount, ["timeout"])
        writer.add(counts.failedHandshakeCount - counts.timedOutHandshakeCount, ["other"])
    }
}
