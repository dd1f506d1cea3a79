import FreshetCore
import FreshetEngine
import FreshetNet

/// A channel's settings as the API shows them, and the way back from what a client returns.
///
/// A value that comes back as it was shown stands for the channel's own. So it keeps its secret, and it still counts as
/// the service file's if it came from there.
struct MaskedSettings {
    private static let mask = "***"
    /// These are shown as they are.
    private static let labels = Set(["title", "announce", "group", "number", "tvg-id", "tvg-name"])
    /// A command may have a secret anywhere.
    private static let commands: Set = ["hook", "pipeline", "filter"]

    private let own: JSON5Value?

    /// The settings of `definition`; without one, there is nothing that a mask could stand for.
    init(of definition: ChannelDefinition?) {
        own = definition.map { definition in
            let value = ChannelDefinition.expanded(definition.value)
            // The API's `access: "open"` has no effect, and a closed service would refuse it.
            let members = (value.members ?? []).filter { $0.name != "access" || definition.access != nil }
            return JSON5Value(content: .object(members), location: value.location)
        }
    }

    /// The settings without their secrets.
    var shown: JSON5Value {
        own.map { MaskedSettings.masked($0) }
            ?? JSON5Value(content: .null, location: SourceLocation(file: "", line: 1, column: 1))
    }

    /// `value`, which is that of the setting `name`, without its secrets.
    private static func masked(_ value: JSON5Value, name: String = "") -> JSON5Value {
        var result = value
        switch value.content {
        case .null, .boolean: break
        case .array(let items): result.content = .array(items.map { masked($0, name: name) })
        case .object(let members):
            let members = members.map { ($0.name, masked($0.value, name: $0.name)) }
            result = JSON5Value(object: members, at: value.location)
        case .string(let text), .number(let text):
            let shown = masked(text, name: name)
            if shown != text { result.content = .string(shown) }
        }
        return result
    }

    private static func masked(_ text: String, name: String) -> String {
        if labels.contains(name) { return text }
        if name == "header", let colon = text.firstIndex(of: ":") { return text[...colon] + " " + mask }
        return commands.contains(name) || SafeText.hasSecret(name + "=value") ? mask : SafeText.line(text)
    }

    /// The settings of `request`, with the channel's own in place of those that are as they were shown. Throws for a mask
    /// that stands for nothing.
    func restoring(_ request: JSON5Value) throws(PipelineError) -> JSON5Value {
        try MaskedSettings.restoringMembers(of: ChannelDefinition.expanded(request), from: own)
    }

    private static func restoringMembers(of request: JSON5Value, from own: JSON5Value?) throws(PipelineError)
        -> JSON5Value
    {
        guard var members = request.members else { return request }
        for index in members.indices {
            let name = members[index].name
            members[index].value = try restoring(members[index].value, from: own?[name], name: name)
        }
        return JSON5Value(content: .object(members), location: request.location)
    }

    private static func restoring(_ request: JSON5Value, from own: JSON5Value?, name: String)
        throws(PipelineError) -> JSON5Value
    {
        if request.members != nil { return try restoringMembers(of: request, from: own) }
        let ownItems = own?.items ?? []
        let shown = ownItems.map { masked($0, name: name).scalarText }
        if let own, !shown.contains(nil), shown == request.items.map(\.scalarText) { return own }
        let secrets = Dictionary(grouping: ownItems.indices) { shown[$0] }
        let sent = Dictionary(grouping: request.items, by: \.scalarText)
        var usedCounts: [String: Int] = [:]
        var items = request.items
        for index in items.indices {
            guard let text = items[index].scalarText, !labels.contains(name), text.contains(mask),
                secrets[text] != nil || masked(text, name: name) == text
            else { continue }
            // A header of the service file must not become the request's own, which could go to any server.
            guard let indices = secrets[text], indices.count == sent[text]?.count,
                name != "header" || own?.isFromRequest == true
            else {
                throw .usage(
                    "\(name) has changed and still has a masked secret; send all of it, or leave it as it was shown",
                    at: request.location)
            }
            items[index].content = ownItems[indices[usedCounts[text, default: 0]]].content
            usedCounts[text, default: 0] += 1
        }
        guard case .array = request.content else { return items[0] }
        return JSON5Value(content: .array(items), location: request.location)
    }
}
