/// What happens to a ``ControlClient``.
public enum ControlEvent: Equatable, Sendable {
    /// The connection is up: nothing that was sent before has arrived.
    case connected
    /// A message of the other side.
    case message([UInt8])
    /// The connection is gone, or could not be made; another is tried by itself.
    case disconnected(reason: String)
    /// The other side is not who it should be, or will not have us. The last event.
    case refused(reason: String)
}

/// One WebSocket over TLS to a coordinator, subprotocol `freshet.v1`, made again by itself until it is closed. It tries
/// every address of every host of its URL in turn.
///
/// Safe to use from any thread. ``descriptor`` is readable while ``next()`` has something. Memory: what waits to be
/// sent is bounded by `sendLimit`; while ``receiveLimit`` bytes wait to be taken, nothing is read from the network.
public final class ControlClient: Sendable {
    private let mailbox: ControlMailbox
    private let dialer: ControlDialer
    private let thread: ControlThread

    /// Bytes of messages that may wait to be taken.
    public static let receiveLimit = 1 << 20

    /// Connects to `url` from now on. `seed` is where the random waits between tries come from. `thread` is shared with
    /// other clients; one of its own when `nil`. `from` is a local address to come from.
    public convenience init(
        _ url: ControlURL, seed: UInt64, sendLimit: Int = 1 << 20, thread: ControlThread? = nil,
        from: String? = nil
    ) throws(ControlError) {
        try self.init(url, seed: seed, filter: nil, sendLimit: sendLimit, thread: thread, from: from)
    }

    /// A client whose messages pass `filter`. It must speak first on each connection, and expect an answer.
    /// Clients that replace each other may share a `wakeup`, and so have one ``descriptor``. One that `isEager`
    /// tries about three times a second at first.
    package init(
        _ url: ControlURL, seed: UInt64, filter: (any ControlFilter)?, sendLimit: Int = 1 << 20,
        thread: ControlThread? = nil, from: String? = nil, wakeup shared: Wakeup? = nil, isEager: Bool = false
    ) throws(ControlError) {
        let local = from.flatMap { SocketAddress($0, port: 0) }
        if let from, local == nil { throw .usage("'\(from)' is not a numeric IP address") }
        let wakeup: Wakeup
        do throws(SystemCallError) { if let shared { wakeup = shared } else { wakeup = try Wakeup() } } catch
        { throw .failure(error.message) }
        let used: ControlThread
        if let thread { used = thread } else { used = try ControlThread() }
        self.thread = used
        mailbox = ControlMailbox(wakeup)
        let settings = ControlDialer.Settings(pin: url.pin, localAddress: local, sendByteLimit: sendLimit)
        dialer = ControlDialer(
            settings, targets: ControlTargets(url.endpoints, isEager: isEager), filter: filter, seed: seed,
            hub: used.hub, mailbox: mailbox)
        used.hub.wake(dialer)
    }

    deinit { close() }

    /// Readable when ``next()`` has something.
    public var descriptor: Int32 { mailbox.wakeup.number }

    /// The address of the latest connection.
    package var address: SocketAddress? { mailbox.address }

    /// The hosts that coordinators have named, beside those of the URL.
    package var learnedEndpoints: [ControlEndpoint] { mailbox.learnedEndpoints }

    /// Sends `text`; false when there is no connection or the queue is full.
    public func send(_ text: [UInt8]) -> Bool { mailbox.send(text) }

    /// The next event; `nil` when there is none.
    public func next() -> ControlEvent? { mailbox.popEvent() }

    /// Sends what waits, closes the connection and connects no more. What has come can still be taken.
    public func close() {
        mailbox.close()
        thread.hub.wake(dialer)
    }
}
