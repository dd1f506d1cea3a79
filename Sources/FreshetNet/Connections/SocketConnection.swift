import FreshetCore

/// The server or client that a ``SocketConnection`` belongs to. It is called on the connection's loop.
protocol ConnectionOwner: AnyObject {
    /// A server must answer `request`, now or later.
    func received(_ request: HTTPMessage, on connection: SocketConnection)
    /// The kernel has the last byte of the response, and no further request is complete.
    func answered(_ connection: SocketConnection)
    /// A client's WebSocket is open.
    func opened(_ connection: SocketConnection)
    /// The last call for `connection`.
    func closed(_ connection: SocketConnection)
}

extension ConnectionOwner {
    func received(_ request: HTTPMessage, on connection: SocketConnection) {}
    func answered(_ connection: SocketConnection) {}
    func opened(_ connection: SocketConnection) {}
}

/// Runs an `HTTPConnection` on a ``Transport``. It belongs to the thread of one ``ConnectionLoop``.
final class SocketConnection {
    /// What the loop must wait for.
    struct Interest: Equatable {
        var reads = false
        var writes = false
    }

    /// Writes of one connection before the others have their turn.
    private static let writeLimit = 4
    /// OpenSSL answers some input by itself. Reading pauses when more waits than one write can leave.
    private static let unsentByteLimit = 128 << 10

    /// No other connection of its loop has had this number.
    let id: UInt64
    let transport: Transport
    let http: HTTPConnection
    let owner: any ConnectionOwner
    /// The source of its stream or WebSocket.
    private(set) var subscriber: (any HTTPSubscriber)?
    /// What has ended it below HTTP.
    private(set) var failure: ConnectionFailure?
    /// True while output waits for the peer.
    private(set) var isBlocked = false
    /// What its loop keeps about it.
    var schedule = ConnectionSchedule()
    /// When the kernel last took bytes for the peer. A server begins with the time at which the peer connected.
    var lastSend = Instant.zero
    /// The writer's count at that time.
    private var lastSentByteCount = 0
    /// Its client could otherwise not tell a response that ends early from a complete one.
    private var resetsOnClose = false
    /// Its owner has a request, and has not been told that this is answered.
    private var isAnswering = false

    init(
        id: UInt64, _ transport: Transport, _ http: HTTPConnection, owner: any ConnectionOwner,
        subscriber: (any HTTPSubscriber)?
    ) {
        self.id = id
        self.transport = transport
        self.http = http
        self.owner = owner
        self.subscriber = subscriber
    }

    var interest: Interest {
        Interest(
            reads: http.wantsInput && !(isBlocked && transport.writer.unsentByteCount > Self.unsentByteLimit),
            writes: isBlocked || transport.isConnecting)
    }

    /// True when it can go on only after the peer has sent or read something.
    var waitsForPeer: Bool {
        (isBlocked || !http.isAnswering) && schedule.readySince == nil && schedule.handshakeSince == nil
    }

    /// Sends what can be sent at once before a close: `refusal` if the peer waits for an answer, and the end of TLS.
    func prepareForEviction(with refusal: HTTPAnswer, at now: Instant) {
        guard !transport.isHandshaking, !isBlocked else { return }
        http.abandonRequest()
        respond(with: refusal)
        _ = advance(at: now)
    }

    /// Answers the last request. The caller must have the loop visit the connection.
    func respond(with answer: HTTPAnswer) {
        let body: HTTPResponse.Body
        switch answer.body {
        case .bytes(let bytes):
            body = .bytes(bytes)
            if answer.headers["content-type"]?.hasPrefix("video/") == true { MediaSocket(transport.socket) }
        case .stream(let stream):
            body = .stream(stream)
            subscriber = stream
            MediaSocket(transport.socket)
        case .webSocket(let session):
            body = .webSocket(session)
            subscriber = session
            session.begin(on: MediaSocket(transport.socket))
        case .later: preconditionFailure("only an answer that is ready is sent")
        }
        http.respond(with: HTTPResponse(status: answer.status, headers: answer.headers, body: body))
    }

    /// Reads from the socket once.
    func read(at now: Instant) {
        let wasHandshaking = transport.isHandshaking
        let sentBefore = transport.writer.sentByteCount
        do {
            if try !transport.read(deliver: http.receive) { http.receiveEnd(at: now) }
            http.lacksTLS = transport.lacksTLS
        } catch { close(error) }
        // Bytes that trickle in are no step, since they get no answer.
        if wasHandshaking, !transport.isHandshaking || transport.writer.sentByteCount != sentBefore {
            http.noteHandshakeStep(at: now)
        }
    }

    /// Does what can be done without waiting, within a limit. Returns true if there is more.
    func advance(at now: Instant) -> Bool {
        if subscriber?.isAborted == true { close() }
        let writer = transport.writer
        let sentBefore = writer.sentByteCount
        var hasMore = !transport.isHandshaking && !http.isClosed
        var isFlushed = writer.flush()
        if !isFlushed { http.deliverMessages() }
        for _ in 0..<Self.writeLimit {
            guard hasMore, isFlushed else { break }
            hasMore = step(at: now)
            isFlushed = writer.unsentByteCount == 0
        }
        if isBlocked || !isFlushed {
            isBlocked = !isFlushed
            http.noteOutput(isBlocked: isBlocked, hasProgressed: writer.sentByteCount != sentBefore, at: now)
        }
        // Its source may have failed in that step.
        if isFlushed, subscriber?.isAborted == true { close() }
        // A client counts until the kernel has its last byte.
        if isFlushed, !http.hasSource { subscriber = nil }
        if writer.sentByteCount != lastSentByteCount {
            lastSentByteCount = writer.sentByteCount
            lastSend = now
        }
        if isAnswering, isFlushed, !http.isAnswering {
            isAnswering = false
            owner.answered(self)
        }
        return hasMore && isFlushed
    }

    /// Returns true if another step is due.
    private func step(at now: Instant) -> Bool {
        if http.isFramedByClose, !exchange(&resetsOnClose, with: true) { transport.socket.set(.resetOnClose) }
        do {
            switch try transport.send(by: { http.advance(into: &$0, at: now) }) {
            case .wait: return false
            case .again: break
            case .request(let request):
                isAnswering = true
                owner.received(request, on: self)
            case .opened: owner.opened(self)
            case .shutDown:
                if exchange(&resetsOnClose, with: false) { transport.socket.set(.finishOnClose) }
                transport.shutDown()
                _ = transport.writer.flush()
            case .close: close()
            }
        } catch { close(error) }
        return !http.isClosed
    }

    /// Ends it, whatever is unsent. The loop removes it at its next visit.
    func close(_ cause: ConnectionFailure? = nil) {
        failure = failure ?? cause
        subscriber = nil
        http.close()
    }
}
