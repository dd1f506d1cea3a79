import FreshetCore

/// Keeps a ``ControlClient`` connected: chooses the targets, follows its filter, and explains each failure.
final class ControlDialer: ConnectionOwner, @unchecked Sendable {
    // Safe to share: only the hub's thread uses it.
    /// What does not change.
    struct Settings {
        let pin: [UInt8]?
        let localAddress: SocketAddress?
        let sendByteLimit: Int
    }

    private struct Attempt {
        let session: ControlSession
        /// When a target that has not answered is left for another.
        var silenceDeadline: Instant?
        var silenceTimeout: Nanoseconds?
        var openedAt: Instant?
        /// Why this side has aborted the connection.
        var abandonment: String?
        var isRedirecting = false
    }

    private let settings: Settings
    private let hub: ControlHub
    private let mailbox: ControlMailbox
    private var targets: ControlTargets
    private var filter: (any ControlFilter)?
    private var random: PRNG
    /// Looks the names of the next round up, since the hub's thread serves other connections too.
    private var lookup: BackgroundJob<[ControlEndpoint: [SocketAddress]]>?
    private var attempt: Attempt?
    private var hasBeenOpen = false
    private var retryAt = Instant.zero

    init(
        _ settings: Settings, targets: ControlTargets, filter: (any ControlFilter)?, seed: UInt64,
        hub: ControlHub,
        mailbox: ControlMailbox
    ) {
        self.settings = settings
        self.targets = targets
        self.filter = filter
        self.hub = hub
        self.mailbox = mailbox
        random = PRNG(seed: seed)
    }

    /// Does what is due, and returns when to call again.
    func advance(on loop: ConnectionLoop, at now: Instant) -> Instant? {
        if mailbox.isClosed {
            if attempt?.openedAt == nil { attempt?.session.abort() } else { attempt?.session.close(.normal) }
            return nil
        }
        if let current = attempt {
            guard let deadline = current.silenceDeadline, deadline <= now else {
                return current.silenceDeadline
            }
            // A server cannot be heard while the owner takes no messages.
            attempt?.silenceDeadline = current.silenceTimeout.map { now + $0 }
            if current.session.isReceiving { abandon("it does not answer") }
        } else if retryAt > now {
            return retryAt
        } else if let found = resolve() {
            connect(to: targets.next { found[$0] ?? [] }, on: loop)
        }
        return attempt?.silenceDeadline
    }

    /// The addresses for the next attempt; `nil` until they are there, and then the dialer is woken.
    private func resolve() -> [ControlEndpoint: [SocketAddress]]? {
        let endpoints = targets.endpointsToResolve
        let find: @Sendable () -> [ControlEndpoint: [SocketAddress]] = {
            Dictionary(endpoints.map { ($0, $0.addresses()) }) { first, _ in first }
        }
        if endpoints.allSatisfy({ SocketAddress($0.host, port: $0.port) != nil }) { return find() }
        lookup = lookup ?? BackgroundJob(name: "freshet-lookup", find) { self.hub.wake(self) }
        guard let found = lookup?.result else { return nil }
        lookup = nil
        return found
    }

    private func connect(to target: ControlTargets.Target, on loop: ConnectionLoop) {
        guard let address = target.address else { return end(unreachable("its name cannot be resolved")) }
        let session = ControlSession(
            sendByteLimit: settings.sendByteLimit, takesBinary: hub.subprotocol == .feed
        ) {
            self.receive($0)
        }
        attempt = Attempt(
            session: session,
            silenceDeadline: targets.hasAlternative ? MonotonicClock.now + targets.attemptTimeout : nil)
        do {
            try hub.connect(
                to: target.endpoint, at: address, from: settings.localAddress, pin: settings.pin,
                session: session,
                owner: self, on: loop)
        } catch { end(unreachable(error.message)) }
    }

    private func abandon(_ reason: String) {
        attempt?.abandonment = reason
        attempt?.silenceDeadline = nil
        attempt?.session.abort()
    }

    private func receive(_ message: [UInt8]) {
        guard attempt?.abandonment == nil else { return }
        let now = MonotonicClock.now
        let verdict = filter?.read(message, now: now) ?? .deliver
        switch verdict {
        case .deliver, .discard: break
        case .deliverAndWatch(let others, let timeout):
            targets.learn(others)
            mailbox.learnedEndpoints = targets.learned
            attempt?.silenceTimeout = timeout
            hub.wake(self)
        case .redirect(let endpoint):
            targets.redirect(to: endpoint)
            mailbox.learnedEndpoints = targets.learned
            attempt?.isRedirecting = true
            return abandon("")
        case .abandon(let reason): return abandon(reason)
        }
        let timeout = targets.hasAlternative ? attempt?.silenceTimeout : nil
        attempt?.silenceDeadline = timeout.map { now + $0 }
        if verdict != .discard { mailbox.append(message: message) }
    }

    func opened(_ connection: SocketConnection) {
        hasBeenOpen = true
        attempt?.openedAt = MonotonicClock.now
        if filter == nil { attempt?.silenceDeadline = nil }
        mailbox.noteOpen(attempt?.session, at: targets.current.address)
    }

    func closed(_ connection: SocketConnection) { end(explanation(of: connection)) }

    private func explanation(of connection: SocketConnection) -> ControlEvent {
        if let reason = attempt?.abandonment { return unreachable(reason) }
        if let close = connection.http.peerClose {
            let reason =
                close.reason.isEmpty ? "the other side closed the connection" : SafeText.line(close.reason)
            let isRefusal = CloseCode(rawValue: close.code)?.isRefusal == true
            return isRefusal ? .refused(reason: reason) : .disconnected(reason: reason)
        }
        switch connection.failure {
        case _ where attempt?.openedAt != nil:
            return .disconnected(reason: connection.http.problem ?? "the connection broke")
        case .wrongKey:
            return .refused(
                reason:
                    "the server's key is not the one that the URL pins; ask who runs the stream for its URL of today"
            )
        case .untrusted:
            // Nearly always the certificate is the coordinator's own, and it will be no better in a second.
            let reason = "\(endpoint) has an untrusted certificate; use its full join URL, with pin=…"
            return hasBeenOpen ? .disconnected(reason: reason) : .refused(reason: reason)
        case .other(let reason): return unreachable(reason)
        case nil: return unreachable(connection.http.problem ?? "the connection could not be made")
        }
    }

    private var endpoint: String {
        "the coordinator at \(targets.current.endpoint.host) port \(targets.current.endpoint.port)"
    }

    private func unreachable(_ reason: String) -> ControlEvent {
        .disconnected(reason: "\(endpoint) cannot be reached: \(reason)")
    }

    private func end(_ event: ControlEvent) {
        let ended = attempt.take()
        let now = MonotonicClock.now
        retryAt = now + targets.ended(after: now - (ended?.openedAt ?? now), &random)
        // A redirect is no news, and neither is one unreachable host of several.
        var isNews = ended?.isRedirecting != true && (ended?.openedAt != nil || targets.isRoundOver)
        if case .refused = event { isNews = true }
        mailbox.noteEnd(isNews ? event : nil)
        hub.wake(self)
    }
}
