import FreshetCore
import FreshetEngine

/// All changes of the API and its records of protection, each for one channel, and their format in the state file.
struct SavedChanges {
    private static let version = 3

    /// In the order in which the channels were first changed.
    var all: [ChannelChange] = []
    /// By name. None is empty.
    private(set) var protection: [String: Protection] = [:]

    init() {}

    /// Reads `bytes`, the content of the state file at `path`.
    init(parsing bytes: [UInt8], path: String) throws(PipelineError) {
        func unusable(_ problem: String) -> PipelineError {
            .usage(
                "the API's state file \(path) \(problem); restore it, or move it away to do without its changes"
            )
        }
        if bytes.isEmpty { throw unusable("is empty") }
        guard let text = String(validating: bytes, as: UTF8.self) else { throw unusable("is not UTF-8") }
        let root: JSON5Value
        // Its values have the rights of a request.
        do { root = try JSON5Parser.parse(text, file: FolderRule.bodyName) } catch {
            throw unusable("is damaged in line \(error.location.line)")
        }
        guard let version = root["version"]?.scalarText.flatMap({ Int($0) }), version >= 1 else {
            throw unusable("has no format version")
        }
        guard version <= SavedChanges.version else {
            throw .usage(
                "the API's state file \(path) has format version \(version), and this Freshet reads up to "
                    + "\(SavedChanges.version); upgrade, or move the file away to do without its changes")
        }
        let hasRecords = version >= 3
        guard case .array(let entries)? = root["channels"]?.content,
            case .array(let records)? = hasRecords ? root["protection"]?.content : .array([]),
            root.members?.count == (hasRecords ? 3 : 2)
        else {
            let lists = hasRecords ? "lists of channels and of protection" : "a list of channels"
            throw unusable("must have a version and \(lists), and nothing else")
        }
        for entry in records {
            guard let record = Protection(entry: entry), protection[record.name] == nil else {
                throw unusable("is damaged in line \(entry.location.line)")
            }
            keep(record)
        }
        var names: Set<String> = []
        for entry in entries {
            guard let change = ChannelChange(entry: entry), names.insert(change.name).inserted else {
                throw unusable("is damaged in line \(entry.location.line)")
            }
            all.append(change)
        }
    }

    var isEmpty: Bool { all.isEmpty && protection.isEmpty }

    /// The records of protection, in the order of their names.
    var records: [Protection] { protection.values.sorted { $0.name < $1.name } }

    /// The content of the state file: JSON, with a line for each change and each record.
    var text: String {
        // Earlier releases can read a file that needs nothing of a later version.
        let version = !protection.isEmpty ? 3 : all.contains { $0.replaced != nil } ? 2 : 1
        func list(_ name: String, _ lines: [String]) -> String {
            ",\"\(name)\":[\n" + lines.joined(separator: ",\n") + "\n]"
        }
        return "{\"version\":\(version)" + list("channels", all.map(\.text))
            + (protection.isEmpty ? "" : list("protection", records.map(\.text))) + "}\n"
    }

    /// The record of the channel `name`, which may be empty.
    func protection(of name: String) -> Protection { protection[name] ?? Protection(name: name) }

    /// Replaces the record of a channel.
    mutating func keep(_ record: Protection) { protection[record.name] = record.isEmpty ? nil : record }

    /// Follows a service file with the `originals` of its channels. Returns a sentence for each change that it replaces.
    mutating func follow(_ originals: [String: JSON5Value]) -> [String] {
        var sentences: [String] = []
        func note(_ what: String, of name: String) {
            let cause = originals[name] == nil ? "no longer has it" : "has new settings for it"
            sentences.append(
                "channel \(name): the service file \(cause), so the API's \(what) no longer applies")
        }
        for change in exchange(&all, with: []) {
            let original = originals[change.name]
            var record = protection(of: change.name)
            let moved = change.migrate(into: &record, over: original)
            keep(record)
            let rest = change.rebased(on: original)?.keeping(over: original) { !moved.contains($0) }
            if let rest { all.append(rest) }
            let lost = change.settingNames.filter { !moved.contains($0) && rest?.patch?[$0] == nil }
            if change.patch == nil, rest == nil { note("removal", of: change.name) }
            if !lost.isEmpty { note("change (\(lost.joined(separator: ", ")))", of: change.name) }
        }
        for var record in records {
            guard let original = originals[record.name] else { continue }
            let lost = record.follow(ChannelDefinition.expanded(original))
            if !lost.isEmpty { note("protection (\(lost.joined(separator: ", ")))", of: record.name) }
            keep(record)
        }
        return sentences
    }

    /// The change of the channel `name`.
    subscript(name: String) -> ChannelChange? {
        get { all.first { $0.name == name } }
        set {
            let range = all.firstIndex { $0.name == name }.map { $0..<$0 + 1 } ?? all.count..<all.count
            all.replaceSubrange(range, with: newValue.map { [$0] } ?? [])
        }
    }
}
