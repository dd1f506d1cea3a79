import FreshetCore
import FreshetEngine

/// All changes of the API, one for each channel, and their format in the state file.
struct SavedChanges {
    private static let version = 2

    /// In the order in which the channels were first changed.
    var all: [ChannelChange] = []

    init(_ all: [ChannelChange] = []) { self.all = all }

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
        guard case .array(let entries)? = root["channels"]?.content, root.members?.count == 2 else {
            throw unusable("must have a version and a list of channels, and nothing else")
        }
        var names: Set<String> = []
        for entry in entries {
            guard let change = ChannelChange(entry: entry), names.insert(change.name).inserted else {
                throw unusable("is damaged in line \(entry.location.line)")
            }
            all.append(change)
        }
    }

    /// The content of the state file: JSON, with a line for each channel.
    var text: String {
        // Earlier releases can read a file that needs nothing of version 2.
        let version = all.contains { $0.replaced != nil } ? SavedChanges.version : 1
        return "{\"version\":\(version),\"channels\":[\n" + all.map(\.text).joined(separator: ",\n")
            + "\n]}\n"
    }

    /// The change of the channel `name`.
    subscript(name: String) -> ChannelChange? {
        get { all.first { $0.name == name } }
        set {
            let place = all.firstIndex { $0.name == name }.map { $0..<$0 + 1 } ?? all.count..<all.count
            all.replaceSubrange(place, with: newValue.map { [$0] } ?? [])
        }
    }
}
