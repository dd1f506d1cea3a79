/// An HTTP request.
package struct HTTPRequest: Hashable, Sendable {
    /// The request's method.
    package enum Method: String, Sendable {
        case get = "GET"
        case head = "HEAD"
        case options = "OPTIONS"
        case post = "POST"
        case put = "PUT"
        case patch = "PATCH"
        case delete = "DELETE"
        case other = ""
    }

    /// The method.
    package let method: Method
    /// The path without its query, percent escapes resolved.
    package let path: String
    /// The path as it was sent.
    package var rawPath: String
    /// The client's address; behind a trusted proxy, the one that it reports.
    package private(set) var client: SocketAddress
    /// The query's parameters, percent escapes resolved. Of several with one name, the first counts.
    package var query: [String: String] = [:]
    /// True when the client used HTTPS.
    package var isSecure = false
    /// True when it asks for an upgrade to WebSocket.
    package var isWebSocket = false
    /// The `Host` header; empty without one.
    package var host = ""
    /// The `Authorization` header; empty without one.
    package var authorization = ""
    /// The `Origin` header of a WebSocket; empty without one.
    package var origin = ""
    /// True when a browser may have added its user's login. A proxy that has checked one may have removed it.
    package var mayHaveLogin = false
    /// The `X-Forwarded-Host` header of a WebSocket, which no page can set.
    private var forwardedHost = ""
    /// The `If-None-Match` header; empty without one.
    package var ifNoneMatch = ""
    /// The `Accept-Encoding` header; empty without one.
    package var acceptEncoding = ""
    /// The body; `nil` when it is over 64 KiB.
    package var body: [UInt8]? = []

    /// A request of `client`.
    package init(method: Method, path: String, client: SocketAddress) {
        self.method = method
        self.path = path
        rawPath = path
        self.client = client
    }

    /// The request in `message` of `peer`; `nil` when its path has a zero byte.
    init?(_ message: HTTPMessage, from peer: SocketAddress, isSecure: Bool, proxies: TrustedProxies) {
        guard let target = RequestTarget(message.target) else { return nil }
        self.init(
            method: Method(rawValue: message.method) ?? .other, path: target.path,
            client: proxies.client(of: peer, forwardedFor: message[.forwardedFor]))
        rawPath = target.rawPath
        query = target.query
        self.isSecure = proxies.isSecure(from: peer, forwardedProto: message[.forwardedProto]) ?? isSecure
        isWebSocket = message.isWebSocket
        host = target.authority ?? message[.host]
        authorization = message[.authorization]
        ifNoneMatch = message[.ifNoneMatch]
        acceptEncoding = message[.acceptEncoding]
        body = message.body
        guard isWebSocket else { return }
        origin = message[.origin]
        forwardedHost = message[.forwardedHost]
        let signs: [HTTPMessage.Header] = [
            .cookie, .authorization, .forwardedFor, .forwardedHost, .forwardedProto,
        ]
        mayHaveLogin = proxies.contains(peer) || signs.contains { !message[$0].isEmpty }
    }

    /// The same request without its client's address.
    var ofAnyClient: HTTPRequest {
        var request = self
        request.client = .any(.ipv4, port: 0)
        return request
    }

    /// True when a page has made it whose origin is not, as far as the headers tell, that of this server.
    package var isCrossOrigin: Bool {
        // A proxy may have ended TLS without saying so.
        let schemes = isSecure ? ["https://"] : ["https://", "http://"]
        let hosts = [host, forwardedHost].filter { !$0.isEmpty }
        return !origin.isEmpty && !hosts.contains { host in schemes.contains { isFromOrigin(of: $0 + host) } }
    }

    /// True when a page with the origin of `url` has made it (RFC 6454).
    package func isFromOrigin(of url: String) -> Bool {
        let start = url.lowercased().split(separator: "/").prefix(2).joined(separator: "//")
        return start == origin || start == origin + (origin.hasPrefix("https:") ? ":443" : ":80")
    }

    /// True for GET and HEAD.
    package var isReading: Bool { method == .get || method == .head }

    /// True when `Accept-Encoding` names gzip with a weight above zero (RFC 9110 §12.5.3).
    package var acceptsGzip: Bool {
        acceptEncoding.lowercased().filter { !$0.isWhitespace }.split(separator: ",").contains { coding in
            coding == "gzip"
                || coding.hasPrefix("gzip;q=") && Double(coding.dropFirst("gzip;q=".count)) ?? 0 > 0
        }
    }

    /// The token of `Authorization: Bearer`; `nil` without that header.
    package var bearerToken: String? {
        guard authorization.lowercased().hasPrefix("bearer ") else { return nil }
        return String(authorization.dropFirst("bearer ".count).drop { $0 == " " })
    }
}
