import FreshetCoordinator
import FreshetEngine

/// The metrics of the relay trees' members in each site.
enum TreeSiteMetrics {
    /// Writes those of `trees`. The labels of each begin with its `labels`.
    static func write(
        _ trees: [(stream: CoordinatorSummary.Stream, labels: [(String, String)])],
        into writer: inout PrometheusWriter
    ) {
        let series = trees.flatMap { tree in
            Dictionary(grouping: tree.stream.sites, by: \.id.label).sorted { $0.key < $1.key }.map {
                (sites: $0.value, labels: tree.labels + [("stream", tree.stream.name), ("site", $0.key)])
            }
        }
        writer.begin("freshet_tree_site_members", .gauge, help: "Members of a relay tree in a site.")
        for (sites, labels) in series { writer.add(sites.reduce(0) { $0 + $1.memberCount }, labels) }
        writer.begin("freshet_tree_site_copies", .gauge, help: "Copies of the stream that enter a site.")
        for (sites, labels) in series {
            writer.add(Double(sites.reduce(0) { $0 + $1.copiesPercent }) / 100, labels)
        }
        writer.begin("freshet_tree_site_congested", .gauge, help: "Sites whose uplink is full.")
        for (sites, labels) in series { writer.add(sites.count(where: \.isCongested), labels) }
    }

    /// Writes those of the trees that `channels` have opened.
    static func write(_ channels: [ChannelStatus], into writer: inout PrometheusWriter) {
        let trees = channels.flatMap { channel in
            (channel.host?.tree?.service.summary.streams ?? []).map {
                (stream: $0, labels: [("channel", channel.definition.name)])
            }
        }
        write(trees, into: &writer)
    }
}
