/// The next part of a streamed body.
package enum HTTPPiece: Equatable, Sendable {
    /// So many bytes were put in the buffer.
    case bytes(Int)
    /// Nothing now.
    case later
    /// That was all.
    case end
}

/// A body that is read while it is sent.
package protocol HTTPBodySource: AnyObject {
    /// Puts the next bytes in `buffer`, which has space for at least 188.
    func read(into buffer: UnsafeMutableRawBufferPointer) -> HTTPPiece
}

/// A response that is ready to be sent.
package struct HTTPResponse {
    /// What follows the headers.
    package enum Body {
        case bytes([UInt8])
        /// It is sent in chunks, unless the response has a `content-length`.
        case stream(any HTTPBodySource)
        case webSocket(any WebSocketHandler)
    }

    /// RFC 9110 §15. The phrase is optional, and clients ignore it.
    private static let phrases = [
        101: "Switching Protocols", 200: "OK", 201: "Created", 204: "No Content", 400: "Bad Request",
        401: "Unauthorized", 403: "Forbidden", 404: "Not Found", 405: "Method Not Allowed",
        408: "Request Timeout",
        409: "Conflict", 412: "Precondition Failed", 413: "Payload Too Large", 414: "URI Too Long",
        417: "Expectation Failed", 426: "Upgrade Required", 431: "Request Header Fields Too Large",
        500: "Internal Server Error", 501: "Not Implemented", 503: "Service Unavailable",
        505: "HTTP Version Not Supported", 507: "Insufficient Storage",
    ]

    let status: Int
    var headers: [String: String]
    let body: Body

    /// A response with `headers` whose names are in lower case.
    package init(status: Int, headers: [String: String] = [:], body: Body) {
        self.status = status
        self.headers = headers
        self.body = body
    }

    init(_ refusal: HTTPRefusal) {
        self.init(status: refusal.status, body: .bytes(Array((refusal.sentence + "\n").utf8)))
        headers["content-type"] = "text/plain; charset=utf-8"
        guard status == 426 else { return }
        headers["upgrade"] = "websocket"
        headers["sec-websocket-version"] = WebSocketHandshake.version
    }

    /// RFC 9110 §6.4.1.
    var allowsBody: Bool { status >= 200 && status != 204 && status != 304 }

    /// False when a header's value could end its line.
    var hasValidHeaders: Bool { !headers.values.contains { $0.utf8.contains { $0 == 0 || $0.isLineEnd } } }

    /// The status line and the headers.
    var head: String {
        let lines = headers.sorted(by: <).map { "\($0): \($1)\r\n" }
        return "HTTP/1.1 \(status) \(Self.phrases[status] ?? "")\r\n\(lines.joined())\r\n"
    }
}

extension UInt8 {
    var isLineEnd: Bool { self == UInt8(ascii: "\r") || self == UInt8(ascii: "\n") }
}
