package import FreshetCore

/// What happens to a ``ControlServer``.
public enum ControlServerEvent: Equatable, Sendable {
    /// A WebSocket of our subprotocol is there.
    case opened(UInt32, from: SocketAddress)
    /// A message came on it.
    case message(UInt32, [UInt8])
    /// It is gone.
    case closed(UInt32)
    /// A page is asked for; to be answered by ``ControlServer/answer(_:status:json:)``, once. `query` is what stands
    /// behind the question mark.
    case httpGet(UInt32, path: String, query: String)
}

/// What a ``ControlServer`` takes.
public struct ControlServerLimits: Equatable, Sendable {
    /// Connections at once; more are turned away as they come.
    public var connectionCount = 16_384
    /// Of these from one address. With 0, the addresses share them as ``SharedSlots`` does, so that a whole office
    /// behind one NAT is admitted and still leaves connections for others.
    public var connectionsPerAddress = 0
    /// Bytes of a message. Longer ones close their connection.
    public var messageByteCount = 65_536
    /// Messages of one connection that wait to be taken; with more, nothing is read from it for the moment. Those in the
    /// next 256 bytes still come.
    public var waitingMessageCount = 64
    /// Bytes that wait to be sent on one connection; with more it is closed.
    public var sendByteCount = 256 * 1024
    /// The server is a cache's feed: its subprotocol is `freshet.feed.v1`, and a message that starts with a zero byte is
    /// sent as binary.
    package var isFeed = false

    var subprotocol: ControlProtocol { isFeed ? .feed : .control }

    /// The defaults.
    public init() {}
}

/// WebSockets over TLS, subprotocol `freshet.v1`, and JSON pages on the same port; on a thread of its own.
///
/// Safe to use from any thread. ``descriptor`` is readable while ``next()`` has something. A client has ten seconds for
/// TLS and the upgrade; what it may cost is bounded by ``ControlServerLimits``.
public final class ControlServer: Sendable {
    private let connections: ControlConnections
    private let thread: ConnectionThread
    private let isFeed: Bool
    /// The TCP port.
    public let port: Int
    /// The pin of the certificate, as join URLs carry it.
    public let pin: String

    /// Listens on `address` from now on.
    public init(
        listen address: SocketAddress, certificate: ControlCertificate, limits: ControlServerLimits = .init()
    ) throws(ControlError) {
        let identity: TLSIdentity
        do {
            identity = try TLSIdentity(
                certificatePath: certificate.certificatePath, keyPath: certificate.keyPath)
        } catch {
            throw .failure(error.message)
        }
        let listener: TCPListener
        do { listener = try TCPListener(address, port: address.port) } catch {
            throw .failure("cannot listen for the control channel on \(address): \(error.errno)")
        }
        for option in limits.subprotocol.socketOptions { option.apply(to: listener.number) }
        port = listener.port
        pin = Base64URL.encode(certificate.pin)
        isFeed = limits.isFeed
        do {
            connections = try ControlConnections(limits, identity: identity)
            thread = try ConnectionThread(
                name: "freshet-control", acceptor: Acceptor(listener, admit: connections.admit))
        } catch { throw .failure(error.message) }
    }

    deinit { close() }

    /// Closes all connections and gives the port back. Nothing happens any more.
    public func close() {
        thread.inbox.perform(connections.closeAll)
        ConnectionThread.stop([thread], within: ControlProtocol.closeTimeout)
    }

    /// Readable when ``next()`` has something.
    public var descriptor: Int32 { connections.wakeup.number }

    /// Connections that are open.
    public var connectionCount: Int { connections.openCount }

    /// A line for the log about connections that were turned away; at most one a minute.
    package func nextWarning(at now: Instant) -> String? { connections.nextWarning(at: now) }

    /// The next event; `nil` when there is none.
    public func next() -> ControlServerEvent? { connections.popEvent() }

    /// Sends `text` on `connection`, which is closed when too much waits there. Nothing happens when it is gone.
    public func send(_ text: [UInt8], to connection: UInt32) {
        guard let session = connections.session(connection) else { return }
        if !session.send(WebSocketMessage(text, isText: !isFeed || text.first != 0)) { session.abort() }
    }

    /// Bytes that wait to be sent on `connection`.
    package func queuedByteCount(of connection: UInt32) -> Int {
        connections.session(connection)?.queuedByteCount ?? 0
    }

    /// Closes `connection` once what waits is sent. `isRefusal`: the client shall not come back.
    public func close(_ connection: UInt32, reason: String, isRefusal: Bool = false) {
        guard let session = connections.session(connection) else { return update(connection) { $0.close() } }
        session.close(isRefusal ? .policyViolation : .normal, reason: reason)
    }

    /// Answers a page that was asked for.
    public func answer(_ connection: UInt32, status: Int, json: [UInt8]) {
        update(connection) {
            $0.respond(with: .content(status: status, type: "application/json", body: json))
        }
    }

    private func update(_ number: UInt32, _ change: @escaping @Sendable (SocketConnection) -> Void) {
        thread.inbox.perform { [connections] in connections.update(number, on: $0, change) }
    }
}
