import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetMedia

/// The metrics of channels. Every counter of the statistics is among them, also one that is added later.
enum ChannelMetrics {
    /// A metric, and the counter behind each value of its label.
    private struct Family: Sendable {
        var name: String
        var help: String
        var label: String?
        var kind = PrometheusWriter.Kind.counter
        var series: [(value: String, read: @Sendable (Counters) -> Int)] = []
    }

    /// Counters that are one metric with a label, by their keys in the statistics.
    private static let labelled: [(family: Family, values: KeyValuePairs<String, String>)] = [
        (
            Family(
                name: "path_packets_total", help: "New packets, by the path that brought them.", label: "path"
            ),
            ["receivedByTree": "tree", "receivedByGroup": "group", "receivedByIsland": "island"]
        ),
        (
            Family(
                name: "recovered_by_packets_total",
                help: "Missing packets that came by other means than the sender's retransmission.",
                label: "cause"),
            ["recoveredByFEC": "fec", "recoveredByNeighbour": "neighbour", "recoveredByPath": "path"]
        ),
        (
            Family(name: "dropped_packets_total", help: "Packets that this host dropped.", label: "cause"),
            [
                "duplicates": "duplicate", "late": "late", "malformed": "malformed", "foreign": "foreign",
                "oversized": "oversized", "kernelDrops": "kernel", "queueDrops": "queue",
                "sendErrors": "send_error",
                "impaired": "impaired", "unsigned": "unsigned", "forged": "forged", "replayed": "replayed",
            ]
        ),
    ]

    /// Counters with a name and help of their own.
    private static let named: [String: Family] = [
        "received": Family(
            name: "received_packets_total", help: "Media packets received, duplicates included."),
        "lost": Family(name: "lost_packets_total", help: "Packets that never came, or came too late."),
        "recovered": Family(name: "recovered_packets_total", help: "Missing packets that were repaired."),
        "continuityErrors": Family(
            name: "continuity_errors_total", help: "MPEG-TS continuity counter errors."),
        "rendition": Family(
            name: "received_rendition_lines",
            help: "The height of the rendition that a member takes; -1 for the source, 0 without any."),
        "repairBytesOut": Family(name: "repairs_out_bytes_total", help: "Bytes of retransmissions sent."),
    ]

    private static let families: [Family] = {
        var counters: [(key: String, isGauge: Bool, read: @Sendable (Counters) -> Int)] = []
        for counter in RunTotals.listed { counters.append(("\(counter)", false, { $0[counter] })) }
        for counter in DetailCounter.allCases {
            counters.append(("\(counter)", counter.isGauge, { $0[counter] }))
        }
        var families = labelled.map(\.family)
        for (key, isGauge, read) in counters {
            if let index = labelled.firstIndex(where: { $0.values.contains { $0.key == key } }) {
                families[index].series.append(
                    (labelled[index].values.first { $0.key == key }?.value ?? key, read))
                continue
            }
            let words = snakeCase(key)
            var family =
                named[key]
                ?? Family(name: isGauge ? words : words + "_total", help: "The statistics key \(key).")
            family.kind = isGauge ? .gauge : .counter
            family.series = [("", read)]
            families.append(family)
        }
        return families
    }()

    /// Writes the metrics of `channels`.
    static func write(_ channels: [ChannelStatus], into writer: inout PrometheusWriter) {
        func write<Value: Numeric & LosslessStringConvertible>(
            _ name: String, _ kind: PrometheusWriter.Kind, _ help: String, _ value: (ChannelStatus) -> Value
        ) {
            writer.begin("freshet_" + name, kind, help: help)
            for channel in channels { writer.add(value(channel), [("channel", channel.definition.name)]) }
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
            "loss_ratio", .gauge, "Share of the packets lost in the last 10 s, also without sequence numbers."
        ) { $0.recent.lossShare }
        write("channel_restarts_total", .counter, "Restarts after a failure or an end.") { $0.restartCount }
        write("stream_bytes_total", .counter, "Bytes of the stream.") { $0.totals.byteCount }
        write("latency_seconds", .gauge, "Latency of the jitter buffer.", seconds(.latencyNanoseconds))
        write("jitter_seconds", .gauge, "Interarrival jitter.", seconds(.jitterNanoseconds))
        write("round_trip_seconds", .gauge, "Round trip to the source.", seconds(.roundTripNanoseconds))
        write("http_clients", .gauge, "Clients of stream.ts and stream.mp4.") {
            $0.routes.board.counts.clients
        }
        write("http_refused_clients_total", .counter, "Clients over a limit.") {
            $0.routes.board.counts.refused
        }
        write("http_sent_bytes_total", .counter, "Bytes sent to HTTP clients.") {
            $0.routes.board.counts.sentBytes
        }
        write("http_dropped_bytes_total", .counter, "Bytes that clients were too slow for.") {
            $0.routes.board.counts.skippedBytes
        }
        writer.begin("freshet_channel_state", .gauge, help: "1 for the state that the channel is in.")
        for channel in channels {
            for state in ChannelStatus.State.allCases {
                writer.add(
                    channel.state == state ? 1 : 0,
                    [("channel", channel.definition.name), ("state", state.rawValue)])
            }
        }
        writeHealth(of: channels, into: &writer)
        writeOutputs(of: channels, into: &writer)
        writePublishers(of: channels, into: &writer)
        SiteMetrics.write(channels, into: &writer)
        TreeSiteMetrics.write(channels, into: &writer)
        RenditionReport.write(channels, into: &writer)
        for family in families {
            writer.begin("freshet_" + family.name, family.kind, help: family.help)
            for channel in channels {
                for (value, read) in family.series {
                    let own = family.label.map { [($0, value)] } ?? []
                    writer.add(read(channel.totals.counters), [("channel", channel.definition.name)] + own)
                }
            }
        }
    }

    private static func snakeCase(_ key: String) -> String {
        key.map { $0.isUppercase ? "_" + $0.lowercased() : String($0) }.joined()
    }

    private static func writeHealth(of channels: [ChannelStatus], into writer: inout PrometheusWriter) {
        let indicators = HealthIndicator.allCases.map { ($0, snakeCase("\($0)")) }
        writer.begin("freshet_ts_errors_total", .counter, help: "MPEG-TS errors by ETSI TR 101 290.")
        for channel in channels {
            guard let counts = channel.totals.health?.counts else { continue }
            for (indicator, name) in indicators {
                writer.add(counts[indicator], [("channel", channel.definition.name), ("indicator", name)])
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
            writer.begin("freshet_publisher_" + name, kind, help: help)
            for (channel, status) in points { writer.add(value(status), [("channel", channel)]) }
        }
        writer.begin(
            "freshet_publisher_info", .gauge, help: "1, with the protocol of the connected publisher.")
        for (channel, status) in points {
            guard let peer = status.publisher?.peer else { continue }
            writer.add(1, [("channel", channel), ("protocol", peer.protocolName)])
        }
        write("connected", .gauge, "1 while an encoder publishes.") { $0.publisher == nil ? 0 : 1 }
        write("start_time_seconds", .gauge, "When it connected, in seconds since 1970; 0 without one.") {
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
            writer.begin("freshet_output_" + name, kind, help: help)
            for channel in channels {
                for output in channel.outputs {
                    let labels = [("channel", channel.definition.name), ("output", output.id)]
                    writer.add(value(output), labels + (hasState ? [("state", output.state.rawValue)] : []))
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
