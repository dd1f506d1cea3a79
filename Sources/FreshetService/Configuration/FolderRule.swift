import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet
import Glibc

/// What a channel of the API may name: network URLs, and files in the configured folders.
///
/// This check refuses a request at once. The channel's `FileRule` checks each file again when it is opened.
///
/// An option whose value is text is refused unless its help says what kind of value it takes, and that kind is known
/// here. So a new option is safe without a change to this file.
struct FolderRule: Sendable {
    /// FFmpeg's other schemes, such as `file:`, `concat:` and `unix:`, reach local files.
    private static let schemes = Set(
        URLParts.Schemes.stream.names + URLParts.Schemes.push.names + ["http", "https", "rtsp", "rtsps"])
    /// What help calls values that name no file and no program.
    private static let plainValues: Set<String> = [
        "ADDRESS:PORT", "FACTOR", "HEADER", "LANGUAGE", "LIST", "N", "NAME", "SCHEME", "SIZE", "TEXT",
        "-TIME|start",
        "TITLE", "TOKEN", "auto|NAME",
    ]

    /// What a request's body is called in locations.
    static let bodyName = "body"

    /// The folders, and the service's secrets.
    var limits: FileLimits
    /// The secrets that a patched channel keeps from the service file.
    private var inheritedKeys: Set<String> = []

    /// Absolute paths without links, each ending in a slash.
    var folders: [String] { limits.folders }

    /// A rule for `folders` as they are.
    init(folders: [String]) { limits = FileLimits(folders: folders) }

    /// A rule for the folders that `settings` name, which must exist.
    init(_ settings: [Setting]) throws(PipelineError) {
        let folders = try settings.map { setting throws(PipelineError) in
            guard access(setting.text + "/.", F_OK) == 0 else {
                let reason = String(cString: strerror(errno))
                throw PipelineError(
                    .failure, "the folder \(setting.text) cannot be used: \(reason)", at: setting.location)
            }
            let real = RealPath.of(setting.text)
            return real == "/" ? real : real + "/"
        }
        self.init(folders: folders)
    }

    /// This rule for the channel with `settings`.
    func forChannel(_ settings: JSON5Value) -> FolderRule {
        var rule = self
        rule.inheritedKeys = ChannelDefinition.inheritedKeys(in: settings)
        return rule
    }

    /// The error for a setting that the API may not use.
    static func refusal(of setting: Setting) -> PipelineError {
        .usage(
            "\(setting.name) cannot be set through the API; set it in the service file", at: setting.location)
    }

    /// An option of a command, checked by what kind of value it takes.
    func option(_ setting: Setting) throws(PipelineError) -> Setting {
        var checked = setting
        for description in ChannelForm.allCases.map(\.description) {
            guard description.parameters.first(where: { $0.name == setting.name })?.kind == .text,
                let details = description.details[setting.name]
            else { continue }
            let kind = (details.valueName ?? "").filter { !"[]".contains($0) }
            if kind == "FILE" || kind == "DIR" {
                checked = try path(setting)
                // A recording's name may get a suffix, which must not take it out of the folder.
                var suffixed = checked
                suffixed.text += "-2"
                if kind == "FILE" { _ = try path(suffixed) }
            } else if kind == "auto|off|FILE" {
                if SubtitleChoice(setting.text).path != nil { checked = try path(setting) }
            } else if details.isLocation || kind == "URL" {
                checked = try location(setting)
            } else if !FolderRule.plainValues.contains(kind) {
                throw FolderRule.refusal(of: setting)
            }
        }
        return checked
    }

    /// A network URL, or a path.
    func location(_ setting: Setting) throws(PipelineError) -> Setting {
        guard let scheme = URLParts.scheme(of: setting.text) else { return try path(setting) }
        // FFmpeg takes a URL with a space in front for a path.
        guard FolderRule.schemes.contains(scheme), setting.text.first?.isWhitespace == false else {
            throw .usage("\(scheme):// cannot be used through the API", at: setting.location)
        }
        return setting
    }

    /// A path inside a folder. A relative one of a request is put into the first folder; one that a patched channel has
    /// from the service file stays where it is.
    func path(_ setting: Setting) throws(PipelineError) -> Setting {
        guard let first = folders.first else {
            throw .usage(
                "\(setting.name) names a file, and the service file gives the API no folders",
                at: setting.location)
        }
        var checked = setting
        let isRelative = setting.text.utf8.first != UInt8(ascii: "/")
        let isRequested = setting.location.file == FolderRule.bodyName
        if isRelative, isRequested { checked.text = first + setting.text }
        let base = isRelative && !isRequested ? RealPath.of(".") + "/" : ""
        guard isInside(base + checked.text) else {
            throw .usage(
                "\(setting.name) must be a path in \(folders.joined(separator: " or ")), without '..'",
                at: setting.location)
        }
        if limits.isSecret(checked.text, isFolder: true), isRequested || !inheritedKeys.contains(setting.text)
        {
            let use = isRequested ? "use it" : "use it with another source, backup or coordinator"
            throw .usage(
                "\(setting.name) names a file that is private to the service, so the API cannot \(use)",
                at: setting.location)
        }
        return checked
    }

    private func isInside(_ path: String) -> Bool {
        let parts = path.utf8.split(separator: UInt8(ascii: "/")).map { String(Substring($0)) }
        // A field of a recording's name may be empty, or contain a slash.
        func mayBeParent(_ part: String) -> Bool {
            Array(part.utf8).contains("..".utf8) || part.utf8.first == UInt8(ascii: ".") && part != "."
        }
        var existing = ""
        var rest = parts[...]
        var status = stat()
        while let part = rest.first, !part.utf8.contains(UInt8(ascii: "%")),
            lstat(existing + "/" + part, &status) == 0
        {
            existing += "/" + part
            rest = rest.dropFirst()
        }
        if existing.isEmpty { existing = "/" }
        // A link that leads nowhere is refused.
        return !rest.contains(where: mayBeParent) && access(existing, F_OK) == 0 && limits.contains(existing)
    }
}
