import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet

/// The settings that the service file gives to all entries of a list. Each applies to the entries that can use it.
struct ListSettings {
    /// Each entry has its own of these, or they would collide.
    private static let refused = [
        "source", "pipeline", "title", "tvg-id", "tvg-name", "number", "to", "tree", "name", "record", "http",
        "cache", "serve", "announce", "publish", "publish-key",
    ]

    /// The path of the list, as the service file has it.
    let file: Setting
    /// The logo and the group of entries that have none.
    let labels: ChannelLabels
    /// Whether the viewers of its entries need a token; `nil`: as the service says.
    let access: Access?
    private var members: [JSON5Member]
    /// The settings that each kind of source can use.
    private var byKind: [String: [JSON5Member]] = [:]
    /// The first error of each setting that some entry cannot use, and that entry's line.
    private(set) var refusals: [(name: String, line: Int, error: PipelineError)] = []
    /// A channel of each kind.
    private(set) var samples: [ChannelDefinition] = []

    /// Reads an item of `import`: a path, or an object with `file` and settings.
    init(_ value: JSON5Value) throws(PipelineError) {
        let object = value.members == nil ? JSON5Value(object: [("file", value)], at: value.location) : value
        var settings = try Settings(object, of: "import", declared: .list + .channel)
        guard let file = try settings.text("file") else {
            throw .usage("import needs file, the path of an M3U list", at: value.location)
        }
        if URLParts.scheme(of: file.text) != nil {
            throw .usage("import reads a file; download the list, and give its path", at: file.location)
        }
        self.file = file
        if let member = settings.members.first(where: { ListSettings.refused.contains($0.name) }) {
            throw .usage("\(member.name) cannot be set for all entries of a list", at: member.location)
        }
        labels = try ChannelLabels(&settings)
        // It stays among the members, for the entries' definitions.
        var copy = settings
        access = try copy.choice("access")
        let demand =
            settings.take("on-demand") ?? JSON5Value(content: .boolean(true), location: value.location)
        if demand.scalarText == "false" {
            throw .usage("imported channels run on demand", at: demand.location)
        }
        members =
            settings.members + [JSON5Member(name: "on-demand", location: demand.location, value: demand)]
    }

    /// The settings for `channel`, whose source is of `kind`. The first channel of each kind is checked in full.
    mutating func members(for channel: ImportedChannel, kind: String) throws(PipelineError) -> [JSON5Member] {
        if let usable = byKind[kind] { return usable }
        var channel = channel
        channel.settings = members.filter { $0.name != "streams" || channel.program == nil }
        while true {
            do {
                samples.append(try channel.definition())
                byKind[kind] = channel.settings
                return channel.settings
            } catch {
                let index = channel.settings.firstIndex { member in
                    ([member.location, member.value.location] + member.value.items.map(\.location))
                        .contains { $0 == error.location }
                }
                guard let index = index ?? cause(of: error, in: channel) else { throw error }
                let name = channel.settings.remove(at: index).name
                if !refusals.contains(where: { $0.name == name }) {
                    var error = error
                    error.message = channel.redacted(String(error.message.trimmingPrefix("channel ")))
                    refusals.append((name, channel.location.line, error))
                }
            }
        }
    }

    /// The setting without which `error`, which names no location of one, does not occur.
    private func cause(of error: PipelineError, in channel: ImportedChannel) -> Int? {
        channel.settings.indices.first { index in
            var without = channel
            without.settings.remove(at: index)
            do throws(PipelineError) { _ = try without.definition() } catch let other {
                return other.message != error.message
            }
            return true
        }
    }

    /// Throws for a setting that no entry can use.
    func check() throws(PipelineError) {
        let used = Set(byKind.values.joined().map(\.name))
        if let unused = refusals.first(where: { !used.contains($0.name) }) { throw unused.error }
    }
}
