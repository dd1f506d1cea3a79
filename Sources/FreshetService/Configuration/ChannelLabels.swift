import FreshetCore
import FreshetEngine
import FreshetNet

/// What `/channels.m3u` says of a channel beside its title. Each is empty when it is not set.
struct ChannelLabels: Sendable, Equatable {
    /// The settings, and their attributes in an M3U list.
    static let names: [(setting: String, attribute: String)] = [
        ("tvg-id", "tvg-id"), ("tvg-name", "tvg-name"), ("logo", "tvg-logo"),
        ("number", "tvg-chno"), ("group", "group-title"),
    ]

    private var texts: [String: String] = [:]

    init() {}

    /// Takes them from `settings`, except those that are the `parameters` of a pipeline file.
    init(_ settings: inout Settings, except parameters: [String] = []) throws(PipelineError) {
        for (name, _) in ChannelLabels.names where !parameters.contains(name) {
            texts[name] = try settings.text(name)?.text
        }
    }

    /// The value of the setting `name`.
    subscript(name: String) -> String {
        get { texts[name] ?? "" }
        set { texts[name] = newValue.isEmpty ? nil : newValue }
    }

    /// ` name="value"`. M3U has no escapes, so a quotation mark becomes an apostrophe.
    static func attribute(_ name: String, _ value: String) -> String {
        let bytes = SafeText.escaped(value).utf8.map { $0 == UInt8(ascii: "\"") ? UInt8(ascii: "'") : $0 }
        return " \(name)=\"\(String(decoding: bytes, as: UTF8.self))\""
    }

    /// The `#EXTINF` line of the channel `name`, with its end.
    func line(name: String, title: String) -> String {
        var line = "#EXTINF:-1"
        for (setting, attribute) in ChannelLabels.names {
            if let text = texts[setting] ?? (setting == "tvg-id" ? name : nil) {
                line += ChannelLabels.attribute(attribute, text)
            }
        }
        return line + ",\(SafeText.escaped(title))\n"
    }
}
