import FreshetCore
import FreshetOverlay
import FreshetWire

/// A connection to the coordinator that opens itself again, with the shipping back-off.
final class SimulatedCoordinatorLink: CoordinatorLink {
    /// Is shown each message that arrives.
    var observer: (([UInt8]) -> Void)?
    private let tcp: SimulatedTCP
    private let hosts: (own: Int32, coordinator: Int32)
    private let isEager: Bool
    private var end: SimulatedTCP.End?
    private var openedAt: Instant?
    private var backOff = BackOff()
    private var random: PRNG

    init(_ sweep: SweepState, from host: Int32, isEager: Bool, random: inout PRNG) {
        (tcp, hosts, self.isEager) = (sweep.tcp, (host, sweep.plan.coordinatorHost), isEager)
        self.random = PRNG(seed: random.next())
        _ = reopen()
    }

    func next() -> LinkEvent? {
        switch end?.next() {
        case nil: return nil
        case .opened:
            openedAt = tcp.now
            return .connected
        case .message(let text):
            observer?(text)
            return .message(text)
        case .closed(let reason, let isRefusal):
            if isEager || tcp.now - (openedAt ?? tcp.now) > .seconds(10) { backOff.reset() }
            close()
            if isRefusal { return .refused(reason) }
            end = tcp.connect(
                from: hosts.own, to: hosts.coordinator, .coordinator, after: backOff.next(&random))
            return .disconnected
        }
    }

    func send(_ text: [UInt8]) { if let end, openedAt != nil { tcp.send(.message(text), from: end) } }

    func reopen() -> Bool {
        close()
        backOff.reset()
        end = tcp.connect(from: hosts.own, to: hosts.coordinator, .coordinator)
        return true
    }

    func takeNotice() -> String? { nil }

    func close() {
        if let end = end.take() { tcp.close(end) }
        openedAt = nil
    }
}

/// A client's connection to one holder at a time.
final class SimulatedFeedLink: FeedLink {
    private let tcp: SimulatedTCP
    private let host: Int32
    private var end: SimulatedTCP.End?
    private var isOpen = false
    /// The request that waits for the handshake.
    private var pending: FeedRequest?

    init(_ tcp: SimulatedTCP, host: Int32) { (self.tcp, self.host) = (tcp, host) }

    func send(_ request: FeedRequest, to holder: Holder) {
        while next() != nil {}
        let remote = PeerNumber.node(SimulatedAddress.peer(of: holder.address))
        if end?.remoteHost != remote {
            close()
            end = tcp.connect(from: host, to: remote, .feed)
        }
        if let end, isOpen { tcp.send(.message(request.text), from: end) } else { pending = request }
    }

    func next() -> FeedEvent? {
        while let end, let event = end.next() {
            switch event {
            case .opened:
                isOpen = true
                if let request = pending.take() { tcp.send(.message(request.text), from: end) }
            case .message(let bytes): return .message(bytes)
            case .closed(let reason, _):
                close()
                return .failed("is gone: \(reason)")
            }
        }
        return nil
    }

    func close() {
        if let end = end.take() { tcp.close(end) }
        (isOpen, pending) = (false, nil)
    }
}

/// A listening port whose connections have numbers. Nothing waits to be sent.
final class SimulatedPort: FeedPort {
    private let tcp: SimulatedTCP
    private let listener: SimulatedTCP.Listener
    /// Connections that this side has closed, and that its owner is still to be told of.
    private var closed: [UInt32] = []

    init(_ tcp: SimulatedTCP, host: Int32, _ port: SimulatedTCP.Port) {
        self.tcp = tcp
        listener = tcp.listen(at: host, port)
    }

    private func end(_ connection: UInt32) -> SimulatedTCP.End? {
        listener.ends.first { $0.number == connection }
    }

    /// The host at the other end of `connection`.
    func remoteHost(of connection: UInt32) -> Int32? { end(connection)?.remoteHost }

    func next() -> FeedPortEvent? {
        if let number = closed.popLast() { return .closed(number) }
        for end in listener.ends {
            switch end.next() {
            case nil: continue
            case .opened: return .opened(end.number)
            case .message(let text): return .message(end.number, text)
            case .closed:
                close(end.number, reason: "", isRefusal: false)
                return next()
            }
        }
        return nil
    }

    func send(_ message: [UInt8], to connection: UInt32) {
        if let end = end(connection) { tcp.send(.message(message), from: end) }
    }

    func queuedByteCount(of connection: UInt32) -> Int { 0 }

    func refuse(_ connection: UInt32, because reason: String) {
        close(connection, reason: reason, isRefusal: true)
    }

    /// Ends `connection`.
    func close(_ connection: UInt32, reason: String, isRefusal: Bool) {
        guard let end = end(connection) else { return }
        tcp.close(end, reason: reason, isRefusal: isRefusal)
        listener.ends.removeAll { $0 === end }
        closed.append(connection)
    }
}
