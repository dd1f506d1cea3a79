package import FreshetCore

/// A server of HTTP/1.1, HTTPS and WebSockets. Any thread may use it. It ends when it is released.
///
/// Its loops own the connections, and write the streams. The handler runs on two other threads, so no request delays a
/// viewer. A connection keeps at most 64 KB that the kernel did not take; whole bodies and WebSocket messages are shared.
package final class HTTPServer: Sendable {
    /// What may change while it runs. Open connections stay as they are.
    package struct Policy: Sendable {
        /// The most connections, which their addresses share (``SharedPlaces``). More are closed as they come.
        package var connectionLimit: Int
        /// `nil` for plain HTTP.
        package var identity: TLSIdentity?
        /// Their forwarding headers are believed, and their connections are not limited by address.
        package var proxies: TrustedProxies

        /// A policy of these parts.
        package init(
            connectionLimit: Int, identity: TLSIdentity? = nil, proxies: TrustedProxies = TrustedProxies()
        ) {
            self.connectionLimit = connectionLimit
            self.identity = identity
            self.proxies = proxies
        }
    }

    /// The probes find clients that vanished while there was nothing to send. The limit shows a slow viewer to its stream,
    /// however large the kernel makes the buffer.
    private static let socketOptions: [TCPOption] = [
        .keepAlive(idle: 10, interval: 10, count: 3), .unsentLimit(256 << 10),
    ]

    /// The port that it listens on.
    package let port: Int
    private let admission: ConnectionAdmission
    private let router: HTTPRouter

    /// Listens on the numeric `address` and `port` (0: any) with `loopCount` loops. Streamed bodies are resumed at most
    /// every `writeInterval`.
    package init(
        address: String, port: Int, policy: Policy, loopCount: Int = 1, writeInterval: Nanoseconds = .zero,
        handler: any HTTPHandler
    ) throws(SystemCallError) {
        let failure = "cannot serve HTTP on \(address) port \(port)"
        guard let local = UInt16(exactly: port).flatMap({ SocketAddress(address, port: $0) }) else {
            throw SystemCallError(failure, .invalidArgument)
        }
        let listener: TCPListener
        do { listener = try TCPListener(local, port: local.port) } catch {
            throw SystemCallError(failure, error.errno)
        }
        for option in Self.socketOptions { option.apply(to: listener.number) }
        self.port = listener.port
        admission = ConnectionAdmission(policy)
        router = try HTTPRouter(handler)
        let budget = ByteBudget(ProcessUsage.withoutDescriptors.memory.limit / 16)
        let acceptor = Acceptor(listener, noteShed: admission.noteShed) { [admission, router] socket, _ in
            guard let ticket = admission.admit(socket.peer) else { return }
            ticket.inbox.perform { loop in
                loop.add(
                    Transport(
                        socket, .server(admission.policy.identity), buffers: loop.buffers, budget: budget),
                    HTTPConnection(HTTPConnection.Settings(), at: MonotonicClock.now),
                    owner: ServedClient(ticket, admission: admission, router: router))
            }
        }
        try admission.start(loopCount) { index throws(SystemCallError) in
            try ConnectionThread(
                name: "freshet-http-\(index)", streamInterval: writeInterval,
                acceptor: index == 0 ? acceptor : nil)
        }
    }

    deinit { stop() }

    /// The policy for new connections and requests.
    package var policy: Policy {
        get { admission.policy }
        set { admission.policy = newValue }
    }

    /// The connections that it has closed at once for lack of descriptors.
    package var shedCount: Int { admission.shedCount }

    /// True while no loop has time for more viewers.
    package var isOverloaded: Bool { admission.threads.allSatisfy(\.isOverloaded) }

    /// Answers that were not ready may be so now.
    package func pollAnswers() { router.poll() }

    /// Closes the port and all connections, and waits for the threads.
    package func stop() {
        ConnectionThread.stop(admission.threads)
        router.stop()
    }
}

/// Passes the requests of one connection to the router, and the answers back.
private final class ServedClient: ConnectionOwner {
    /// The kernel takes no more for a page while so many bytes are unsent, so its session learns early that it is slow.
    private static let webSocketUnsentLimit = 16 << 10

    private let ticket: ConnectionAdmission.Ticket
    private let admission: ConnectionAdmission
    private let router: HTTPRouter
    private weak var job: RouteJob?

    init(_ ticket: ConnectionAdmission.Ticket, admission: ConnectionAdmission, router: HTTPRouter) {
        self.ticket = ticket
        self.admission = admission
        self.router = router
    }

    func received(_ message: HTTPMessage, on connection: SocketConnection) {
        let isSecure = connection.transport.isSecure
        guard
            let request = HTTPRequest(
                message, from: ticket.peer, isSecure: isSecure, proxies: admission.policy.proxies)
        else { return connection.respond(with: .sentence(400, "the path contains a zero byte")) }
        let job = RouteJob(request) { [ticket, id = connection.id] answer in
            // Safe to send: the handler does not use a stream or a session that it has returned.
            nonisolated(unsafe) let answer = answer
            ticket.inbox.perform { loop in
                guard let connection = loop.connections[id] else { return }
                if case .webSocket = answer.body {
                    connection.transport.socket.set(.unsentLimit(Self.webSocketUnsentLimit))
                }
                connection.respond(with: answer)
                loop.resume(connection)
            }
        }
        self.job = job
        router.submit(job)
    }

    func closed(_ connection: SocketConnection) { job?.cancel() }
}
