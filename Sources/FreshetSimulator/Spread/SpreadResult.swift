package import FreshetCore
internal import FreshetWire

/// How far, how fast and at what cost each method spread the message of a ``SpreadScenario``.
package struct SpreadResult: Equatable, Sendable {
    /// The figures of one method.
    package struct Row: Equatable, Sendable {
        /// Its name.
        package let method: String
        /// Live members other than the sender.
        package let receiverCount: Int
        /// Those of them that got the message.
        package let reachedCount: Int
        /// When the last of them got it.
        package let time: Nanoseconds
        /// Datagrams that carried the message.
        package let copyCount: Int
        /// All datagrams, with ACKs, digests and HELLOs.
        package let messageCount: Int
        /// Datagrams of the member that sent most.
        package let busiestCount: Int
    }

    private let scenario: String
    private let seed: UInt64
    private let nodeCount: Int
    /// One row for each method.
    package private(set) var rows: [Row] = []

    /// Runs every method. The same seed gives the same result.
    package init(running scenario: SpreadScenario, seed: UInt64) {
        self.scenario = scenario.name
        self.seed = seed
        nodeCount = scenario.nodeCount
        for (method, childCount) in [("unicast", scenario.nodeCount), ("tree", scenario.childCount)] {
            for isAcknowledged in [false, true] {
                var tree = TreeSpread(
                    scenario, seed: seed, childCount: childCount, isAcknowledged: isAcknowledged)
                rows.append(tree.run().row(method + (isAcknowledged ? " with ACKs" : "")))
            }
        }
        var gossip = GossipSpread(scenario, seed: seed)
        rows.append(gossip.run().row("gossip"))
    }

    private func figures(_ row: Row) -> [RunReport.Figure] {
        let liveCount = row.receiverCount + 1
        let percent =
            row.receiverCount == 0 ? "100.0" : RunReport.decimal(100 * row.reachedCount, row.receiverCount, 1)
        return [
            ("reachedPercent", "reached, %", percent),
            ("seconds", "last after, s", RunReport.decimal(row.time.count, 1_000_000_000, 2)),
            ("copiesPerMember", "copies/member", RunReport.decimal(row.copyCount, liveCount, 1)),
            ("messagesPerMember", "messages/member", RunReport.decimal(row.messageCount, liveCount, 1)),
            ("busiestMessages", "busiest member", "\(row.busiestCount)"),
        ]
    }

    /// A table for people.
    package var table: String {
        func line(_ name: String, _ row: Row, _ cell: (RunReport.Figure) -> String) -> String {
            let cells = figures(row).map { figure in
                String(repeating: " ", count: max(1, figure.words.count + 2 - cell(figure).count))
                    + cell(figure)
            }
            return "  " + name + String(repeating: " ", count: 17 - name.count) + cells.joined()
        }
        let head = "\(scenario), seed \(seed): \(nodeCount) members, \(rows[0].receiverCount + 1) live"
        return ([head, line("method", rows[0]) { $0.words }] + rows.map { line($0.method, $0) { $0.text } })
            .joined(separator: "\n")
    }

    /// One JSON object.
    package var json: String {
        var writer = JSONWriter()
        writer.object { writer in
            writer.member("scenario", scenario)
            writer.member(named: "seed", decimal: "\(seed)")
            writer.member("members", nodeCount)
            writer.member("receivers", rows[0].receiverCount)
            writer.array("methods") { writer in
                for row in rows {
                    writer.object { writer in
                        writer.member("method", row.method)
                        writer.member("reached", row.reachedCount)
                        for figure in figures(row) { writer.member(named: figure.name, decimal: figure.text) }
                    }
                }
            }
        }
        return writer.text
    }
}
