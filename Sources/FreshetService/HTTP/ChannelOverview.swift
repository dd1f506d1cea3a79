import FreshetCore
import FreshetGateway
import FreshetNet
import FreshetWire
import Synchronization

/// `/api/overview`: the counts of all channels, and one page of a table of them.
///
/// It reads a few numbers of each channel, and makes text only for the rows that it returns.
struct ChannelOverview {
    private enum Key: String, CaseIterable {
        case trouble, name, title, state, viewers, bitRate, loss, restarts
    }

    private struct Row {
        let handle: ChannelHandle
        let name: String, title: String, group: String, number: String
        let state: ChannelStatus.State
        let trouble: ChannelTrouble?
        let viewers: Int, bitRate: Int, restarts: Int
        let loss: Double

        init(_ status: ChannelStatus, _ handle: ChannelHandle) {
            self.handle = handle
            (name, title) = (status.definition.name, status.definition.title)
            (group, number) = (
                status.definition.plan.labels["group"], status.definition.plan.labels["number"]
            )
            (state, trouble, loss) = (status.state, ChannelTrouble(status), status.recent.lossShare)
            (viewers, bitRate, restarts) = (
                status.routes.board.counts.clients, status.bitRate, status.restartCount
            )
        }
    }

    /// The text to find, in lower case. A form sends a space as `+`, so there may be two spellings.
    private let searches: Set<String>
    private let state: String?
    private let key: Key
    private let isDescending: Bool
    private let range: ListRange

    /// The overview that `query` asks for.
    init(_ query: [String: String]) throws(StageError) {
        func choice(_ name: String, among words: [String]) throws(StageError) -> String? {
            guard let word = query[name], !word.isEmpty else { return nil }
            guard words.contains(word) else {
                throw .usage(
                    "\(name) must be one of \(words.joined(separator: ", ")), not '\(word.prefix(32))'")
            }
            return word
        }
        let search = query["search"]?.lowercased() ?? ""
        searches = search.isEmpty ? [] : [search, search.replacing("+", with: " ")]
        state = try choice("state", among: ["trouble"] + ChannelStatus.State.allCases.map(\.rawValue))
        key = try choice("sort", among: Key.allCases.map(\.rawValue)).flatMap(Key.init) ?? .trouble
        isDescending = try choice("order", among: ["asc", "desc"]) == "desc"
        range = try ListRange(query)
    }

    /// The response for a reader who `hasToken` or not.
    func answer(from directory: ChannelDirectory, hasToken: Bool) -> HTTPAnswer {
        let contents = directory.contents.withLock { $0 }
        let (access, imports) = (contents.access, contents.configuration.imports)
        let all = contents.channels.map { handle in handle.read { Row($0, handle) } }
            .filter { hasToken || !access.isClosed(channel: $0.name) }
        let matched = sorted(all.filter(matches))
        var writer = JSONWriter()
        writer.object { writer in
            writer.member("total", all.count)
            writer.member("matched", matched.count)
            writer.member("unlisted", imports.unlistedCount(beside: all.map(\.name), hasToken: hasToken))
            writer.member("changes", !contents.configuration.token.isEmpty)
            writer.member("authorized", hasToken)
            writer.object("counts") { writer in
                writer.member("trouble", all.count { $0.trouble != nil })
                for state in ChannelStatus.State.allCases {
                    writer.member(named: state.rawValue, all.count { $0.state == state })
                }
            }
            writer.member("viewers", all.reduce(0) { $0 + $1.viewers })
            writer.member("bitRate", all.reduce(0) { $0 + $1.bitRate })
            writer.array("channels") { writer in
                for row in range.of(matched) {
                    let isClosed = access.isClosed(channel: row.name)
                    writer.object { write(row, isClosed: isClosed, hasToken: hasToken, into: &$0) }
                }
            }
        }
        return .json(writer.bytes)
    }

    private func matches(_ row: Row) -> Bool {
        if let state, state == "trouble" ? row.trouble == nil : row.state.rawValue != state { return false }
        return searches.isEmpty
            || [row.name, row.title, row.group, row.number].contains { field in
                searches.contains(where: field.lowercased().contains)
            }
    }

    /// Rows with equal values keep the order of the service.
    private func sorted(_ rows: [Row]) -> [Row] {
        func sorted<Value>(by value: (Row) -> Value, _ precedes: (Value, Value) -> Bool) -> [Row] {
            let values = rows.map(value)
            return rows.indices.sorted {
                isDescending ? precedes(values[$1], values[$0]) : precedes(values[$0], values[$1])
            }.map { rows[$0] }
        }
        switch key {
        case .trouble:
            return sorted(by: \.trouble) { first, second in
                first.map { first in second.map { $0 < first } ?? true } ?? false
            }
        case .name: return sorted(by: { $0.name.lowercased() }, <)
        case .title: return sorted(by: { $0.title.lowercased() }, <)
        case .state: return sorted(by: \.state.rawValue, <)
        case .viewers: return sorted(by: \.viewers, <)
        case .bitRate: return sorted(by: \.bitRate, <)
        case .loss: return sorted(by: \.loss, <)
        case .restarts: return sorted(by: \.restarts, <)
        }
    }

    private func write(_ row: Row, isClosed: Bool, hasToken: Bool, into writer: inout JSONWriter) {
        let trouble = row.trouble.map { trouble in
            let status = row.handle.status
            return trouble.sentence(of: status, showing: status.messageFilter(hasToken: hasToken))
        }
        writer.member("name", row.name)
        writer.member("title", row.title)
        writer.member("group", row.group)
        writer.member("number", row.number)
        writer.member("state", row.state.rawValue)
        writer.member("trouble", trouble ?? "")
        writer.member("viewers", row.viewers)
        writer.member("bitRate", row.bitRate)
        writer.member(named: "loss", decimal: "\(row.loss)")
        writer.member("restarts", row.restarts)
        writer.member("closed", isClosed)
    }
}

extension ImportedChannels {
    /// How many of those that a reader may see are not among the listed `names`.
    func unlistedCount(beside names: [String], hasToken: Bool) -> Int {
        max(0, channels.count - (hasToken ? 0 : closedCount) - names.count { index(of: $0) != nil })
    }
}
