import FreshetCore
import FreshetEngine

/// The restrictions that the API has put on the channel of one name.
///
/// The record does not depend on the channel or on its other changes. Only a request or an edit of the service file that
/// names a setting changes that setting here.
struct Protection {
    private struct Entry {
        /// The value of a flag or a secret. For a key file it is the digest of the path, and for an output the digests of
        /// the service file's values that are off. So no saved value names a file or a destination.
        var value: JSON5Value
        /// The digest of the service file's value that it replaces.
        var replaced: String?

        var offDigests: Set<String> { Set(value.items.compactMap(\.scalarText)) }
    }

    /// Stands for the digest of whichever value the service file has next.
    static let unknownDigest = "unknown"

    let name: String
    private var entries: [String: Entry] = [:]

    init(name: String) { self.name = name }

    /// Reads a line of the state file; `nil` if it is no record.
    init?(entry: JSON5Value) {
        guard let name = entry["name"]?.scalarText, let settings = entry["settings"]?.members,
            let replaced = entry["replaces"], replaced.members != nil, entry.members?.count == 3
        else { return nil }
        self.name = name
        for member in settings {
            let isValid =
                switch ProtectedSetting(member.name) {
                case .flag: ProtectedSetting.closes(member.name, with: member.value)
                case .secret, .keyFile: member.value.scalarText != nil
                case .output: member.value.items.allSatisfy { $0.scalarText != nil }
                case nil: false
                }
            guard isValid else { return nil }
            entries[member.name] = Entry(value: member.value, replaced: replaced[member.name]?.scalarText)
        }
    }

    /// Its line in the state file.
    var text: String {
        let sorted = entries.sorted { $0.key < $1.key }
        let values = sorted.map { JSON5Value.quoted($0) + ":" + $1.value.jsonText }
        let digests = sorted.compactMap { setting, entry in
            entry.replaced.map { JSON5Value.quoted(setting) + ":" + JSON5Value.quoted($0) }
        }
        return "{\"name\":\(JSON5Value.quoted(name)),\"settings\":{\(values.joined(separator: ","))},"
            + "\"replaces\":{\(digests.joined(separator: ","))}}"
    }

    var isEmpty: Bool { entries.isEmpty }
    var settingNames: [String] { entries.keys.sorted() }

    /// True when viewers need a token.
    var requiresToken: Bool { entries["access"] != nil }

    /// What it holds, without secrets.
    var summary: String {
        let parts = entries.sorted { $0.key < $1.key }.map { setting, entry in
            switch ProtectedSetting(setting) {
            case .flag: "\(setting): \(entry.value.jsonText)"
            case .output where setting == "to":
                entry.offDigests.count == 1
                    ? "1 destination off" : "\(entry.offDigests.count) destinations off"
            case .output: "\(setting) off"
            case .keyFile: "\(setting) required"
            default: "its own \(setting)"
            }
        }
        return parts.joined(separator: ", ")
    }

    /// Its part that applies to a pipeline, whose other settings are parameters with any meaning.
    var forPipeline: Protection {
        var part = self
        part.entries = entries.filter { ProtectedSetting.ofPipelines.contains($0.key) }
        return part
    }

    /// True when it lifts none of the restrictions of `other`.
    func includes(_ other: Protection) -> Bool {
        other.entries.allSatisfy { setting, entry in
            guard let own = entries[setting] else { return false }
            return ProtectedSetting(setting) != .output || own.offDigests.isSuperset(of: entry.offDigests)
        }
    }

    /// A request gives `setting` a `value`, while the service file has the `original` settings. Returns true when the
    /// record and that file say it all, so that it needs no place among the channel's other changes.
    mutating func take(_ setting: String, _ value: JSON5Value, over original: JSON5Value?) -> Bool {
        guard let kind = ProtectedSetting(setting),
            original?["pipeline"] == nil || ProtectedSetting.ofPipelines.contains(setting)
        else { return false }
        let own = Protection.value(of: setting, in: original)
        if kind == .output {
            let isOwn = take(output: setting, value, over: own)
            return original != nil && isOwn
        }
        // A channel loses its key only with its source.
        if setting == "publish-key", value.isNull { return false }
        if let other = ["token": "token-file", "token-file": "token"][setting], !value.isNull {
            entries[other] = nil
        }
        let former = entries.removeValue(forKey: setting)
        if original?[setting]?.digest == value.digest { return true }
        guard keep(setting, value, replacing: own?.digest ?? former?.replaced) else {
            // A flag that the file lacks returns to its default.
            return former != nil && own == nil && value.flag != nil
        }
        return kind == .flag || kind == .secret
    }

