import FreshetCore

/// One connection of an ``HTTPServer``: finds a slot for each request, passes that to the router, and the answer back. It
/// belongs to the thread of the connection's loop.
final class ServedClient: ConnectionOwner {
    private enum Standing {
        case reserve
        /// It has a slot for this address, which is `nil` for a proxy. The trusted proxies may change meanwhile.
        case busy(SocketAddress?)
        case idle
    }

    /// The kernel takes no more for a page while so many bytes are unsent, so its session learns early that it is slow.
    private static let webSocketUnsentLimit = 16 << 10

    private let lease: ConnectionAdmission.Lease
    private let admission: ConnectionAdmission
    private let router: HTTPRouter
    private var standing = Standing.reserve
    private var isEvicted = false
    private weak var job: RouteJob?

    init(_ lease: ConnectionAdmission.Lease, admission: ConnectionAdmission, router: HTTPRouter) {
        self.lease = lease
        self.admission = admission
        self.router = router
    }

    /// True while it has no slot.
    var isInReserve: Bool { if case .reserve = standing { true } else { false } }

    func received(_ message: HTTPMessage, on connection: SocketConnection) {
        leaveSlot(of: connection)
        let peer = connection.transport.socket.peer
        let proxies = admission.policy.proxies
        guard
            let request = HTTPRequest(
                message, from: peer, isSecure: connection.transport.isSecure, proxies: proxies)
        else { return respond(with: .sentence(400, "the path contains a zero byte"), on: connection) }
        if let limit = takeSlot(for: proxies.contains(peer) ? nil : peer), !router.mayUseReserve(request) {
            admission.noteRefusal(at: limit)
            return respond(with: Self.refusal(at: limit), on: connection)
        }
        let job = RouteJob(request) { [lease, id = connection.id] answer in
            // Safe to send: the handler does not use a stream or a session that it has returned.
            nonisolated(unsafe) let answer = answer
            lease.inbox.perform { loop in
                guard let connection = loop.connections[id] else { return }
                (connection.owner as? ServedClient)?.respond(with: answer, on: connection)
                loop.resume(connection)
            }
        }
        self.job = job
        router.submit(job)
    }

    func answered(_ connection: SocketConnection) {
        leaveSlot(of: connection, staysIdle: connection.http.isPersistent)
    }

    func closed(_ connection: SocketConnection) {
        job?.cancel()
        leaveSlot(of: connection)
        if connection.transport.isHandshaking { noteFailedHandshake(of: connection) }
    }

    /// Closes `connection`, which is idle or silent, to admit another. Returns false if its client has just sent something.
    func evict(_ connection: SocketConnection, from loop: ConnectionLoop) -> Bool {
        guard connection.waitsForPeer, !connection.transport.socket.hasInput else { return false }
        isEvicted = true
        admission.noteEviction()
        connection.prepareForEviction(with: Self.refusal(at: .connections), at: MonotonicClock.now)
        loop.remove(connection)
        return true
    }

    private static func refusal(at limit: ConnectionCounts.Limit) -> HTTPAnswer {
        let cause =
            limit == .address
            ? "too many connections from your address" : "the server has too many connections"
        return HTTPAnswer.retryLater("\(cause); try again later").forAnyOrigin
    }

    private func respond(with answer: HTTPAnswer, on connection: SocketConnection) {
        if case .webSocket = answer.body {
            connection.transport.socket.set(.unsentLimit(Self.webSocketUnsentLimit))
        }
        if isInReserve || !admission.withSlots(\.allowsIdle) { connection.http.endAfterResponse() }
        connection.respond(with: answer)
    }

    /// Returns the limit that leaves no slot for `address`.
    private func takeSlot(for address: SocketAddress?) -> ConnectionCounts.Limit? {
        switch admission.withSlots({ $0.take(for: address) }) {
        case .refusal(let limit): return limit
        case .slot(let evicted):
            standing = .busy(address)
            guard let evicted else { return nil }
            admission.threads[evicted.loopIndex].inbox.perform { loop in
                guard let connection = loop.connections[evicted.id] else { return }
                (connection.owner as? ServedClient)?.loseIdleSlot(connection, on: loop)
            }
            return nil
        }
    }

    private func loseIdleSlot(_ connection: SocketConnection, on loop: ConnectionLoop) {
        // It may have had another request meanwhile.
        guard case .idle = standing else { return }
        leaveSlot(of: connection)
        _ = evict(connection, from: loop)
    }

    private func leaveSlot(of connection: SocketConnection, staysIdle: Bool = false) {
        let key = ConnectionAdmission.Key(loopIndex: lease.loopIndex, id: connection.id)
        switch standing {
        case .reserve: return
        case .idle:
            admission.withSlots { $0.endIdle(key) }
            standing = .reserve
        case .busy(let address):
            admission.withSlots { slots in
                slots.giveBack(from: address)
                if staysIdle { slots.beginIdle(key) }
            }
            standing = staysIdle ? .idle : .reserve
        }
    }

    private func noteFailedHandshake(of connection: SocketConnection) {
        let peer = connection.transport.socket.peer
        let hasBegun = connection.transport.isSecure || connection.schedule.handshakeSince != nil
        if connection.http.hasTimedOut || isEvicted && hasBegun {
            admission.noteFailedHandshake(of: peer, cause: nil)
        } else if hasBegun {
            // Not counted is a client that closes without a word, as a load balancer's TCP check does.
            var cause = "it has closed the connection"
            if case .other(let text) = connection.failure { cause = text }
            admission.noteFailedHandshake(of: peer, cause: cause)
        }
    }
}
