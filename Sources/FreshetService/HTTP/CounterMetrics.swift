import FreshetCore
import FreshetEngine

/// The counters of channels' statistics as metrics. Every counter is among them, even one that is added later.
enum CounterMetrics {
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
                name: "path_packets_total",
                help: "New packets, by the path that brought them: tree, group or island.", label: "path"
            ),
            ["receivedByTree": "tree", "receivedByGroup": "group", "receivedByIsland": "island"]
        ),
        (
            Family(
                name: "recovered_by_packets_total",
                help: "Packets recovered without the sender's retransmission. The cause is fec, "
                    + "neighbour or path (a redundant path).",
                label: "cause"),
            ["recoveredByFEC": "fec", "recoveredByNeighbour": "neighbour", "recoveredByPath": "path"]
        ),
        (
            Family(
                name: "dropped_packets_total",
                help: "Packets that this host dropped. The cause is duplicate, late, malformed, "
                    + "foreign, oversized, kernel, queue, send_error, impaired, unsigned, forged or "
                    + "replayed.", label: "cause"),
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
            name: "continuity_errors_total",
            help: "TS packets that are missing according to the continuity counters."),
        "rendition": Family(
            name: "received_rendition_lines",
            help: "The height of the rendition that a member takes; -1 for the source, 0 without any."),
        "peakBitRate": Family(
            name: "peak_bytes_per_second",
            help: "The highest rate over 100 ms in the last 5 to 10 s, as it is received or else sent by UDP."
        ),
        "repairBytesOut": Family(name: "repairs_out_bytes_total", help: "Bytes of retransmissions sent."),
    ]

    /// The help of the counters whose metric is named after their key.
    private static let helpByKey = [
        "reordered": "Packets that arrived after a later one.",
        "discontinuities": "Jumps of the stream's clock.",
        "sourceChanges": "Starts, restarts and changes of the source.",
        "poolExhausted": "Times that the packet pool was empty.",
        "requestsOut": "NACKs sent.",
        "requestsIn": "NACKs received.",
        "requestsRefused": "NACKs that were not answered.",
        "repairsOut": "Retransmissions sent.",
        "parityOut": "FEC packets sent.",
        "parityIn": "FEC packets received.",
        "bridgedOut": "Packets that this host multicast to its LAN as a bridge.",
        "multicastFallbacks": "Times that the tree took over from multicast.",
        "congestedSeconds": "Seconds in which the path from the source was congested.",
        "signatureChecks": "Signatures verified.",
        "cached": "Packets written to the cache.",
        "cacheDrops": "Packets that the cache could not take.",
        "served": "Packets served to peers from the cache.",
        "fetched": "Packets fetched from the caches of peers.",
        "healed": "Packets fetched from peers to fill a gap.",
        "clockCorrections": "Times that a live source's timestamps were corrected.",
        "delayCorrections": "Times that a live source's backlog was sent early.",
        "failovers": "Times that the backup took over.",
        "switchesDown": "Changes to a lower rendition or to the fallback.",
        "switchesUp": "Changes to a higher rendition or back from the fallback.",
        "skippedFrames": "Frames that renditions lack because the encoder was too slow.",
        "feedPath": "The path that feeds a member: 1 for the tree, 2 for the group, 3 for a bridge.",
        "bridging": "1 while this host is the bridge of its LAN.",
        "onBackup": "1 while the backup plays.",
    ]

    private static let families: [Family] = {
        var counters: [(key: String, isGauge: Bool, read: @Sendable (Counters) -> Int)] = []
        for counter in RunTotals.listed { counters.append(("\(counter)", false, { $0[counter] })) }
        let unlisted: [DetailCounter] = [.highestBitRate, .repairMilliseconds, .screenErrorNanoseconds]
        for counter in DetailCounter.allCases where !unlisted.contains(counter) {
            // Prometheus counts in bytes.
            let divisor = counter == .peakBitRate ? 8 : 1
            counters.append(("\(counter)", counter.isGauge, { $0[counter] / divisor }))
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
                ?? Family(
                    name: isGauge ? words : words + "_total",
                    help: helpByKey[key] ?? "The statistics key \(key).")
            family.kind = isGauge ? .gauge : .counter
            family.series = [("", read)]
            families.append(family)
        }
        return families
    }()

    /// Writes those of `channels`.
    static func write(_ channels: [ChannelStatus], into writer: inout PrometheusWriter) {
        for family in families {
            writer.begin(
                "freshet_" + family.name, family.kind, labels: ["channel", family.label].compactMap { $0 },
                help: family.help)
            for channel in channels {
                for (value, read) in family.series {
                    let own = family.label == nil ? [] : [value]
                    writer.add(read(channel.totals.counters), [channel.definition.name] + own)
                }
            }
        }
    }

    static func snakeCase(_ key: String) -> String {
        key.map { $0.isUppercase ? "_" + $0.lowercased() : String($0) }.joined()
    }
}
