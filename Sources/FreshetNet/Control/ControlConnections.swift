import FreshetCore
import Synchronization

/// The connections of a ``ControlServer``, and the events that wait for its owner.
final class ControlConnections: ConnectionOwner, @unchecked Sendable {
    // Safe to share: `admission` and `state` are behind mutexes; what follows them belongs to the loop's thread.
    private struct State {
        /// The open WebSockets, and how many of their messages are among the events.
        var sessions: [UInt32: (session: ControlSession, waitingCount: Int)] = [:]
        var events: EventQueue<ControlServerEvent>
    }

    let wakeup: Wakeup
    private let limits: ControlServerLimits
    private let identity: TLSIdentity
    private let admission: Mutex<ControlAdmission>
    private let state: Mutex<State>
    /// The connections that the owner has been told of.
    private var known: [UInt32: SocketConnection] = [:]
    private var numbers: [UInt64: UInt32] = [:]
    private var lastNumber: UInt32 = 0

    init(_ limits: ControlServerLimits, identity: TLSIdentity) throws(SystemCallError) {
        self.limits = limits
        self.identity = identity
        wakeup = try Wakeup()
        admission = Mutex(ControlAdmission(limits))
        state = Mutex(State(events: EventQueue(wakeup)))
    }

    // MARK: Any thread

    var openCount: Int { state.withLock { $0.sessions.count } }

    func nextWarning(at now: Instant) -> String? { admission.withLock { $0.nextWarning(at: now) } }

    func session(_ number: UInt32) -> ControlSession? { state.withLock { $0.sessions[number]?.session } }

    func popEvent() -> ControlServerEvent? {
        state.withLock { state in
            let event = state.events.popFirst()
            if case .message(let number, _) = event, let (session, count) = state.sessions[number] {
                state.sessions[number]?.waitingCount = count - 1
                if count - 1 <= limits.waitingMessageCount / 2 { session.setPaused(false) }
            }
            return event
        }
    }

    // MARK: The loop's thread

    func admit(_ socket: TCPConnection, to loop: ConnectionLoop) {
        let now = MonotonicClock.now
        guard admission.withLock({ $0.admit(socket.peer, descriptor: socket.number, at: now) }) else {
            return socket.set(.resetOnClose)
        }
        let settings = ControlProtocol.settings(messageByteLimit: limits.messageByteCount)
        if limits.isFeed { MediaSocket(socket) }
        loop.add(
            Transport(socket, .server(identity), buffers: loop.buffers),
            HTTPConnection(settings, at: now),
            owner: self)
    }

    /// Applies `change` to the connection `number`, if that is still there.
    func update(_ number: UInt32, on loop: ConnectionLoop, _ change: (SocketConnection) -> Void) {
        guard let connection = known[number] else { return }
        change(connection)
        loop.resume(connection)
    }

    /// Closes all connections: the WebSockets after what waits for them.
    func closeAll(on loop: ConnectionLoop) {
        for connection in loop.connections.values {
            if let session = numbers[connection.id].flatMap(session) {
                session.close(.normal, reason: limits.isFeed ? "the holder stops" : "the coordinator stops")
            } else {
                connection.close()
            }
            loop.resume(connection)
        }
    }

    func received(_ request: HTTPMessage, on connection: SocketConnection) {
        func refuse(_ status: Int, _ error: String) {
            connection.respond(with: .json(status: status, Array("{\"error\":\"\(error)\"}".utf8)))
        }
        if request.isWebSocket { return connection.respond(with: upgrade(connection, for: request)) }
        guard request.method == "GET" else { return refuse(405, "only GET is served here") }
        guard let target = RequestTarget(request.target) else {
            return refuse(400, "the path contains a zero byte")
        }
        let number = number(for: connection)
        state.withLock { $0.events.append(.httpGet(number, path: target.path, query: target.rawQuery)) }
    }

    func closed(_ connection: SocketConnection) {
        let peer = connection.transport.socket.peer
        admission.withLock { $0.release(peer) }
        guard let number = numbers.removeValue(forKey: connection.id) else { return }
        known[number] = nil
        state.withLock { state in
            state.sessions[number] = nil
            state.events.append(.closed(number))
        }
    }

    private func upgrade(_ connection: SocketConnection, for request: HTTPMessage) -> HTTPAnswer {
        let name = limits.subprotocol.rawValue
        guard request.lists(name, in: .webSocketProtocol) else {
            let session = ControlSession(sendByteLimit: 0) { _ in }
            session.close(.policyViolation, reason: "the subprotocol must be \(name)")
            return .webSocket(session)
        }
        let number = number(for: connection)
        let peer = connection.transport.socket.peer
        let session = ControlSession(sendByteLimit: limits.sendByteCount) { self.append($0, of: number) }
        state.withLock { state in
            state.sessions[number] = (session, 0)
            state.events.append(.opened(number, from: peer))
        }
        return .webSocket(session).with(header: "sec-websocket-protocol", name)
    }

    private func number(for connection: SocketConnection) -> UInt32 {
        if let number = numbers[connection.id] { return number }
        repeat { lastNumber &+= 1 } while lastNumber == 0 || known[lastNumber] != nil
        numbers[connection.id] = lastNumber
        known[lastNumber] = connection
        return lastNumber
    }

    private func append(_ message: [UInt8], of number: UInt32) {
        state.withLock { state in
            guard let (session, count) = state.sessions[number] else { return }
            state.sessions[number]?.waitingCount = count + 1
            if count + 1 >= limits.waitingMessageCount { session.setPaused(true) }
            state.events.append(.message(number, message))
        }
    }
}
