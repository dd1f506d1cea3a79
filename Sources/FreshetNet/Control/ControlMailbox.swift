import Synchronization

/// What a ``ControlClient``'s owner and its thread pass each other. Any thread may use it.
final class ControlMailbox: Sendable {
    private struct State {
        var events: EventQueue<ControlEvent>
        var waitingByteCount = 0
        /// That of the open connection.
        var session: ControlSession?
        var isClosed = false
        var address: SocketAddress?
        var learnedEndpoints: [ControlEndpoint] = []
        /// Connections opened, and how many of them the owner has been told of.
        var openCount = 0
        var reportedCount = 0
    }

    /// What a waiting message costs beside its bytes.
    private static let messageOverhead = 64

    let wakeup: Wakeup
    private let state: Mutex<State>

    init(_ wakeup: Wakeup) {
        self.wakeup = wakeup
        state = Mutex(State(events: EventQueue(wakeup)))
    }

    var isClosed: Bool { state.withLock { $0.isClosed } }

    var address: SocketAddress? { state.withLock { $0.address } }

    var learnedEndpoints: [ControlEndpoint] {
        get { state.withLock { $0.learnedEndpoints } }
        set { state.withLock { $0.learnedEndpoints = newValue } }
    }

    func send(_ text: [UInt8]) -> Bool {
        let session = state.withLock { state in
            // What is meant for an earlier connection must not be the first message of this one.
            let isKnown = state.openCount == 1 || state.reportedCount == state.openCount
            return isKnown && !state.isClosed ? state.session : nil
        }
        return session?.send(WebSocketMessage(text, isText: true)) ?? false
    }

    /// Takes no more messages in either direction.
    func close() { state.withLock { $0.isClosed = true } }

    func popEvent() -> ControlEvent? {
        state.withLock { state in
            let event = state.events.popFirst()
            switch event {
            case .connected: state.reportedCount += 1
            case .message(let text):
                state.waitingByteCount -= text.count + Self.messageOverhead
                if state.waitingByteCount < ControlClient.receiveLimit / 2 { state.session?.setPaused(false) }
            case .disconnected, .refused, nil: break
            }
            return event
        }
    }

    func noteOpen(_ session: ControlSession?, at address: SocketAddress?) {
        state.withLock { state in
            state.session = session
            state.address = address
            state.openCount += 1
            append(.connected, to: &state)
        }
    }

    func append(message: [UInt8]) {
        state.withLock { state in
            append(.message(message), to: &state)
            state.waitingByteCount += message.count + Self.messageOverhead
            if state.waitingByteCount >= ControlClient.receiveLimit { state.session?.setPaused(true) }
        }
    }

    /// The connection or the attempt has ended. The owner is told by `event`, if there is one.
    func noteEnd(_ event: ControlEvent?) {
        state.withLock { state in
            state.session = nil
            if let event { append(event, to: &state) }
            if case .refused = event { state.isClosed = true }
        }
    }

    private func append(_ event: ControlEvent, to state: inout State) {
        if state.isClosed { return }
        state.events.append(event)
    }
}
