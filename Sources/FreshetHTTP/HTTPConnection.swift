package import FreshetCore

/// The states, buffers, limits and deadlines of one connection of HTTP/1.1, which may become a WebSocket.
///
/// It has no socket and no clock. Its caller passes in what arrives, and calls ``advance(into:at:)`` whenever all
/// earlier output has been sent.
package final class HTTPConnection {
    /// What the connections of one server or client have in common.
    package struct Settings: Sendable {
        /// How long a whole request or handshake may take, and how long a connection may always be idle before a request.
        package var requestTimeout = Nanoseconds.seconds(5)
        /// Whether the server has the capacity for a connection that is idle for longer.
        package var allowsLongIdle: @Sendable () -> Bool = { false }
        /// How long a server waits for each step of TLS, and then for the first byte of a request, whose own time begins
        /// after that. Without it, ``requestTimeout`` counts from the connection's start.
        package var handshakeTimeout: Nanoseconds?
        /// The longest WebSocket message of the peer.
        package var messageByteLimit = 16 << 10
        let date: @Sendable () -> String

        /// The defaults. `date` gives the value of a response's `Date` header.
        package init(date: @escaping @Sendable () -> String) { self.date = date }
    }

    /// What the caller must do after it has sent the output.
    package enum Step: Equatable {
        /// Wait for input, or for the source of the response.
        case wait
        /// Call again.
        case again
        /// Have this request answered by ``HTTPConnection/respond(with:)``.
        case request(HTTPMessage)
        /// A client's WebSocket is open. Call again.
        case opened
        /// Close the sending direction, and call again.
        case shutDown
        /// Close the connection.
        case close
    }

    private enum Phase {
        /// Waits for a request, or for the rest of one.
        case request(MessageReader?)
        /// Waits for the response from its caller.
        case pending
        case body
        case stream(StreamedBody)
        /// A client waits for the server's handshake.
        case upgrade(MessageReader, WebSocketHandshake, WebSocketEndpoint)
        case webSocket(WebSocketEndpoint)
        /// Discards input until the peer closes. Closing first could reset the connection and lose the response.
        case lingering
        case closed
    }

    /// How long a peer may take no byte while there are some for it.
    private static let stallTimeout = Nanoseconds.seconds(30)
    /// The longest time between requests. A proxy that reuses a connection as the server closes it fails a request, and
    /// proxies keep theirs for one to ten minutes.
    private static let idleTimeout = Nanoseconds.seconds(620)
    private static let lingerTimeout = Nanoseconds.seconds(2)
    /// How long a silent stream is kept for a client of HTTP/1.0 that may be gone.
    private static let silenceTimeout = Nanoseconds.seconds(2)
    /// Reading pauses while so many bytes wait to be consumed.
    private static let inputByteLimit = 4 << 10

    /// Why this end has closed the connection; `nil` where there is nothing to say.
    package private(set) var problem: String?
    /// True when it was closed because the peer had not begun a request in time.
    package private(set) var hasTimedOut = false
    /// The peer's close frame.
    package private(set) var peerClose: WebSocketClose?
    /// The port is for HTTPS, and the client speaks plain HTTP. Its request is refused.
    package var lacksTLS = false
    private let settings: Settings
    private var phase = Phase.request(nil)
    private var exchange = Exchange()
    private var input = ByteQueue()
    /// What is sent before anything else, and a whole body, which is not copied.
    private var head = ByteQueue()
    private var body = ByteQueue()
    private var isInputClosed = false
    private var hasServed = false
    private var deadline: Instant?
    private var stallDeadline: Instant?
    private var idleDeadline = Instant.zero

    /// A server's connection, accepted at `now`.
    package init(_ settings: Settings, at now: Instant) {
        self.settings = settings
        deadline = now + (settings.handshakeTimeout ?? settings.requestTimeout)
    }

    /// A client's connection, which opens a WebSocket for `handler`. Its masks come from `random`.
    package convenience init(
        _ settings: Settings, opening handshake: WebSocketHandshake, for handler: any WebSocketHandler,
        random: @escaping () -> UInt64, at now: Instant
    ) {
        self.init(settings, at: now)
        queue(handshake.request)
        let endpoint = WebSocketEndpoint(handler, messageByteLimit: settings.messageByteLimit, random: random)
        phase = endpoint.map { .upgrade(MessageReader(isResponse: true), handshake, $0) } ?? .closed
    }

    /// False while the caller must not read from the peer.
    package var wantsInput: Bool { !isInputClosed && input.count < Self.inputByteLimit }

    /// True while it sends a stream, or is a WebSocket.
    package var hasSource: Bool {
        switch phase {
        case .stream, .upgrade, .webSocket: true
        default: false
        }
    }

    /// True from a complete request to the end of its response.
    package var isAnswering: Bool {
        switch phase {
        case .pending, .body, .stream, .webSocket: true
        case .request, .upgrade, .lingering, .closed: false
        }
    }

    /// True when another request may follow the last response.
    package var isPersistent: Bool { exchange.isPersistent }

    /// True while it sends a body that only the connection's end delimits, as for a client of HTTP/1.0.
    package var isFramedByClose: Bool {
        if case .stream(let stream) = phase { stream.framing == .close } else { false }
    }

    /// True for an open WebSocket.
    package var isWebSocket: Bool { if case .webSocket = phase { true } else { false } }

    /// True when the caller must close the connection, whatever is unsent.
    package var isClosed: Bool { if case .closed = phase { true } else { false } }

    /// Takes bytes of the peer.
    package func receive(_ bytes: UnsafeRawBufferPointer) { input.append(bytes) }

    /// The peer has closed its sending direction.
    ///
    /// Such a client looks like one that is gone, until a write makes the latter reset the connection. A stream may be
    /// silent for long, so it gets a leading zero of its next chunk's size.
    package func receiveEnd(at now: Instant) {
        defer { isInputClosed = true }
        guard !isInputClosed, case .stream(let stream) = phase else { return }
        if stream.framing == .chunks { queue("0") } else { deadline = now + Self.silenceTimeout }
    }

    /// Passes a WebSocket's messages to its handler. This may be called while output waits.
    package func deliverMessages() {
        guard !input.isEmpty, case .webSocket(let endpoint) = phase else { return }
        input.consume(by: endpoint.read)
        peerClose = endpoint.peerClose
        if endpoint.hasFailed { close(because: "the other side has sent an invalid frame") }
    }

    /// Consumes input, and writes to `output`, which must be empty and hold at least 256 bytes.
    package func advance(into output: inout OutputBuffer, at now: Instant) -> Step {
        guard head.drain(into: &output) else { return .again }
        switch phase {
        case .request(let reader): return readRequest(by: reader, at: now)
        case .pending: return .wait
        case .body: return body.drain(into: &output) && output.count == 0 ? endResponse(at: now) : .again
        case .stream(let stream):
            let start = output.count
            let piece = stream.write(into: &output)
            if output.count > start { deadline = nil }
            if piece == .end { enter(.body) }
            return piece == .later ? .wait : .again
        case .upgrade(let reader, let handshake, let endpoint):
            return readUpgrade(by: reader, handshake, endpoint)
        case .webSocket(let endpoint): return advance(endpoint, into: &output)
        case .lingering:
            input = ByteQueue()
            return isInputClosed ? .close : .wait
        case .closed: return .close
        }
    }

    /// Answers the last ``Step/request(_:)``.
    package func respond(with response: HTTPResponse) {
        guard case .pending = phase else { return }
        if let refusal = exchange.refusal(inPlaceOf: response) { refuse(refusal) } else { begin(response) }
    }

    /// Has the next response say `Connection: close`, and be the last.
    package func endAfterResponse() { exchange.isPersistent = false }

    /// Stops waiting for a request. A client that has begun one, or has had no response yet, must then be given one by
    /// ``respond(with:)``. Between requests the connection is shut down, and that call is ignored.
    package func abandonRequest() {
        guard case .request(let reader) = phase else { return }
        exchange = Exchange(reader?.message ?? HTTPMessage())
        exchange.isPersistent = false
        enter(reader == nil && hasServed ? .body : .pending)
    }

    /// Notes whether output waits for the peer, and whether that has taken any since the last call.
    package func noteOutput(isBlocked: Bool, hasProgressed: Bool, at now: Instant) {
        if !isBlocked {
            stallDeadline = nil
        } else if hasProgressed || stallDeadline == nil {
            stallDeadline = now + Self.stallTimeout
        }
    }

    /// The connection has waited for its caller for `delay`, which does not count against the peer.
    package func postponeDeadline(by delay: Nanoseconds) { deadline = deadline.map { $0 + delay } }

    /// The TLS handshake has made a step, so the peer gets the time for its next one.
    package func noteHandshakeStep(at now: Instant) {
        guard let timeout = settings.handshakeTimeout, case .request(nil) = phase else { return }
        deadline = now + timeout
    }

    /// Enforces the deadlines. Returns true if one has passed.
    package func expire(at now: Instant) -> Bool {
        guard let due = stallDeadline ?? deadline, now >= due else { return false }
        let seconds = settings.requestTimeout.count / 1_000_000_000
        switch phase {
        case .request(let reader?) where stallDeadline == nil:
            exchange = Exchange(reader.message)
            refuse(HTTPRefusal(408, "the request did not arrive within \(seconds) s"))
        case .request(nil) where hasServed:
            if stallDeadline == nil, now < idleDeadline, settings.allowsLongIdle() {
                deadline = now + settings.requestTimeout
                return false
            }
            // Only between requests is this an orderly end.
            exchange.isPersistent = false
            enter(.body)
        case .request(nil):
            hasTimedOut = true
            close()
        case .upgrade: close(because: "it has not answered within \(seconds) s")
        default: close()
        }
        return true
    }

    /// Releases the source of the response, and the buffers.
    package func close(because reason: String? = nil) {
        problem = problem ?? reason
        head = ByteQueue()
        body = ByteQueue()
        enter(.closed)
    }

    private func enter(_ next: Phase, until end: Instant? = nil) {
        phase = next
        deadline = end
    }

    private func queue(_ text: String) { Array(text.utf8).withUnsafeBytes { head.append($0) } }

    private func readRequest(by reader: MessageReader?, at now: Instant) -> Step {
        guard let reader = reader ?? beginRequest(at: now) else {
            return isInputClosed ? linger(at: now) : .wait
        }
        do throws(HTTPRefusal) {
            if lacksTLS { throw HTTPRefusal(400, "this port speaks HTTPS; begin the URL with https://") }
            if let request = try reader.read(from: &input) {
                exchange = Exchange(request, webSocketAccept: try WebSocketHandshake.accept(request))
                enter(.pending)
                return .request(request)
            }
            if isInputClosed { throw HTTPRefusal(400, "the request ended before it was complete") }
            guard reader.awaitsContinue else { return .wait }
            reader.awaitsContinue = false
            queue("HTTP/1.1 100 Continue\r\n\r\n")
        } catch {
            exchange = Exchange(reader.message)
            refuse(error)
        }
        return .again
    }

    /// Skips empty lines (RFC 9112 §2.2), and begins a request if more follows.
    private func beginRequest(at now: Instant) -> MessageReader? {
        input.consume { $0.prefix(while: \.isLineEnd).count }
        if input.isEmpty { return nil }
        let reader = MessageReader()
        let countsFromStart = !hasServed && settings.handshakeTimeout == nil
        enter(.request(reader), until: countsFromStart ? deadline : now + settings.requestTimeout)
        hasServed = true
        return reader
    }

    private func refuse(_ refusal: HTTPRefusal) {
        exchange.isPersistent = false
        begin(HTTPResponse(refusal))
    }

    private func begin(_ response: HTTPResponse) {
        queue(exchange.head(of: response, date: settings.date()))
        enter(.body)
        switch response.body {
        case .webSocket(let handler):
            let endpoint = WebSocketEndpoint(handler, messageByteLimit: settings.messageByteLimit)
            enter(endpoint.map(Phase.webSocket) ?? .closed)
        case _ where exchange.isHead || !response.allowsBody: break
        case .bytes(let bytes): body = ByteQueue(bytes)
        case .stream(let source):
            enter(.stream(StreamedBody(source: source, framing: exchange.framing(of: response))))
        }
    }

    private func endResponse(at now: Instant) -> Step {
        guard exchange.isPersistent else { return linger(at: now) }
        enter(.request(nil), until: now + settings.requestTimeout)
        idleDeadline = now + Self.idleTimeout
        return readRequest(by: nil, at: now)
    }

    private func linger(at now: Instant) -> Step {
        enter(.lingering, until: now + Self.lingerTimeout)
        return .shutDown
    }

    private func readUpgrade(
        by reader: MessageReader, _ handshake: WebSocketHandshake, _ endpoint: WebSocketEndpoint
    )
        -> Step
    {
        do {
            let response = try reader.read(from: &input)
            if response == nil, !isInputClosed { return .wait }
            problem = response.map(handshake.problem) ?? "it has closed the connection"
        } catch { problem = "its answer is not valid HTTP" }
        enter(problem == nil ? .webSocket(endpoint) : .closed)
        return problem == nil ? .opened : .close
    }

    private func advance(_ endpoint: WebSocketEndpoint, into output: inout OutputBuffer) -> Step {
        deliverMessages()
        if endpoint.hasFailed { return .close }
        let progress = endpoint.write(into: &output)
        if progress == .closed || progress == .idle && isInputClosed && input.isEmpty {
            problem = endpoint.ownClose?.reason
            enter(.body)
            return .again
        }
        // Input may have waited for pongs to be written.
        return progress == .more || output.count > 0 && !input.isEmpty ? .again : .wait
    }
}
