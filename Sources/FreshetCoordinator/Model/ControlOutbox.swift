public import FreshetWire

/// A coordinator's message, and the control connection that it is for.
public struct CoordinatorOutput: Equatable, Sendable {
    /// The driver's number of the connection.
    public var connection: UInt32
    /// What to send.
    public var message: ControlMessage
    /// Close the connection once it is sent.
    public var closes = false
    /// The member is refused, and should not retry. One that has only timed out may come back.
    public var isFinal = false
}

/// The messages that the driver has not taken yet, in order.
struct ControlOutbox {
    private var queue: [CoordinatorOutput] = []
    private var head = 0

    mutating func send(_ message: ControlMessage, on connection: UInt32) {
        queue.append(CoordinatorOutput(connection: connection, message: message))
    }

    mutating func close(_ connection: UInt32, because reason: String, isFinal: Bool) {
        let leave = ControlMessage.leave(LeaveMessage(reason: reason))
        queue.append(
            CoordinatorOutput(connection: connection, message: leave, closes: true, isFinal: isFinal))
    }

    mutating func next() -> CoordinatorOutput? {
        guard head < queue.count else {
            queue.removeAll(keepingCapacity: true)
            head = 0
            return nil
        }
        defer { head += 1 }
        return queue[head]
    }
}
