import FreshetCore
import FreshetWire

/// What a ``TreeNode`` has queued for its neighbours, its coordinator and its driver.
struct TreeOutbox: ~Copyable {
    private var datagrams: [(address: PeerAddress, message: LinkMessage)] = []
    private var byes: [PeerAddress] = []
    private(set) var messages: [ControlMessage] = []
    private var events: [TreeEvent] = []
    private var datagramHead: Int32 = 0
    private var eventHead: Int32 = 0
    /// False only if all queues are empty. It saves reading them after every packet.
    private var mayHaveOutput = false
    /// The control connection is open. Messages do not outlive a connection.
    var isConnected = false { didSet { messages.removeAll() } }

    var hasOutput: Bool {
        mayHaveOutput
            && (datagramHead < datagrams.count || eventHead < events.count || hasBye || !messages.isEmpty)
    }

    var hasBye: Bool { !byes.isEmpty }

    /// Queues a link message, or drops it if `limit` are waiting.
    mutating func send(_ message: LinkMessage, to address: PeerAddress, limit: Int) {
        guard datagrams.count - Int(datagramHead) < limit else { return }
        datagrams.append((address, message))
        mayHaveOutput = true
    }

    mutating func sendBye(to address: PeerAddress) {
        byes.append(address)
        mayHaveOutput = true
    }

    /// Queues a message for the coordinator, or drops it if there is no connection.
    mutating func report(_ message: ControlMessage) {
        guard isConnected else { return }
        messages.append(message)
        mayHaveOutput = true
    }

    /// Reports a move. Consecutive moves that differ only in their stripe become one message.
    mutating func reportMove(of stripe: Int, from: MemberID, to: MemberID, reason: MovedMessage.Reason) {
        guard case .moved(var last) = messages.last, last.from == from, last.to == to, last.reason == reason
        else {
            return report(
                .moved(MovedMessage(stripes: StripeSet(stripe), from: from, to: to, reason: reason)))
        }
        last.stripes.insert(StripeSet(stripe))
        messages[messages.count - 1] = .moved(last)
    }

    mutating func post(_ event: TreeEvent) {
        events.append(event)
        mayHaveOutput = true
    }

    mutating func nextBye() -> PeerAddress? { byes.popLast() }

    @inline(__always)
    mutating func nextDatagram() -> (address: PeerAddress, message: LinkMessage)? {
        guard datagramHead < datagrams.count else {
            datagrams.removeAll(keepingCapacity: true)
            datagramHead = 0
            return nil
        }
        defer { datagramHead += 1 }
        return datagrams[Int(datagramHead)]
    }

    mutating func nextMessage() -> ControlMessage? { messages.isEmpty ? nil : messages.removeFirst() }

    mutating func nextEvent() -> TreeEvent? {
        guard eventHead < events.count else {
            if !events.isEmpty { events.removeAll(keepingCapacity: true) }
            eventHead = 0
            mayHaveOutput = hasOutput
            return nil
        }
        defer { eventHead += 1 }
        return events[Int(eventHead)]
    }

    func prefetch() {
        ArrayPlace(datagrams).prefetch()
        ArrayPlace(events).prefetch(byteCount: 1)
        ArrayPlace(messages).prefetch(byteCount: 1)
    }
}
