import FreshetEngine
import FreshetGateway
import FreshetWire

/// A channel's renditions and who takes them, for the API and the metrics.
struct RenditionReport {
    private struct Row {
        var kilobits = 0, pageCount = 0, memberCount = 0
    }

    private var rows: [(rendition: Rendition, row: Row)] = []
    private var switches = (pages: 0, members: 0)

    init(_ channel: ChannelStatus) {
        let board = channel.routes.board
        let trees = channel.host?.tree.map { $0.service.renditions(of: $0.name) } ?? [:]
        var rows: [Rendition: Row] = [:]
        for offer in board.offers {
            rows[offer.rendition] = Row(
                kilobits: offer.kilobits, pageCount: board.pageCount(of: offer.rendition))
        }
        for (rendition, counts) in trees where trees.count > 1 {
            rows[rendition, default: Row(kilobits: counts.kilobits)].memberCount = counts.viewers
        }
        self.rows = rows.sorted { $0.key > $1.key }.map { ($0, $1) }
        switches = (board.counts.switches, trees.values.reduce(0) { $0 + $1.switches })
    }

    /// Writes the members `renditions` and `switches`, if the channel has renditions.
    func write(into writer: inout JSONWriter) {
        if rows.isEmpty { return }
        writer.array("renditions") { writer in
            for (rendition, row) in rows {
                writer.object { writer in
                    writer.member("name", rendition.description)
                    writer.member("rate", row.kilobits)
                    writer.member("pages", row.pageCount)
                    writer.member("members", row.memberCount)
                }
            }
        }
        writer.member("switches", switches.pages + switches.members)
    }

    /// Writes the metrics of `channels`.
    static func write(_ channels: [ChannelStatus], into writer: inout PrometheusWriter) {
        let reports = channels.map { (label: $0.definition.name, report: RenditionReport($0)) }
            .filter { !$0.report.rows.isEmpty }
        writer.begin(
            "freshet_rendition_viewers", .gauge, labels: ["channel", "rendition", "kind"],
            help: "Viewers of a rendition. The kind is page (a browser) or member (of the tree).")
        for (label, report) in reports {
            for (rendition, row) in report.rows {
                writer.add(row.pageCount, [label, "\(rendition)", "page"])
                writer.add(row.memberCount, [label, "\(rendition)", "member"])
            }
        }
        writer.begin(
            "freshet_rendition_switches_total", .counter, labels: ["channel", "kind"],
            help: "Viewers' changes between renditions.")
        for (label, report) in reports {
            writer.add(report.switches.pages, [label, "page"])
            writer.add(report.switches.members, [label, "member"])
        }
    }
}
