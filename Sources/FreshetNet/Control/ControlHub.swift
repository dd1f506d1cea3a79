import FreshetCore

/// What the clients of one ``ControlThread`` share: their timers, and how they connect.
final class ControlHub: @unchecked Sendable {
    // Safe to share: only the loop's thread uses the variables and the TLS contexts.
    let subprotocol: ControlProtocol
    private let settings: HTTPConnection.Settings
    private let inbox: LoopInbox
    private let pinning: TLSClientContext
    /// It is made on demand, because the authorities' certificates cost time and memory.
    private var trusting: TLSClientContext?
    private var timers: [ObjectIdentifier: (time: Instant, dialer: ControlDialer)] = [:]

    init(_ subprotocol: ControlProtocol, messageLimit: Int, pinning: TLSClientContext, inbox: LoopInbox) {
        self.subprotocol = subprotocol
        self.pinning = pinning
        self.inbox = inbox
        settings = ControlProtocol.settings(messageByteLimit: messageLimit)
    }

    /// Has `dialer` advanced soon. Any thread may call this.
    func wake(_ dialer: ControlDialer) { inbox.perform { self.advance(dialer, on: $0) } }

    /// Begins a connection to `endpoint` at `address`, from the address `local` if there is one.
    func connect(
        to endpoint: ControlEndpoint, at address: SocketAddress, from local: SocketAddress?, pin: [UInt8]?,
        session: ControlSession, owner: any ConnectionOwner, on loop: ConnectionLoop
    ) throws(ControlError) {
        let context = pin == nil ? try trustingContext() : pinning
        let socket: TCPConnection
        do { socket = try TCPConnection(to: address, from: local) } catch {
            throw .failure(error.description)
        }
        for option in subprotocol.socketOptions { socket.set(option) }
        let key = Base64.encode([SystemRandom.next(), SystemRandom.next()].withUnsafeBytes(Array.init))
        let handshake = WebSocketHandshake(
            host: endpoint.description, path: "/control", subprotocol: subprotocol.rawValue, key: key)
        loop.add(
            Transport(socket, .client(context, host: endpoint.host, pin: pin), buffers: loop.buffers),
            HTTPConnection(
                settings, opening: handshake, for: session, random: SystemRandom.next, at: MonotonicClock.now),
            owner: owner, subscriber: session)
    }

    private func trustingContext() throws(ControlError) -> TLSClientContext {
        if let trusting { return trusting }
        let context = try TLSClientContext(usesAuthorities: true)
        trusting = context
        return context
    }

    private func advance(_ dialer: ControlDialer, on loop: ConnectionLoop) {
        let time = dialer.advance(on: loop, at: MonotonicClock.now)
        timers[ObjectIdentifier(dialer)] = time.map { ($0, dialer) }
        setAlarm(at: time, on: loop)
    }

    private func setAlarm(at time: Instant?, on loop: ConnectionLoop) {
        guard let time, time < loop.alarm?.time ?? .distantFuture else { return }
        loop.alarm = (time, { self.fireTimers(on: $0) })
    }

    private func fireTimers(on loop: ConnectionLoop) {
        let now = MonotonicClock.now
        for timer in timers.values.filter({ $0.time <= now }) { advance(timer.dialer, on: loop) }
        setAlarm(at: timers.values.lazy.map(\.time).min(), on: loop)
    }
}
