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
    }

    /// The same request without its client's address.
    var ofAnyClient: HTTPRequest {
        var request = self
        request.client = .any(.ipv4, port: 0)
        return request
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
