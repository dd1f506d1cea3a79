import FreshetCoordinator
import FreshetEngine

/// The metrics of the relay trees' members in each site.
enum TreeSiteMetrics {
    /// Writes those of `trees`. The labels of each begin with its `labels`, which are called `labelNames`.
    static func write(
        _ trees: [(stream: CoordinatorSummary.Stream, labels: [String])], labelNames: [String] = [],
        into writer: inout PrometheusWriter
    ) {
        let names = labelNames + ["stream", "site"]
        let series = trees.flatMap { tree in
            Dictionary(grouping: tree.stream.sites, by: \.id.label).sorted { $0.key < $1.key }.map {
                (sites: $0.value, labels: tree.labels + [tree.stream.name, $0.key])
            }
        }
        writer.begin(
            "freshet_tree_site_members", .gauge, labels: names, help: "Members of a relay tree in a site.")
        for (sites, labels) in series { writer.add(sites.reduce(0) { $0 + $1.memberCount }, labels) }
        writer.begin(
            "freshet_tree_site_copies", .gauge, labels: names, help: "Copies of the stream that enter a site."
        )
        for (sites, labels) in series {
            writer.add(Double(sites.reduce(0) { $0 + $1.copiesPercent }) / 100, labels)
        }
        writer.begin(
            "freshet_tree_site_congested", .gauge, labels: names, help: "Sites whose uplink is full.")
        for (sites, labels) in series { writer.add(sites.count(where: \.isCongested), labels) }
    }

    /// Writes those of the trees that `channels` have opened.
    static func write(_ channels: [ChannelStatus], into writer: inout PrometheusWriter) {
        let trees = channels.flatMap { channel in
            (channel.host?.tree?.service.summary.streams ?? []).map {
                (stream: $0, labels: [channel.definition.name])
            }
        }
        write(trees, labelNames: ["channel"], into: &writer)
    }
}
