/// The source of a response that lasts. Its connection's loop calls it, and releases it at the end.
package protocol HTTPSubscriber: AnyObject {
    /// True when the connection is to be closed, also if the client does not read.
    var isAborted: Bool { get }
    /// What its stream raises for all who read it. This may change with each call of the source. A source that has one
    /// is also called at least once a second.
    var signal: StreamSignal? { get }
    /// What is raised for this connection alone.
    var ownSignal: StreamSignal? { get }
}

extension HTTPSubscriber {
    /// Never.
    package var isAborted: Bool { false }
    /// None.
    package var signal: StreamSignal? { nil }
    /// None.
    package var ownSignal: StreamSignal? { nil }
}

/// A response body that is read while it is sent.
package protocol HTTPStream: HTTPBodySource, HTTPSubscriber {}

/// The application at one end of a WebSocket. It is asked for messages after one of the peer, and after its signals.
package protocol WebSocketSession: WebSocketHandler, HTTPSubscriber {
    /// A server has accepted it on `socket`.
    func begin(on socket: MediaSocket)
}

extension WebSocketSession {
    /// Does nothing.
    package func begin(on socket: MediaSocket) {}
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

    /// Status 503 for a server at its limit, with the seconds after which a client may ask again.
    package static func retryLater(_ text: String) -> HTTPAnswer {
        sentence(503, text).with(header: "retry-after", "5")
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
package protocol HTTPHandler: AnyObject, Sendable {
    /// The response to `request`. It must not wait. All reports are made on one thread, and all other answers on another.
    func answer(_ request: HTTPRequest) -> HTTPAnswer

    /// True when the answer may take long to make, and does not depend on the client's address. Equal requests for a report
    /// that wait together get the same answer.
    func isReport(_ request: HTTPRequest) -> Bool

    /// True when `request` is answered even while players have all connections: health, metrics and the API. The answer
    /// must not be a stream. This is called on any thread.
    func mayUseReserve(_ request: HTTPRequest) -> Bool
}

extension HTTPHandler {
    /// None is.
    package func isReport(_ request: HTTPRequest) -> Bool { false }
    /// None may.
    package func mayUseReserve(_ request: HTTPRequest) -> Bool { false }
}
