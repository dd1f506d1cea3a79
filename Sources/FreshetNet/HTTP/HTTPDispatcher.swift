import CHTTPServer
import Synchronization

/// Passes the calls of the C server on to an ``HTTPHandler`` and to the bodies of its answers.
final class HTTPDispatcher {
    /// How a connection was admitted. The C server keeps the number, because the trusted proxies may change.
    private enum Admission: Int32 { case refused, client, proxy }

    /// The body of an answer, which the C server holds until it releases it.
    private final class Source {
        let body: HTTPAnswer.Body

        init(_ body: HTTPAnswer.Body) { self.body = body }

        var isAborted: Bool {
            switch body {
            case .stream(let stream): stream.isAborted
            case .webSocket(let session): session.isAborted
            case .bytes, .later: false
            }
        }

        static func at(_ pointer: UnsafeMutableRawPointer) -> Source {
            Unmanaged<Source>.fromOpaque(pointer).takeUnretainedValue()
        }
    }

    /// Any thread may change them.
    let proxies = Mutex(TrustedProxies())
    let connectionLimit: Atomic<Int>
    private let handler: any HTTPHandler
    private var connections: SharedPlaces

    init(_ handler: any HTTPHandler, connectionLimit: Int) {
        self.handler = handler
        self.connectionLimit = Atomic(connectionLimit)
        connections = SharedPlaces(limit: connectionLimit)
    }

    /// They do not retain the dispatcher.
    var callbacks: chttp_handler {
        chttp_handler(
            owner: Unmanaged.passUnretained(self).toOpaque(),
            arrived: { HTTPDispatcher.at($0).admit($1).rawValue },
            left: { HTTPDispatcher.at($0).dismiss($1, isProxy: $2 == Admission.proxy.rawValue) },
            answer: { HTTPDispatcher.fill($2, HTTPDispatcher.at($0).answer($1.pointee)) },
            poll: { source, answer in
                guard case .later(let poll) = Source.at(source).body, let ready = poll() else { return false }
                HTTPDispatcher.fill(answer, ready)
                return true
            },
            read: { source, buffer, capacity in
                guard case .stream(let stream) = Source.at(source).body else { return Int(CHTTP_END) }
                switch stream.read(into: .init(start: buffer, count: capacity)) {
                case .bytes(let count): return count
                case .later: return Int(CHTTP_LATER)
                case .end: return Int(CHTTP_END)
                }
            },
            receive: { source, bytes, count, isText in
                guard case .webSocket(let session) = Source.at(source).body else { return }
                session.receive(UnsafeRawBufferPointer(start: bytes, count: count), isText: isText)
            },
            next: { source in
                guard case .webSocket(let session) = Source.at(source).body else { return chttp_message() }
                return HTTPDispatcher.message(session.next())
            },
            is_aborted: { Source.at($0).isAborted },
            release: { Unmanaged<AnyObject>.fromOpaque($0).release() })
    }

    private static func at(_ pointer: UnsafeMutableRawPointer) -> HTTPDispatcher {
        Unmanaged<HTTPDispatcher>.fromOpaque(pointer).takeUnretainedValue()
    }

    private func admit(_ address: UnsafeRawPointer) -> Admission {
        guard let peer = SocketAddress(copying: address) else { return .refused }
        connections.limit = connectionLimit.load(ordering: .relaxed)
        if proxies.withLock({ $0.contains(peer) }) { return connections.takeForProxy() ? .proxy : .refused }
        guard connections.hasRoom(for: peer) else { return .refused }
        connections.take(for: peer)
        return .client
    }

    private func dismiss(_ address: UnsafeRawPointer, isProxy: Bool) {
        if isProxy {
            connections.giveBackFromProxy()
        } else if let peer = SocketAddress(copying: address) {
            connections.giveBack(from: peer)
        }
    }

    private func answer(_ raw: chttp_request) -> HTTPAnswer {
        guard let peer = SocketAddress(copying: UnsafeRawPointer(raw.address)),
            let target = RequestTarget(String(cString: raw.target))
        else { return .sentence(400, "the path contains a zero byte") }
        let proxies = proxies.withLock { $0 }
        var request = HTTPRequest(
            method: HTTPRequest.Method(rawValue: String(cString: raw.method)) ?? .other, path: target.path,
            client: proxies.client(of: peer, forwardedFor: String(cString: raw.forwarded_for)))
        request.rawPath = target.rawPath
        request.query = target.query
        request.isSecure =
            proxies.isSecure(from: peer, forwardedProto: String(cString: raw.forwarded_proto))
            ?? raw.is_secure
        request.isWebSocket = raw.is_websocket
        request.host = target.authority ?? String(cString: raw.host)
        request.authorization = String(cString: raw.authorization)
        request.ifNoneMatch = String(cString: raw.if_none_match)
        request.acceptEncoding = String(cString: raw.accept_encoding)
        request.body =
            raw.is_body_refused
            ? nil : Array(UnsafeBufferPointer(start: raw.body, count: raw.body_byte_count))
        return handler.answer(request)
    }

    private static func fill(_ raw: UnsafeMutablePointer<chttp_answer>, _ answer: HTTPAnswer) {
        raw.pointee.status = Int32(answer.status)
        for (name, value) in answer.headers.sorted(by: <) { chttp_add_header(raw, name, value) }
        var content: [UInt8] = []
        switch answer.body {
        case .bytes(let bytes): (raw.pointee.kind, content) = (CHTTP_ANSWER_BYTES, bytes)
        case .stream: raw.pointee.kind = CHTTP_ANSWER_STREAM
        case .webSocket: raw.pointee.kind = CHTTP_ANSWER_WEBSOCKET
        case .later: raw.pointee.kind = CHTTP_ANSWER_LATER
        }
        raw.pointee.body = share(content, of: Source(answer.body))
    }

    private static func message(_ output: WebSocketOutput) -> chttp_message {
        var raw = chttp_message()
        switch output {
        case .message(let message):
            (raw.payload, raw.is_text) = (share(message.bytes, of: message), message.isText)
        case .close(let code): raw.close_code = code
        case .later: break
        }
        return raw
    }

    /// Retains `owner`, which has `bytes` as a constant. So their storage stays where it is until the release.
    private static func share(_ bytes: [UInt8], of owner: AnyObject) -> chttp_shared {
        chttp_shared(
            object: Unmanaged.passRetained(owner).toOpaque(),
            bytes: bytes.withUnsafeBufferPointer { $0.baseAddress }, byte_count: bytes.count)
    }
}
