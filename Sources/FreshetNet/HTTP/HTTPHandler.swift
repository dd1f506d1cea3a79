/// An HTTP request.
package struct HTTPRequest: Sendable {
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
    package let client: SocketAddress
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

/// The next part of a streamed body.
package enum HTTPPiece: Equatable, Sendable {
    /// So many bytes were put in the buffer.
    case bytes(Int)
    /// Nothing now; it is asked for again after ``HTTPServer/wake()``.
    case later
    /// That was all.
    case end
}

/// A response that lasts: a stream or a WebSocket.
package protocol HTTPAbortable: AnyObject {
    /// True when the server is to close the connection, also if the client does not read. It asks twice a second.
    var isAborted: Bool { get }
}

extension HTTPAbortable {
    /// Never.
    package var isAborted: Bool { false }
}

/// A response body of unknown length. The server releases it when the client has gone or has had all.
package protocol HTTPStream: HTTPAbortable {
    /// Puts the next bytes in `buffer`, which has room for at least 188.
    func read(into buffer: UnsafeMutableRawBufferPointer) -> HTTPPiece
}

/// The response to a request.
package struct HTTPAnswer {
    /// What follows the headers.
    package enum Body {
        case bytes([UInt8])
        case stream(any HTTPStream)
        case webSocket(any WebSocketSession)
        /// The response is not ready.
        case later(() -> HTTPAnswer?)
    }

    /// The status; 0 while the response is not ready.
    package let status: Int
    /// The body.
    package let body: Body
    /// The headers, with names in lower case.
    package private(set) var headers = [
        "cache-control": "no-store", "x-content-type-options": "nosniff",
        // A page's URL may have a token.
        "referrer-policy": "no-referrer",
    ]

    /// A response with a whole body.
    package static func content(status: Int = 200, type: String, body: [UInt8]) -> HTTPAnswer {
        HTTPAnswer(status: status, body: .bytes(body)).with(header: "content-type", type)
    }

    /// A response in JSON.
    package static func json(status: Int = 200, _ body: [UInt8]) -> HTTPAnswer {
        content(status: status, type: "application/json", body: body + [UInt8(ascii: "\n")])
    }

    /// One line of plain text, without secrets and control characters.
    package static func sentence(_ status: Int, _ text: String) -> HTTPAnswer {
        content(
            status: status, type: "text/plain; charset=utf-8", body: Array((SafeText.line(text) + "\n").utf8))
    }

    /// A response whose body is streamed.
    package static func stream(type: String, _ stream: any HTTPStream) -> HTTPAnswer {
        HTTPAnswer(status: 200, body: .stream(stream)).with(header: "content-type", type)
    }

    /// Accepts a request for a WebSocket.
    package static func webSocket(_ session: any WebSocketSession) -> HTTPAnswer {
        HTTPAnswer(status: 101, body: .webSocket(session))
    }

    /// A response that is not ready. The server calls `poll` every 50 ms until it gives one, which it must in time.
    package static func later(_ poll: @escaping () -> HTTPAnswer?) -> HTTPAnswer {
        HTTPAnswer(status: 0, body: .later(poll))
    }

    /// Status 405, or 204 for OPTIONS, naming the `allowed` methods.
    package static func methods(_ allowed: String, for request: HTTPRequest) -> HTTPAnswer {
        let answer =
            request.method == .options
            ? content(status: 204, type: "text/plain; charset=utf-8", body: [])
            : sentence(405, "this path answers \(allowed) only")
        return answer.with(header: "allow", allowed)
    }

    /// The same response with one header set.
    package func with(header name: String, _ value: String) -> HTTPAnswer {
        if case .later(let poll) = body { return .later { poll()?.with(header: name, value) } }
        var copy = self
        copy.headers[name] = value
        return copy
    }

    /// The same status and headers with another body.
    package func with(body: Body) -> HTTPAnswer { HTTPAnswer(status: status, body: body, headers: headers) }

    /// The same response, readable by pages of any origin (CORS).
    package var forAnyOrigin: HTTPAnswer {
        with(header: "access-control-allow-origin", "*")
            .with(header: "access-control-allow-methods", "GET, HEAD, OPTIONS")
            .with(header: "access-control-allow-headers", "*, authorization")
    }
}

/// Answers the requests of an ``HTTPServer``.
package protocol HTTPHandler: AnyObject {
    /// The response to `request`. Called on the server's thread, and must not wait.
    func answer(_ request: HTTPRequest) -> HTTPAnswer
}
