package import FreshetCore
import Synchronization

/// A server of HTTP/1.1, HTTPS and WebSockets. Any thread may use it. It ends when it is released.
///
/// Its loops own the connections, and write the streams. The handler runs on two other threads, so no request delays a
/// viewer. A connection keeps at most 64 KB that the kernel did not take; whole bodies and WebSocket messages are shared.
package final class HTTPServer: Sendable {
    /// What may change while it runs. Open connections stay as they are.
    package struct Policy: Sendable {
        /// The most connections in use, which their addresses share (``ConnectionSlots``). More get status 503.
        package var connectionLimit: Int
        /// Further connections: those that are new, are being refused, or ask for health, metrics or the API.
        package var reserveCount = 1024
        /// How long a client of HTTPS may take for each step up to its request. Its host may be busy with a crowd.
        package var handshakeTimeout = Nanoseconds.seconds(30)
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

    /// `nil` once it has stopped.
    private let present: Mutex<TCPListener?>
    private let budget = ByteBudget(ProcessUsage.withoutDescriptors.memory.limit / 16)
    private let admission: ConnectionAdmission
    private let router: HTTPRouter

    /// Serves at a `listener` of ``listen(address:port:replacing:)`` with `loopCount` loops. Streamed bodies are resumed at
    /// most every `writeInterval`.
    package init(
        _ listener: TCPListener, policy: Policy, loopCount: Int = 1, writeInterval: Nanoseconds = .zero,
        handler: any HTTPHandler
    ) throws(SystemCallError) {
        present = Mutex(listener)
        admission = ConnectionAdmission(policy)
        router = try HTTPRouter(handler)
        let acceptor = acceptor(for: listener)
        try admission.start(loopCount) { index throws(SystemCallError) in
            try ConnectionThread(
                name: "freshet-http-\(index)", streamInterval: writeInterval,
                acceptor: index == 0 ? acceptor : nil)
        }
    }

    deinit { stop() }

    /// Opens the numeric `address` and `port` (0: any) for a server.
    package static func listen(address: String, port: Int, replacing replaced: [TCPListener] = [])
        throws(SystemCallError) -> TCPListener
    {
        let failure = "cannot serve HTTP on \(address) port \(port)"
        guard let local = UInt16(exactly: port).flatMap({ SocketAddress(address, port: $0) }) else {
            throw SystemCallError(failure, .invalidArgument)
        }
        let listener: TCPListener
        do { listener = try TCPListener(local, port: local.port, replacing: replaced) } catch {
            throw SystemCallError(failure, error.errno)
        }
        for option in socketOptions { option.apply(to: listener.number) }
        return listener
    }

    /// Where it takes connections.
    package var listener: TCPListener? { present.withLock { $0 } }

    /// The port that it listens on.
    package var port: Int { listener?.port ?? 0 }

    /// Takes no connections until ``resume()``, and then those of `next`, under `policy`. Of the open connections it
    /// closes those that have come to another address, or with or without TLS unlike new ones.
    package func move(to next: TCPListener, policy: Policy) {
        let threads = admission.threads
        threads.first?.performAndWait { $0.stopAccepting() }
        present.withLock { $0 = next }
        admission.policy = policy
        for thread in threads {
            thread.performAndWait { [isSecure = policy.identity != nil] loop in
                for connection in loop.connections.values {
                    let transport = connection.transport
                    let hasTLS = transport.isSecure || transport.isHandshaking
                    let isServed = transport.socket.local.map {
                        TCPListener.listener(at: next.address, covers: $0)
                    }
                    if hasTLS != isSecure || isServed != true { loop.remove(connection) }
                }
            }
        }
    }

    /// Takes connections again after ``move(to:policy:)``. Those that have come meanwhile are in the listen backlog.
    package func resume() throws(SystemCallError) {
        guard let listener else { return }
        let failure = Mutex<SystemCallError?>(nil)
        admission.threads.first?.performAndWait { [unowned self] loop in
            do throws(SystemCallError) { try loop.accept(from: acceptor(for: listener)) } catch {
                failure.withLock { $0 = error }
            }
        }
        if let error = failure.withLock({ $0 }) { throw error }
    }

    /// Asks each loop for a sign of life.
    package func probeLoops(at now: Instant) -> [LivenessProbe] {
        admission.threads.map { thread in
            if thread.liveness.ask(at: now) {
                thread.inbox.perform { [probe = thread.liveness] _ in probe.answer() }
            }
            return thread.liveness
        }
    }

    private func acceptor(for listener: TCPListener) -> Acceptor {
        // The acceptor must not keep the server alive.
        let admission = admission
        let router = router
        let budget = budget
        func evictSilent() {
            for thread in admission.threads {
                thread.inbox.perform { loop in
                    if !admission.canAccept { SilentConnections.evict(from: loop, at: MonotonicClock.now) }
                }
            }
        }
        func admit(_ socket: TCPConnection, _: ConnectionLoop) {
            guard let lease = admission.admit(socket) else { return }
            lease.inbox.perform { loop in
                let policy = admission.policy
                let now = MonotonicClock.now
                var settings = HTTPConnection.Settings()
                settings.allowsLongIdle = { admission.withSlots(\.allowsLongIdle) }
                if policy.identity != nil { settings.handshakeTimeout = policy.handshakeTimeout }
                let connection = loop.add(
                    Transport(socket, .server(policy.identity), buffers: loop.buffers, budget: budget),
                    HTTPConnection(settings, at: now),
                    owner: ServedClient(lease, admission: admission, router: router))
                // Otherwise each silent connection in the backlog would hold the reserve for its full time.
                connection.lastSend = now - socket.timeSinceSend
            }
        }
        return Acceptor(listener, canAccept: { admission.canAccept }, evictSilent: evictSilent, admit: admit)
    }

    /// The policy for new connections and requests.
    package var policy: Policy {
        get { admission.policy }
        set { admission.policy = newValue }
    }

    /// Its connections, and those that it has turned away.
    package var counts: ConnectionCounts { admission.counts }

    /// True while no loop has time for more viewers.
    package var isOverloaded: Bool { admission.threads.allSatisfy(\.isOverloaded) }

    /// Answers that were not ready may be so now.
    package func pollAnswers() { router.poll() }

    /// Closes the port and all connections, and waits for the threads.
    package func stop() {
        ConnectionThread.stop(admission.threads)
        present.withLock { $0 = nil }
        router.stop()
    }
}
