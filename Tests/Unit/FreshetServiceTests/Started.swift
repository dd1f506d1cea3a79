import FreshetCore
import FreshetEngine
import Testing

@testable import FreshetService

/// The channels of a service, without their runs.
final class Started {
    let editor: ChannelEditor
    let lineup: ChannelLineup
    var channels: [String: ChannelDefinition]

    init(_ read: ServiceConfiguration) throws {
        let log = ServiceLog()
        log.level = .error
        editor = ChannelEditor(read, log: log)
        lineup = try editor.lineup(for: read)
        editor.adopt(lineup, of: read)
        channels = Dictionary(uniqueKeysWithValues: lineup.channels.map { ($0.name, $0) })
    }

    /// Returns the refusal, or "".
    @discardableResult
    func send(_ method: String, _ name: String, _ body: String = "{}") throws -> String {
        let value = try JSON5Parser.parse(body, file: FolderRule.bodyName)
        let edits: [String: ChannelEditor.Edit] = [
            "put": .put(value, mustBeNew: false), "add": .put(value, mustBeNew: true),
            "patch": .patch(value),
            "delete": .delete, "revert": .revert,
        ]
        let edit = try #require(edits[method])
        do { channels[name] = try editor.make(edit, of: name, earlier: channels[name]) { _ in } } catch {
            return "\(error.status) \(error.message)"
        }
        return ""
    }

    func shown(_ name: String) -> String { MaskedSettings(of: channels[name]).shown.jsonText }
    var settings: [String: String] { channels.mapValues { $0.value.jsonText(sortsMembers: true) } }
}
