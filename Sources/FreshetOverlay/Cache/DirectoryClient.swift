package import FreshetCore
package import FreshetWire

/// A connection to the coordinator's directory of holders. It is apart from the tree's, so it outlasts the stream and a
/// pause, and needs no UDP.
package final class DirectoryClient {
    /// The coordinator has answered on the present connection.
    private(set) var isConnected = false
    /// This host's address as the coordinator sees it.
    private(set) var seen: PeerAddress?
    /// The first packet of the latest epoch whose beginning it has been told.
    private(set) var origin: (epoch: UInt32, first: Int64)?
    /// Counts the connections: a coordinator forgets what was said on one that has closed.
    private(set) var connectionCount = 0
    /// What shows that the member was admitted before, on this connection or in the tree.
    var credential: MemberCredential?
    /// Why the directory cannot be used; it is taken once.
    package var failure: String?
    /// Why the coordinator cannot be reached now; it is taken once.
    package var notice: String? { link?.takeNotice() }
    private var link: (any CoordinatorLink)?
    private let join: JoinMessage
    /// When to try again after a refusal.
    private var retryDeadline: Instant?
    /// The last `holds`, and when to repeat it; `nil` with a single coordinator.
    private var report = HoldsMessage(), keepaliveDeadline: Instant?
    private var backOff = BackOff(base: .seconds(1))

    /// A client on `link` that shows the stream's name and tokens in `access`.
    package init(_ link: any CoordinatorLink, access: JoinMessage, as role: IdleRole) {
        var join = access
        (join.idle, join.features, join.forwards) = (role, [.cache, .redirect], false)
        self.join = join
        self.link = link
    }

    /// The directory has been given up for good.
    var isClosed: Bool { link == nil }

    /// Sends `message` if there is a connection.
    func send(_ message: DirectoryMessage) {
        if case .holds(let holds) = message { report = holds }
        if isConnected { link?.send(message.text) }
    }

    /// The coordinator's next message.
    package func next(context: inout StageContext) -> HoldersMessage? {
        if let due = retryDeadline, due <= context.now, link?.reopen() == true { retryDeadline = nil }
        if let due = keepaliveDeadline, due <= context.now {
            keepaliveDeadline = context.now + DirectoryMessage.keepaliveInterval
            send(.holds(report))
        }
        while let event = link?.next() {
            switch event {
            case .connected:
                connectionCount += 1
                var join = join
                credential?.prove(in: &join)
                link?.send(ControlMessage.join(join).text)
            case .disconnected: isConnected = false
            case .refused(let reason): noteRefusal(reason, context: &context)
            case .message(let text):
                let span = text.span
                if case .holders(let message)? = try? DirectoryMessage.parse(unsafe span.bytes) {
                    (isConnected, seen) = (true, message.seen ?? seen)
                    if let first = message.origin { origin = (message.epoch, first) }
                    backOff.reset()
                    return message
                }
                if case .welcome(let welcome)? = try? ControlMessage(parsing: unsafe span.bytes) {
                    take(welcome, now: context.now)
                }
            }
        }
        return nil
    }

    private func take(_ welcome: WelcomeMessage, now: Instant) {
        // A coordinator that does not know `idle` takes the connection for a member.
        guard welcome.features.contains(.cache) else {
            link?.send(ControlMessage.leave(LeaveMessage()).text)
            return giveUp("its version has no directory of caches; upgrade it")
        }
        keepaliveDeadline = welcome.revision > 0 ? now : nil
        if credential == nil, welcome.member != .none {
            credential = MemberCredential(member: welcome.member, key: welcome.admissionKey)
        }
    }

    private func noteRefusal(_ reason: String, context: inout StageContext) {
        isConnected = false
        guard seen != nil || credential != nil else { return giveUp(reason) }
        if backOff.failureCount == 0 {
            context.report(.notice("no caches can be found while the coordinator refuses: \(reason)"))
        }
        retryDeadline = context.now + backOff.next(&context.random)
    }

    private func giveUp(_ reason: String) {
        failure = "the coordinator refuses: \(reason)"
        close()
    }

    /// Closes the connection for good.
    package func close() {
        link.take()?.close()
        isConnected = false
    }
}
