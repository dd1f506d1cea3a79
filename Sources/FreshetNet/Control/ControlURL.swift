internal import FreshetCore

/// Where a stream's coordinator is: `freshet://HOST:PORT/NAME?pin=…&token=…`, for its source with `&source=…`.
///
/// The pin is the SHA-256 of the coordinator's public key (SubjectPublicKeyInfo, as in RFC 7469 §2.4) in base64url
/// without padding (RFC 4648 §5): whoever has the URL knows whom to talk to, without any authority.
public struct ControlURL: Equatable, Sendable, CustomStringConvertible {
    /// A name or an address in numbers; IPv6 without its brackets.
    public var host: String
    /// The TCP port.
    public var port: UInt16
    /// The stream's name.
    public var name: String
    /// The 32 bytes of the pin; `nil` when the system's authorities are to vouch for the host.
    public var pin: [UInt8]?
    /// What lets one in; empty where the stream is open.
    public var token: String
    /// What lets one be the stream's source; empty in the URLs of viewers.
    public var sourceToken: String
    /// `signer=`: the public key that the stream is signed with.
    package var signer: String?
    /// `dscp=`: the differentiated services code point of what this member sends by UDP.
    package var dscp: Int?
    /// The hosts after the first, where the URL names several coordinators: `freshet://HOST:PORT,HOST:PORT/NAME`.
    package var otherEndpoints: [ControlEndpoint] = []

    /// Hosts of one URL at most.
    package static let endpointLimit = 16
    /// The port that is meant when none is given.
    public static let defaultPort: UInt16 = 7400
    /// Bytes of a name at most.
    public static let nameByteCountLimit = 128
    /// Bytes of a token at most.
    public static let tokenByteCountLimit = 1024

    /// The place of these parts.
    public init(
        host: String, port: UInt16 = ControlURL.defaultPort, name: String, pin: [UInt8]? = nil,
        token: String = "", sourceToken: String = ""
    ) {
        self.host = host
        self.port = port
        self.name = name
        self.pin = pin
        self.token = token
        self.sourceToken = sourceToken
    }

    /// The options of the query, for help and messages.
    package static let options: [(key: String, value: String, help: String)] = [
        ("pin", "FINGERPRINT", "the coordinator's public-key fingerprint, as it prints it"),
        ("signer", "KEY", "accept only packets signed with this key, which freshet keys prints"),
        ("token", "TOKEN", "access token, if the stream needs one"),
        ("source", "TOKEN", "the source's token; only in the URL for the sender"),
        ("dscp", "N", "DSCP mark of the media, NACKs and retransmissions that this host sends; 0 to 63"),
    ]

    /// The URL in `text`.
    public init(_ text: String) throws(ControlError) {
        guard URLParts.scheme(of: text) == "freshet" else {
            throw .usage("'\(text)': the address of a stream's coordinator begins with freshet://")
        }
        let afterScheme = text.drop { $0 != "/" }.dropFirst(2)
        let hosts = afterScheme.prefix { $0 != "/" && $0 != "?" }
        let endpoints = hosts.split(
            separator: ",", maxSplits: ControlURL.endpointLimit, omittingEmptySubsequences: false)
        guard endpoints.count <= ControlURL.endpointLimit else {
            throw .usage("a join URL names at most \(ControlURL.endpointLimit) hosts")
        }
        var urls: [ControlURL] = []
        for endpoint in endpoints {
            let single =
                text[..<hosts.startIndex] + endpoint.drop(while: \.isWhitespace) + text[hosts.endIndex...]
            do { urls.append(try ControlURL(URLParts(String(single)))) } catch { throw .usage(error.message) }
        }
        self = urls[0]
        otherEndpoints = urls.dropFirst().flatMap(\.endpoints)
    }

    /// All hosts, in the order given.
    package var endpoints: [ControlEndpoint] { [ControlEndpoint(host: host, port: port)] + otherEndpoints }

    /// An address of the first host whose name resolves. May wait for a name server.
    package func resolve() -> SocketAddress? {
        endpoints.lazy.compactMap { SocketAddress.resolve($0.host, port: $0.port) }.first
    }

