package import FreshetCore

/// Sees each message of a ``ControlClient`` first, on the client's thread, and can send the client elsewhere.
package protocol ControlFilter: Sendable {
    /// What to do with `message`.
    mutating func read(_ message: [UInt8], now: Instant) -> ControlVerdict
}

/// What a ``ControlFilter`` makes of a message.
package enum ControlVerdict: Equatable, Sendable {
    /// Pass it on.
    case deliver
    /// Pass it on and remember these other hosts. From now on, leave this connection when it is silent for `timeout`.
    case deliverAndWatch(others: [ControlEndpoint], timeout: Nanoseconds)
    /// It only shows that the other side is alive.
    case discard
    /// Close, and connect to this endpoint.
    case redirect(ControlEndpoint)
    /// Close for this reason, and try the next host.
    case abandon(String)
}
