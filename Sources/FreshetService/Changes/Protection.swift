import FreshetCore
import FreshetEngine

/// The restrictions that the API has put on the channel of one name.
///
/// The record does not depend on the channel or on its other changes. Only a request or an edit of the service file that
/// names a setting changes that setting here.
struct Protection {
    private struct Entry {
        /// The value of a flag or a secret. For a key file it is the digest of the path, and for an output the digests of
        /// those items of the service file that stay on. So no saved value names a file or a destination.
        var value: JSON5Value
        /// The digest of the service file's value that it replaces.
        var replaced: String?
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
            case .output: entry.value.items.isEmpty ? "\(setting) is off" : "part of \(setting) is off"
            default: "its own \(setting)"
            }
        }
        return parts.joined(separator: ", ")
    }

    /// A request gives `setting` a `value`, while the service file has `own` for it. Returns true when the record and that
    /// file say it all, so that it needs no place among the channel's other changes.
    mutating func take(_ setting: String, _ value: JSON5Value, over own: JSON5Value?) -> Bool {
        guard let kind = ProtectedSetting(setting) else { return false }
        let own = own?.isNull == true ? nil : own
        // A channel loses its key only with its source, and an output that the file lacks is off already.
        if setting == "publish-key" && value.isNull || kind == .output && own == nil && value.isOff {
            return false
        }
        let former = entries.removeValue(forKey: setting)
        if own?.items.map(\.digest) == value.items.map(\.digest) { return true }
        guard let kept = Protection.restriction(setting, value, over: own) else { return false }
        entries[setting] = Entry(value: kept, replaced: own?.digest ?? former?.replaced)
        if case .keyFile = kind { return false }
        return true
    }

    /// Takes a setting of a change in format 1 or 2, which has replaced the file's value with the digest `replaced`.
    /// Returns true when the change no longer needs it.
    mutating func migrate(_ setting: String, _ value: JSON5Value, replaced: String?, over own: JSON5Value?)
        -> Bool
    {
        guard let kind = ProtectedSetting(setting), entries[setting] == nil else { return false }
        if own?.digest == replaced { return take(setting, value, over: own) }
        guard value.digest != replaced, kind != .output || replaced != nil && value.isOff,
            let kept = Protection.restriction(setting, value, over: own)
        else { return false }
        entries[setting] = Entry(value: kept, replaced: replaced)
        if case .keyFile = kind { return false }
        return true
    }

    /// What an entry keeps of `value`; `nil` unless that restricts the channel.
    private static func restriction(_ setting: String, _ value: JSON5Value, over own: JSON5Value?)
        -> JSON5Value?
    {
        func digest(of item: JSON5Value) -> JSON5Value {
            JSON5Value(content: .string(item.digest), location: value.location)
        }
        switch ProtectedSetting(setting) {
        case .flag: return ProtectedSetting.closes(setting, with: value) ? value : nil
        case .secret: return value.scalarText == nil ? nil : value
        case .keyFile: return value.scalarText == nil ? nil : digest(of: value)
        case .output:
            let items = value.isOff ? [] : value.items
            let ownDigests = Set((own?.items ?? []).map(\.digest))
            guard items.allSatisfy({ ownDigests.contains($0.digest) }) else { return nil }
            return JSON5Value(content: .array(items.map(digest)), location: value.location)
        case nil: return nil
        }
    }

    /// Follows the service file, which has the `original` settings. Returns those that an edit has replaced.
    ///
    /// Leaving a setting out of the file opens nothing. A secret also stays when the file gets its former value back.
    mutating func follow(_ original: JSON5Value) -> [String] {
        var lost: [String] = []
        for (setting, entry) in entries {
            let own = original[setting].flatMap { $0.isNull ? nil : $0.digest }
            let kind = ProtectedSetting(setting)
            if own == entry.replaced { continue }
            if own == nil, kind == .output {
                entries[setting] = nil
            } else if own == nil && kind == .flag || entry.replaced == Protection.unknownDigest {
                entries[setting]?.replaced = own
            } else if own != nil {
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
                let kept = Set(entry.value.items.map(\.scalarText))
                guard var value = result[setting] else { continue }
                value.content = .array(value.items.filter { kept.contains($0.digest) })
                result.set(setting, to: value.items.isEmpty ? nil : value)
            case .keyFile(let outputs):
                if settings[setting]?.digest == entry.value.scalarText { continue }
                for output in outputs { result.set(output, to: nil) }
            default:
                result.set(setting, to: entry.value)
                if setting == "token" { result.set("token-file", to: nil) }
            }
        }
        return result
    }
}
