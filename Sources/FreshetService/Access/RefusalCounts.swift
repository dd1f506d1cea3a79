import Synchronization

/// How many clients were refused or disconnected for their tokens.
final class RefusalCounts: Sendable {
    private let counts = Mutex<[AccessRefusal: Int]>([:])

    /// Counts one client.
    func add(_ refusal: AccessRefusal) { counts.withLock { $0[refusal, default: 0] += 1 } }

    /// Writes the metric.
    func write(into writer: inout PrometheusWriter) {
        writer.begin(
            "freshet_access_refusals_total", .counter, labels: ["reason"],
            help: "Clients that were refused or disconnected for their token. The reason is "
                + "missing, expired, invalid or role.")
        let counts = counts.withLock { $0 }
        for refusal in AccessRefusal.allCases {
            writer.add(counts[refusal] ?? 0, [refusal.rawValue])
        }
    }
}
