package import FreshetCore

/// A URL split into its parts (RFC 3986 §3): `SCHEME://USER@HOST:PORT/PATH?QUERY`. Every kind of URL that Freshet
/// reads starts from these; nothing is looked up or unescaped here.
package struct URLParts: Sendable {
    /// Sets of schemes. A pipeline's condition names one as `@stream`.
    package enum Schemes: String, CaseIterable {
        /// RTP to or from an address.
        case rtp
        /// RTP or raw UDP to or from an address.
        case datagram
        /// What has RTP sequence numbers.
        case sequenced
        /// What Freshet sends and receives itself.
        case stream
        /// Destinations that FFmpeg connects to.
        case push

        /// The schemes, in lower case.
        package var names: [String] {
            switch self {
            case .rtp: ["rtp", "rist"]
            case .datagram: ["rtp", "rist", "udp"]
            case .sequenced: ["rtp", "rist", "freshet"]
            case .stream: ["rtp", "rist", "udp", "freshet"]
            case .push: ["srt", "rtmp", "rtmps"]
            }
        }

        /// True when `url` has one of the schemes.
        package func contains(_ url: String) -> Bool { URLParts.scheme(of: url).map(names.contains) ?? false }
    }

    /// The whole URL, without the white space that copying leaves around it.
    package let text: String
    /// In lower case; `nil` when the text begins with the host.
    package let scheme: String?
    /// What stands before an `@`; `nil` without one.
    package let user: Substring?
    /// The host; an IPv6 address without its brackets.
    package let host: String
    /// What follows the slash after the host.
    package let path: Substring
    /// What follows the question mark.
    package let query: Substring
    private let portText: Substring?

    /// Splits `text`.
    package init(_ text: String) throws(StageError) {
        var rest = text.drop(while: \.isWhitespace)
        while rest.last?.isWhitespace == true { rest = rest.dropLast() }
        self.text = String(rest)
        scheme = URLParts.scheme(of: text)
        if let scheme { rest = rest.dropFirst(scheme.count + 3) }
        query = URLParts.cut(&rest, at: rest.firstIndex(of: "?")) ?? ""
        path = URLParts.cut(&rest, at: rest.firstIndex(of: "/")) ?? ""
        let afterUser = URLParts.cut(&rest, at: rest.lastIndex(of: "@"))
        user = afterUser == nil ? nil : rest
        rest = afterUser ?? rest
        portText = rest.last == "]" ? nil : URLParts.cut(&rest, at: rest.lastIndex(of: ":"))
        if rest.first == "[", rest.last == "]" {
            rest = rest.dropFirst().dropLast()
        } else if rest.contains(":") {
            throw .usage("'\(self.text)': an IPv6 address must stand in brackets, as in [ff15::7]:5004")
        }
        host = String(rest)
    }

    /// Returns what follows `index` and leaves what precedes it.
    private static func cut(_ text: inout Substring, at index: String.Index?) -> Substring? {
        guard let index else { return nil }
        defer { text = text[..<index] }
        return text[text.index(after: index)...]
    }

    /// The port; `nil` when there is none. Throws for one below `lowest` or above 65535.
    package func port(from lowest: UInt16) throws(StageError) -> UInt16? {
        guard let portText else { return nil }
        guard let port = UInt16(portText), port >= lowest, portText.first?.isNumber == true else {
            throw error("the port must be a number from \(lowest) to 65535, not '\(portText)'")
        }
        return port
    }

    /// The scheme, the host and a valid port, which leaves out everything that may be a secret.
    package var origin: String {
        let writtenHost = host.contains(":") ? "[\(host)]" : host
        let writtenPort = (try? port(from: 0)).map { ":\($0)" } ?? ""
        return "\(scheme ?? "")://\(writtenHost)\(writtenPort)"
    }

    /// The `key=value` pairs of the query, with keys in lower case. Throws when a key has two different values.
    package func options(
        separatedBy separators: String = "&"
    ) throws(StageError) -> [(key: String, value: Substring)] {
        var options: [(key: String, value: Substring)] = []
        var seen: [String: Substring] = [:]
        for var pair in query.split(whereSeparator: separators.contains) {
            // A URL copied from a web page's source has "&amp;".
            if pair.hasPrefix("amp;") { pair = pair.dropFirst(4) }
            let value = URLParts.cut(&pair, at: pair.firstIndex(of: "=")) ?? ""
            let key = pair.lowercased()
            guard let earlier = seen.updateValue(value, forKey: key) else {
                options.append((key, value))
                continue
            }
            if earlier != value { throw error("\(key) is given twice") }
        }
        return options
    }

    /// `value` as the value of `signer=`.
    package func signer(_ value: String) throws(StageError) -> String {
        guard Base64URL.decode(value[...])?.count == 32 else {
            throw error("signer= has 43 letters, digits, - and _; copy it whole from 'freshet keys'")
        }
        return value
    }

    /// True when `text` is a stream's URL, or a list of them, with `signer=`.
    package static func hasSigner(_ text: String) -> Bool { signer(in: text) != nil }

    /// The value of the first such `signer=`.
    package static func signer(in text: String) -> String? {
        // The commas of a join URL separate its hosts.
        if let url = try? ControlURL(text) { return url.signer }
        let options = StreamURL.split(list: text).filter(Schemes.stream.contains).flatMap {
            (try? URLParts($0).options(separatedBy: "&?")) ?? []
        }
        return options.first { $0.key == "signer" }.map { PercentText.plain($0.value) ?? String($0.value) }
    }

    /// A usage error about this URL.
    package func error(_ message: String) -> StageError { .usage("'\(text)': \(message)") }

    /// The error for an option that is not among `known`.
    package func unknownOption(_ key: String, known: [String]) -> StageError {
        let hint = Spelling.nearest(to: key, among: known).map { "; did you mean \($0)?" } ?? ""
        return error("there is no option '\(key)'; there are: \(known.joined(separator: ", "))\(hint)")
    }

    /// The scheme of `text` in lower case; `nil` unless it begins with `SCHEME://`.
    package static func scheme(of text: String) -> String? {
        // Most texts are no URL, and classifying their characters is slow.
        guard text.utf8.contains(UInt8(ascii: ":")) else { return nil }
        let rest = text.drop(while: \.isWhitespace)
        let name = rest.prefix { $0.isASCII && ($0.isLetter || $0.isNumber || "+-.".contains($0)) }
        guard name.first?.isLetter == true, rest[name.endIndex...].hasPrefix("://") else { return nil }
        return name.lowercased()
    }

    /// True for a destination that FFmpeg connects to: SRT or RTMP.
    package static func isPushed(_ text: String) -> Bool { Schemes.push.contains(text) }

    /// `text` with its scheme in lower case (RFC 3986 §3.1), which FFmpeg needs. What is no URL is unchanged.
    package static func lowercasingScheme(_ text: String) -> String {
        guard let scheme = scheme(of: text) else { return text }
        return scheme + text.drop(while: \.isWhitespace).dropFirst(scheme.count)
    }

    /// True when `text` has no scheme but reads as a network address, such as `:8080` or `239.1.1.1:5004`. After a
    /// host name the port must be 80 or more: `take-12:30` is a file.
    package static func isBareAddress(_ text: String) -> Bool {
        guard scheme(of: text) == nil else { return false }
        let damagedScheme = ["rtp:", "rist:", "udp:", "http:"].first(where: text.lowercased().hasPrefix)
        let rest = damagedScheme.map { String(text.dropFirst($0.count).drop { $0 == "/" }) } ?? text
        guard let parts = try? URLParts(rest), parts.path.isEmpty, let port = try? parts.port(from: 0) else {
            return false
        }
        if ["", "*", "localhost"].contains(parts.host) || SocketAddress(parts.host, port: 0) != nil {
            return true
        }
        return port >= 80 && parts.host.contains(where: \.isLetter)
            && parts.host.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == ".") }
    }
}
