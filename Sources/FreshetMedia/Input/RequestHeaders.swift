package import FreshetCore

/// The header fields that an input sends to its servers. RTSP sends only the User-Agent.
package struct RequestHeaders: Sendable {
    private static let userAgent = "user-agent"
    /// The fields without a hyphen that may come first in `URL|Name=value`.
    private static let plainNames = [
        "referer", "referrer", "origin", "cookie", "authorization", "accept", "host",
    ]

    private var fields: NamedValues = []

    /// The stage parameters `user-agent` and `header`.
    package static var parameters: [StageParameter] {
        [
            StageParameter("user-agent", .text, default: "", "the User-Agent of HTTP and RTSP requests"),
            StageParameter(list: "header", default: "", "a header of HTTP requests, as 'Name: value'"),
        ]
    }

    /// No fields.
    package init() {}

    /// What the ``parameters`` of a stage say. No error quotes a value, which may be a secret.
    package init(arguments: StageArguments) throws(StageError) {
        let agent = arguments.text("user-agent")
        if !agent.isEmpty { try add("User-Agent", agent[...]) }
        for line in arguments.list("header") {
            guard let colon = line.firstIndex(of: ":") else {
                throw .usage("a header must be written as 'Name: value'")
            }
            try add(line[..<colon], line[colon...].dropFirst())
        }
        if fields.count(where: RequestHeaders.isUserAgent) > 1 {
            throw .usage("the User-Agent is given twice; give it once, as user-agent or as a header")
        }
        if !fields.isEmpty, !arguments.list("input").contains(where: mayBeSent(to:)) {
            throw .usage(
                hasOnlyUserAgent
                    ? "a User-Agent needs an HTTP or RTSP URL, or a playlist, as input"
                    : "a header needs an HTTP URL or a playlist as input")
        }
    }

    private static func isUserAgent(_ field: (name: String, value: String)) -> Bool {
        field.name.lowercased() == userAgent
    }

    private var hasOnlyUserAgent: Bool { fields.allSatisfy(RequestHeaders.isUserAgent) }

    private func mayBeSent(to input: String) -> Bool {
        let text = input.lowercased()
        if text.contains("http://") || text.contains("https://") { return true }
        if text.hasPrefix("rtsp://") || text.hasPrefix("rtsps://") { return hasOnlyUserAgent }
        return (text.hasPrefix("file:") || !text.contains("://")) && !MediaInput.isMediaFile(input)
    }

    /// True for a field name (RFC 9110 §5.1).
    private static func isName(_ text: Substring) -> Bool {
        !text.isEmpty
            && text.allSatisfy {
                $0.isASCII && ($0.isLetter || $0.isNumber || "!#$%&'*+-.^_`|~".contains($0))
            }
    }

    /// Adds a field. Throws for one that would break the request.
    mutating func add(_ name: Substring, _ value: Substring) throws(StageError) {
        guard RequestHeaders.isName(name) else {
            throw .usage("a header must be written as 'Name: value', with a name of one word")
        }
        guard !value.utf8.contains(where: { $0 < 0x20 && $0 != 9 || $0 == 0x7F }) else {
            throw .usage("the value of \(name) has a line break or another control character")
        }
        fields.append((String(name), String(TextFile.trimmed(value))))
    }

    /// Replaces the fields that `other` has too, and adds the rest.
    mutating func merge(_ other: RequestHeaders) {
        let names = Set(other.fields.map { $0.name.lowercased() })
        fields = fields.filter { !names.contains($0.name.lowercased()) } + other.fields
    }

    /// Merges the fields of `URL|User-Agent=…&Referer=…`, as Kodi writes them, and returns the URL. A bar that no
    /// header follows is part of the URL.
    mutating func take(from location: String) throws(StageError) -> String {
        let bar = location.indices.first { index in
            guard location[index] == "|" else { return false }
            let rest = location[index...].dropFirst().prefix(64)
            guard let equals = rest.firstIndex(of: "=") else { return false }
            return RequestHeaders.mayComeFirst(rest[..<equals])
        }
        guard let bar else { return location }
        var found = RequestHeaders()
        for pair in RequestHeaders.pairs(in: location[bar...].dropFirst()) {
            guard let equals = pair.firstIndex(of: "=") else {
                throw .usage(
                    "the headers after | must be Name=value pairs joined by &; write & in a value as %26")
            }
            let value = PercentText.lenient(RequestHeaders.unquoted(pair[equals...].dropFirst()))
            try found.add(RequestHeaders.corrected(pair[..<equals]), value[...])
        }
        merge(found)
        return String(location[..<bar])
    }

    /// True for a name by which the headers behind a bar are told from the rest of a URL.
    private static func mayComeFirst(_ name: Substring) -> Bool {
        isName(name) && !name.contains { $0 == "|" || $0 == "&" }
            && (name.contains("-") || plainNames.contains(name.lowercased()))
    }

    /// The parts of `text` between ampersands. A value that begins with a quote may have some before the closing one.
    private static func pairs(in text: Substring) -> [Substring] {
        var pairs: [Substring] = []
        var rest = text
        while !rest.isEmpty {
            var value = rest.drop { $0 != "=" && $0 != "&" }
            if value.first == "=", let quote = value.dropFirst().first, "\"'".contains(quote),
                let closing = value.dropFirst(2).firstIndex(of: quote)
            {
                value = value[closing...]
            }
            let end = value.firstIndex(of: "&") ?? rest.endIndex
            if end > rest.startIndex { pairs.append(rest[..<end]) }
            rest = rest[end...].dropFirst()
        }
        return pairs
    }

    /// `value` without the quotes that enclose all of it.
    static func unquoted(_ value: Substring) -> Substring {
        let text = TextFile.trimmed(value)
        let inner = text.dropFirst().dropLast()
        guard let quote = text.first, "\"'".contains(quote), text.dropFirst().last == quote,
            !inner.contains(quote)
        else { return text }
        return inner
    }

    /// `name` as HTTP spells it.
    static func corrected(_ name: Substring) -> Substring {
        name.lowercased() == "referrer" ? "Referer" : name
    }

    /// The number of fields.
    var count: Int { fields.count }

    /// The fields as ``take(from:)`` reads them after a URL; empty without any.
    var suffix: String {
        if fields.isEmpty { return "" }
        var ordered = fields.filter { RequestHeaders.mayComeFirst($0.name[...]) }
        // FFmpeg sends this field anyway.
        if ordered.isEmpty { ordered = [("Accept", "*/*")] }
        ordered += fields.filter { !RequestHeaders.mayComeFirst($0.name[...]) }
        let escapes = [("%", "%25"), ("&", "%26"), (" ", "%20"), ("\"", "%22"), ("'", "%27")]
        let pairs = ordered.map { name, value in
            name + "=" + escapes.reduce(value) { $0.replacing($1.0, with: $1.1) }
        }
        return "|" + pairs.joined(separator: "&")
    }

    /// FFmpeg's options for the fields. They keep the `headers` among the user's own `options`.
    func settings(keeping options: NamedValues) -> NamedValues {
        var settings: NamedValues = []
        if let agent = fields.last(where: RequestHeaders.isUserAgent) {
            settings.append(("user_agent", agent.value))
        }
        if hasOnlyUserAgent { return settings }
        var lines = fields.filter { !RequestHeaders.isUserAgent($0) }.map { "\($0.name): \($0.value)\r\n" }
        if let own = options.value("headers") { lines.append(own) }
        return settings + [("headers", lines.joined())]
    }
}
