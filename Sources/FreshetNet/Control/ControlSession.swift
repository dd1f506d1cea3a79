import Synchronization

/// One WebSocket of the control channel, in either role. Any thread may send on it.
final class ControlSession: WebSocketSession, Sendable {
    private struct State {
        var outgoing = FIFO<WebSocketMessage>()
        var byteCount = 0
        var closing: WebSocketClose?
    }

    let ownSignal: StreamSignal? = StreamSignal(.immediate)
    private let sendByteLimit: Int
    private let takesBinary: Bool
    private let deliver: @Sendable ([UInt8]) -> Void
    private let state = Mutex(State())
    private let paused = Atomic(false)
    private let aborted = Atomic(false)

    /// A session that passes each message to `deliver`, on its loop's thread.
    init(sendByteLimit: Int, takesBinary: Bool = false, deliver: @escaping @Sendable ([UInt8]) -> Void) {
        self.sendByteLimit = sendByteLimit
        self.takesBinary = takesBinary
        self.deliver = deliver
    }

    var isAborted: Bool { aborted.load(ordering: .relaxed) }

    var isReceiving: Bool { !paused.load(ordering: .relaxed) }

    /// Bytes that wait to be sent.
    var queuedByteCount: Int { state.withLock { $0.byteCount } }

    /// Queues `message`, unless the session is closing. Returns false when there is no space; an empty queue takes any.
    func send(_ message: WebSocketMessage) -> Bool {
        defer { ownSignal?.raise() }
        return state.withLock { state in
            guard state.closing == nil else { return true }
            guard state.outgoing.isEmpty || state.byteCount + message.bytes.count <= sendByteLimit else {
                return false
            }
            state.outgoing.append(message)
            state.byteCount += message.bytes.count
            return true
        }
    }

    /// Stops reading from the network, or goes on.
    func setPaused(_ isPaused: Bool) {
        if paused.exchange(isPaused, ordering: .relaxed), !isPaused { ownSignal?.raise() }
    }

    /// Closes when what waits is sent.
    func close(_ code: CloseCode, reason: String = "") {
        state.withLock { $0.closing = $0.closing ?? WebSocketClose(code: code.rawValue, reason: reason) }
        ownSignal?.raise()
    }

    /// Closes at once.
    func abort() {
        aborted.store(true, ordering: .relaxed)
        ownSignal?.raise()
    }

    func receive(_ message: UnsafeRawBufferPointer, isText: Bool) {
        guard isText || takesBinary else { return close(.unsupportedData, reason: "a message must be text") }
        if state.withLock({ $0.closing == nil }) { deliver(Array(message)) }
    }

    func next() -> WebSocketOutput {
        state.withLock { state in
            guard let message = state.outgoing.popFirst() else {
                return state.closing.map { .close(code: $0.code, reason: $0.reason) } ?? .later
            }
            state.byteCount -= message.bytes.count
            return .message(message)
        }
    }
}
