import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetMedia

/// The metrics of channels.
enum ChannelMetrics {
    /// Writes the metrics of `channels`.
    static func write(_ channels: [ChannelStatus], into writer: inout PrometheusWriter) {
        func write<Value: Numeric & LosslessStringConvertible>(
            _ name: String, _ kind: PrometheusWriter.Kind, _ help: String, _ value: (ChannelStatus) -> Value
        ) {
            writer.begin("freshet_" + name, kind, labels: ["channel"], help: help)
            for channel in channels { writer.add(value(channel), [channel.definition.name]) }
        }
        func seconds(_ counter: Counter) -> (ChannelStatus) -> Double {
            { Double($0.totals.counters[counter]) / 1e9 }
        }
        write("channel_up", .gauge, "1 while packets come and all outputs run.") {
            $0.state == .running ? 1 : 0
        }
        write("backup_unusable", .gauge, "1 while the backup cannot be played.") {
            $0.backupError == nil ? 0 : 1
        }
        write(
            "loss_ratio", .gauge, "Share of the packets lost in the last 10 s. For raw UDP it is estimated."
        ) { $0.recent.lossShare }
        write("channel_restarts_total", .counter, "Restarts after a failure or an end.") { $0.restartCount }
        write("stream_bytes_total", .counter, "Bytes of the stream.") { $0.totals.byteCount }
        write("latency_seconds", .gauge, "Latency of the jitter buffer.", seconds(.latencyNanoseconds))
        write("jitter_seconds", .gauge, "Interarrival jitter.", seconds(.jitterNanoseconds))
        write("round_trip_seconds", .gauge, "Round trip to the source.", seconds(.roundTripNanoseconds))
        write("http_clients", .gauge, "Viewers: browsers, HTTP clients and SRT clients.") {
            $0.routes.board.counts.clients
        }
        write("http_refused_clients_total", .counter, "Clients that were refused at a limit.") {
            $0.routes.board.counts.refused
        }
        write("http_sent_bytes_total", .counter, "Bytes sent to HTTP clients.") {
            $0.routes.board.counts.sentBytes
        }
        write("http_dropped_bytes_total", .counter, "Bytes that clients were too slow for.") {
            $0.routes.board.counts.skippedBytes
        }
        writer.begin(
            "freshet_channel_state", .gauge, labels: ["channel", "state"],
            help: "1 for the state that the channel is in.")
        for channel in channels {
            for state in ChannelStatus.State.allCases {
                writer.add(
                    channel.state == state ? 1 : 0,
                    [channel.definition.name, state.rawValue])
            }
        }
        writeHealth(of: channels, into: &writer)
        writeOutputs(of: channels, into: &writer)
        writePublishers(of: channels, into: &writer)
        SiteMetrics.write(channels, into: &writer)
        TreeSiteMetrics.write(channels, into: &writer)
        RenditionReport.write(channels, into: &writer)
        CounterMetrics.write(channels, into: &writer)
    }

    private static func writeHealth(of channels: [ChannelStatus], into writer: inout PrometheusWriter) {
        let indicators = HealthIndicator.allCases.map { ($0, CounterMetrics.snakeCase("\($0)")) }
        writer.begin(
            "freshet_ts_errors_total", .counter, labels: ["channel", "indicator"],
            help: "MPEG-TS errors by ETSI TR 101 290.")
        for channel in channels {
            guard let counts = channel.totals.health?.counts else { continue }
            for (indicator, name) in indicators {
                writer.add(counts[indicator], [channel.definition.name, name])
            }
        }
    }

    private static func writePublishers(of channels: [ChannelStatus], into writer: inout PrometheusWriter) {
        let points = channels.compactMap { channel in
            channel.publishPoint.map { (channel.definition.name, $0.status) }
        }
        func write(
            _ name: String, _ kind: PrometheusWriter.Kind, _ help: String,
            _ value: (PublishPoint.Status) -> Int
        ) {
            writer.begin("freshet_publisher_" + name, kind, labels: ["channel"], help: help)
            for (channel, status) in points { writer.add(value(status), [channel]) }
        }
        writer.begin(
            "freshet_publisher_info", .gauge, labels: ["channel", "protocol"],
            help: "1, with the protocol of the connected publisher.")
        for (channel, status) in points {
            guard let peer = status.publisher?.peer else { continue }
            writer.add(1, [channel, peer.protocolName])
        }
        write("connected", .gauge, "1 while an encoder publishes.") { $0.publisher == nil ? 0 : 1 }
        write("start_time_seconds", .gauge, "When the publisher connected, in seconds since 1970, or 0.") {
            $0.publisher?.startTime ?? 0
        }
        write("admitted_total", .counter, "Publishers that were admitted.") { $0.admittedCount }
        write("refused_total", .counter, "Publishers with a wrong key, or while another was sending.") {
            $0.refusedCount
        }
        write("dropped_bytes_total", .counter, "Bytes that came faster than the channel played.") {
            $0.droppedByteCount
        }
        write("lost_packets_total", .counter, "Packets that SRT could not recover in time.") {
            $0.lostPacketCount
        }
    }

    private static func writeOutputs(of channels: [ChannelStatus], into writer: inout PrometheusWriter) {
        func write(
            _ name: String, _ kind: PrometheusWriter.Kind, _ help: String, hasState: Bool = false,
            _ value: (OutputReport) -> Int
        ) {
            writer.begin(
                "freshet_output_" + name, kind, labels: ["channel", "output"] + (hasState ? ["state"] : []),
                help: help)
            for channel in channels {
                for output in channel.outputs {
                    let labels = [channel.definition.name, output.id]
                    writer.add(value(output), labels + (hasState ? [output.state.rawValue] : []))
                }
            }
        }
        write("up", .gauge, "1 while the output runs or listens.") {
            [.running, .listening].contains($0.state) ? 1 : 0
        }
        write("state", .gauge, "1, with the state that the output is in.", hasState: true) { _ in 1 }
        write("bytes_total", .counter, "Bytes that the output has sent or written.") { $0.byteCount }
        write("failures_total", .counter, "Failures of the output, retries included.") { $0.failureCount }
    }
}
