import FreshetCore
import FreshetEngine

/// What the API has made of one channel, relative to the service file, beside its ``Protection``.
///
/// It holds only what requests have set. The rest is read from the service file each time, so that file's secrets are not
/// copied, and a saved value never has the rights of that file.
struct ChannelChange {
    let name: String
    /// The digest of the service file's settings for the channel at the time; `nil` if it had none.
    let base: String?
    /// A merge patch (RFC 7396) on those settings; `nil` for a channel that was removed.
    let patch: JSON5Value?
    /// The digest of each of the service file's values that the patch replaces; `nil` in format version 1.
    let replaced: [String: String]?
    /// Its line in the state file.
    let text: String

    init(name: String, base: String?, patch: JSON5Value?, replaced: [String: String]?) {
        self.name = name
        self.base = base
        self.patch = patch
        self.replaced = replaced
        let digests = replaced?.sorted(by: <).map { JSON5Value.quoted($0) + ":" + JSON5Value.quoted($1) }
        let replaces = digests.map { "\"replaces\":{\($0.joined(separator: ","))}," } ?? ""
        let file = base.map { "\"file\":\(JSON5Value.quoted($0))," } ?? ""
        let change = patch.map { "\"settings\":" + $0.jsonText } ?? "\"removed\":true"
        text = "{\"name\":\(JSON5Value.quoted(name)),\(file)\(replaces)\(change)}"
    }

    /// The change that gives a channel `settings`, or removes it, while the service file has `original` for it.
    init(name: String, settings: JSON5Value?, original: JSON5Value?) {
        let original = original.map(ChannelDefinition.expanded)
        self.init(
            name: name,
            patch: settings.map { ChannelChange.patch(from: original, to: ChannelDefinition.expanded($0)) },
            over: original)
    }

    /// The change by `patch` of what the service file has now.
    init(name: String, patch: JSON5Value?, over original: JSON5Value?) {
        let original = original.map(ChannelDefinition.expanded)
        var replaced: [String: String] = [:]
        for member in patch?.members ?? [] {
            replaced[member.name] = original?[member.name]?.digest
        }
        self.init(
            name: name, base: original?.digest, patch: patch,
            replaced: original == nil ? nil : replaced)
    }

    /// Reads an entry of the state file; `nil` if it is none.
    init?(entry: JSON5Value) {
        let digests = entry["replaces"]?.members?.map { ($0.name, $0.value.scalarText ?? "") }
        let names = Set(entry.members?.map(\.name) ?? []).subtracting(digests == nil ? [] : ["replaces"])
        let (base, patch) = (entry["file"]?.scalarText, entry["settings"])
        let isRemoval = names == ["name", "file", "removed"] && entry["removed"]?.scalarText == "true"
        let isPatch = names.isSubset(of: ["name", "file", "settings"]) && patch?.members != nil
        guard let name = entry["name"]?.scalarText, isRemoval || isPatch,
            names.contains("file") == (base != nil)
        else { return nil }
        self.init(
            name: name, base: base, patch: patch,
            replaced: digests.map { Dictionary($0) { first, _ in first } })
    }

    /// True when the service file, which now has `original` for the channel, has not changed it since.
    func applies(to original: JSON5Value?) -> Bool {
        base == original.map(ChannelDefinition.expanded)?.digest
    }

    /// The settings that it sets or removes.
    var settingNames: [String] { patch?.members?.map(\.name) ?? [] }

    /// What remains of it now that the service file has `original`; `nil` for nothing.
    ///
    /// The file wins for each setting that it has changed, and for a channel that it has dropped or taken over. A change of
    /// format version 1 cannot tell which settings have changed, and gives way whole.
    func rebased(on original: JSON5Value?) -> ChannelChange? {
        if applies(to: original) {
            return replaced == nil ? ChannelChange(name: name, patch: patch, over: original) : self
        }
        guard let original = original.map(ChannelDefinition.expanded), let replaced else { return nil }
        if patch == nil { return ChannelChange(name: name, patch: nil, over: original) }
        return keeping(over: original) { original[$0]?.digest == replaced[$0] }
    }

    /// This change with only some of its settings; `nil` if it then leaves the file's `original` as it is.
    func keeping(over original: JSON5Value?, _ isKept: (String) -> Bool) -> ChannelChange? {
        guard let patch, let members = patch.members?.filter({ isKept($0.name) }) else { return self }
        if members.isEmpty, original != nil { return nil }
        return ChannelChange(
            name: name, patch: JSON5Value(content: .object(members), location: patch.location), over: original
        )
    }

    /// Gives `protection` the restrictions that formats 1 and 2 have among the changes. Returns the settings that it takes.
    func migrate(into protection: inout Protection, over original: JSON5Value?) -> [String] {
        let settings = original.map(ChannelDefinition.expanded)
        return (patch?.members ?? []).compactMap { member in
            let own = settings?[member.name]
            var digest = replaced?[member.name]
            if replaced == nil, base != nil {
                digest = applies(to: original) ? own?.digest : Protection.unknownDigest
            }
            return protection.migrate(member.name, member.value, replaced: digest, over: settings)
                ? member.name : nil
        }
    }

    /// The channel's settings, given the service file's `original`; `nil` for a channel that was removed.
    func settings(over original: JSON5Value?) -> JSON5Value? {
        patch.map { patch in original.map { ChannelDefinition.expanded($0).merging(patch) } ?? patch }
    }

    private static func patch(from original: JSON5Value?, to settings: JSON5Value) -> JSON5Value {
        guard let before = original?.members, let after = settings.members else { return settings }
        let removed = before.filter { settings[$0.name] == nil }.map {
            (name: $0.name, value: JSON5Value(content: .null, location: settings.location))
        }
        let requested = after.filter { $0.value.isFromRequest || original?[$0.name] == nil }.map {
            (name: $0.name, value: patch(from: original?[$0.name], to: $0.value))
        }
        // An object that was sent back as it was shown changes nothing.
        let changed = requested.filter {
            $0.value.members?.isEmpty != true || original?[$0.name]?.members == nil
        }
        return JSON5Value(object: changed + removed, at: settings.location)
    }
}
