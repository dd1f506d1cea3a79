internal import FreshetCore

/// What an SRT caller asks for: `publish:NAME:KEY`, `read:NAME[:TOKEN]`, or the same in the syntax of SRT's access
/// control guidelines, `#!::r=NAME,m=publish,s=KEY`.
struct SRTStreamID: Equatable {
    enum Mode { case publish, read }

    /// Why a stream ID cannot be served.
    enum Problem: Error {
        case missing, malformed
        /// `m=` is neither `publish` nor `request`.
        case unsupportedMode
        /// `t=` is not `stream`.
        case unsupportedType
    }

    private static let keyedPrefix = "#!::"

    let mode: Mode
    let channel: String
    /// A publisher's key or a reader's token; empty without one.
    let secret: String

    /// Reads `text`. Some programs pass on the percent escapes of the URL that it was typed in, so these are resolved.
    static func parse(_ text: String) throws(Problem) -> SRTStreamID {
        let text = trimmed(PercentText.lenient(text[...])[...])
        if text.isEmpty { throw .missing }
        let id =
            text.hasPrefix(keyedPrefix) ? try keyed(text.dropFirst(keyedPrefix.count)) : try positional(text)
        if id.channel.isEmpty { throw .malformed }
        return id
    }

    private static func positional(_ text: Substring) throws(Problem) -> SRTStreamID {
        let parts = text.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count >= 2, parts[0] == "publish" || parts[0] == "read" else { throw .malformed }
        return SRTStreamID(
            mode: parts[0] == "publish" ? .publish : .read, channel: channel(parts[1]),
            secret: secret(parts.dropFirst(2).first ?? ""))
    }

    /// Encoders add keys of their own, such as a user or a device's name. Those are skipped.
    private static func keyed(_ text: Substring) throws(Problem) -> SRTStreamID {
        var values: [Substring: Substring] = [:]
        for item in text.split(separator: ",") {
            guard let equals = item.firstIndex(of: "=") else { continue }
            let (key, value) = (trimmed(item[..<equals]), trimmed(item[equals...].dropFirst()))
            let earlier = values.updateValue(value, forKey: key)
            if let earlier, earlier != value, ["r", "m", "s"].contains(key) { throw .malformed }
        }
        guard values["t", default: "stream"] == "stream" else { throw .unsupportedType }
        let mode = values["m", default: "request"]
        guard mode == "publish" || mode == "request" else { throw .unsupportedMode }
        return SRTStreamID(
            mode: mode == "publish" ? .publish : .read, channel: channel(values["r"] ?? ""),
            secret: secret(values["s"] ?? ""))
    }

    /// A name may be written as a path.
    private static func channel(_ text: Substring) -> String { String(text.drop { $0 == "/" }) }

    /// FFmpeg turns a `+` in its URL into a space, and no key has one.
    private static func secret(_ text: Substring) -> String { String(text.map { $0 == " " ? "+" : $0 }) }

    private static func trimmed(_ text: Substring) -> Substring {
        var text = text.drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return text
    }
}