    private init(_ parts: URLParts) throws(StageError) {
        let path = parts.path.last == "/" ? parts.path.dropLast() : parts.path
        if path.isEmpty { throw parts.error("the stream's name is missing; write freshet://HOST:PORT/NAME") }
        if parts.user != nil { throw parts.error("there is no user name in this URL; write ?token=TOKEN") }
        self.init(
            host: parts.host, port: try parts.port(from: 0) ?? ControlURL.defaultPort,
            name: try ControlURL.unescape(path, "name", parts))
        do { try ControlURL.check(name: name) } catch { throw parts.error(error.message) }
        if host.isEmpty || port == 0 {
            throw parts.error("the host or its port is missing; write freshet://HOST:PORT/NAME")
        }
        for (key, value) in try parts.options() { try apply(key, value, parts) }
    }

    /// Throws when no stream can be called `name`.
    public static func check(name: String) throws(ControlError) {
        guard !name.isEmpty, name.utf8.count <= nameByteCountLimit, !name.contains("/"),
            !name.utf8.contains(where: { $0 < 0x20 || $0 == 0x7F })
        else {
            throw .usage("a stream's name has 1 to \(nameByteCountLimit) bytes of plain text and no slash")
        }
    }

    /// The host and the port that `rest` names, an IPv6 address in brackets.
    public static func place(_ rest: Substring, in text: String) throws(ControlError) -> (String, UInt16) {
        do {
            let parts = try URLParts(String(rest))
            guard parts.scheme == nil, parts.user == nil, parts.path.isEmpty, parts.query.isEmpty else {
                throw StageError.usage("'\(text)': write only ADDRESS:PORT here")
            }
            return (parts.host, try parts.port(from: 0) ?? ControlURL.defaultPort)
        } catch { throw .usage("\(error)") }
    }

    private mutating func apply(_ key: String, _ value: Substring, _ parts: URLParts) throws(StageError) {
        switch key {
        case "pin":
            guard let bytes = Base64URL.decode(value), bytes.count == 32 else {
                throw parts.error(
                    "the fingerprint (pin=) has 43 letters, digits, - and _; this one was not copied whole")
            }
            pin = bytes
        case "signer": signer = try parts.signer(String(value))
        case "token": token = try ControlURL.unescapeToken(value, parts)
        case "source": sourceToken = try ControlURL.unescapeToken(value, parts)
        case "dscp": dscp = try StreamURLOptions.number(String(value), 0...63, key, parts)
        default: throw parts.unknownOption(key, known: ControlURL.options.map(\.key))
        }
    }

    private static func unescapeToken(_ value: Substring, _ parts: URLParts) throws(StageError) -> String {
        let token = try unescape(value, "token", parts)
        if token.allSatisfy(\.isWhitespace) {
            throw parts.error("the token is empty; give it a value, or leave it out")
        }
        guard token.utf8.count <= tokenByteCountLimit else {
            throw parts.error("a token has at most \(tokenByteCountLimit) bytes")
        }
        return token
    }

    /// `text` with its percent escapes resolved; `nil` when that is no text.
    public static func plain(_ text: Substring) -> String? { PercentText.plain(text) }

    /// `text` with its percent escapes (RFC 3986 §2.1) resolved.
    private static func unescape(
        _ text: Substring, _ part: String, _ parts: URLParts
    ) throws(StageError) -> String {
        guard let plain = plain(text), !plain.utf8.contains(where: { $0 < 0x20 || $0 == 0x7F }) else {
            throw parts.error("the \(part) is not plain text")
        }
        return plain
    }

    /// The pin as it stands in the URL; empty without one.
    public var pinText: String { pin.map { Base64URL.encode($0) } ?? "" }

    /// The URL.
    public var description: String {
        let hosts = endpoints.map(\.description).joined(separator: ",")
        var query: [String] = []
        if pin != nil { query.append("pin=\(pinText)") }
        if let signer { query.append("signer=\(signer)") }
        if !token.isEmpty { query.append("token=\(PercentText.encode(token))") }
        if !sourceToken.isEmpty { query.append("source=\(PercentText.encode(sourceToken))") }
        if let dscp { query.append("dscp=\(dscp)") }
        let text = "freshet://\(hosts)/\(PercentText.encode(name))"
        return query.isEmpty ? text : "\(text)?\(query.joined(separator: "&"))"
    }
}