    /// Returns true when `value` asks for nothing beyond the service file's `own`.
    private mutating func take(output setting: String, _ value: JSON5Value, over own: JSON5Value?) -> Bool {
        let wanted = Set(value.isOff ? [] : value.items.map(\.digest))
        let ownItems = Set(own.map { $0.isOff ? [] : $0.items.map(\.digest) } ?? [])
        var off = entries[setting]?.offDigests ?? []
        // Another destination takes the place of the file's for good. Another recording or tree is an ordinary change.
        if wanted.isEmpty || setting == "to" { off.formUnion(ownItems) }
        setOff(off.subtracting(wanted), of: setting, at: value.location)
        return wanted.isSubset(of: ownItems)
    }

    /// Takes a setting of a change in format 1 or 2, which has replaced the file's value with the digest `replaced`.
    /// Returns true when the change no longer needs it.
    mutating func migrate(
        _ setting: String, _ value: JSON5Value, replaced: String?, over original: JSON5Value?
    )
        -> Bool
    {
        guard let kind = ProtectedSetting(setting), entries[setting] == nil,
            setting != "token-file" || entries["token"] == nil
        else { return false }
        if original?[setting]?.digest == replaced { return take(setting, value, over: original) }
        guard kind == .output else {
            return value.digest != replaced && keep(setting, value, replacing: replaced)
                && (kind == .flag || kind == .secret)
        }
        guard let replaced, value.isOff else { return false }
        // The items of the file's value are known only once the file has it again.
        entries[setting] = Entry(
            value: JSON5Value(content: .array([]), location: value.location), replaced: replaced)
        return true
    }

    /// Enters `value` if it restricts the channel, and returns whether it does.
    private mutating func keep(_ setting: String, _ value: JSON5Value, replacing replaced: String?) -> Bool {
        var kept = value
        switch ProtectedSetting(setting) {
        case .flag where ProtectedSetting.closes(setting, with: value): break
        case .secret where value.scalarText != nil: break
        case .keyFile where value.scalarText != nil: kept.content = .string(value.digest)
        default: return false
        }
        entries[setting] = Entry(value: kept, replaced: replaced)
        return true
    }

    private mutating func setOff(_ digests: Set<String>, of setting: String, at location: SourceLocation) {
        let items = digests.sorted().map { JSON5Value(content: .string($0), location: location) }
        entries[setting] =
            items.isEmpty ? nil : Entry(value: JSON5Value(content: .array(items), location: location))
    }

    /// What the service file has for `setting`. A tree's token may be in a file.
    private static func value(of setting: String, in original: JSON5Value?) -> JSON5Value? {
        let names = setting == "token" ? [setting, "token-file"] : [setting]
        return names.compactMap { original?[$0] }.first { !$0.isNull }
    }

    /// Follows the service file, which has the `original` settings. Returns those that an edit has replaced.
    ///
    /// Leaving a setting out of the file opens nothing. A secret also stays when the file gets its former value back.
    mutating func follow(_ original: JSON5Value) -> [String] {
        var lost: [String] = []
        for (setting, entry) in entries {
            let own = Protection.value(of: setting, in: original)
            let kind = ProtectedSetting(setting)
            let isKnown = entry.replaced != Protection.unknownDigest
            if kind == .output {
                guard let own, entry.replaced != nil else { continue }
                let isSame = !isKnown || own.digest == entry.replaced
                setOff(Set(isSame ? own.items.map(\.digest) : []), of: setting, at: entry.value.location)
            } else if own == nil && kind == .flag || !isKnown {
                entries[setting]?.replaced = own?.digest
            } else if let own, own.digest != entry.replaced {
                entries[setting] = nil
                lost.append(setting)
            }
        }
        return lost.sorted()
    }

    /// Turns the outputs on again.
    mutating func restoreOutputs() { entries = entries.filter { ProtectedSetting($0.key) != .output } }

    /// Forgets a stream key that replaces none of the service file. Whoever adds the channel again must give a key.
    mutating func forgetOwnKey() {
        if entries["publish-key"]?.replaced == nil { entries["publish-key"] = nil }
    }

    /// The channel's `settings` with these restrictions.
    func applied(to settings: JSON5Value) -> JSON5Value {
        var result = settings
        for (setting, entry) in entries.sorted(by: { $0.key < $1.key }) {
            switch ProtectedSetting(setting) {
            case .output:
                guard var value = result[setting] else { continue }
                let off = entry.offDigests
                let kept = value.items.filter { !off.contains($0.digest) }
                if kept.count == value.items.count { continue }
                value.content = .array(kept)
                result.set(setting, to: kept.isEmpty ? nil : value)
            case .keyFile(let outputs):
                if settings[setting]?.digest == entry.value.scalarText { continue }
                for output in outputs { result.set(output, to: nil) }
            default: result.set(setting, to: entry.value)
            }
        }
        // Whoever has turned the recording off does not want one for the service file's `rewind` in its place.
        if settings["record"] != nil, result["record"] == nil, !result.isRequested("rewind") {
            result.set("rewind", to: nil)
        }
        if entries["token"] != nil, result.hasAny(of: ["tree", "name"]) { result.set("token-file", to: nil) }
        return result
    }
}
