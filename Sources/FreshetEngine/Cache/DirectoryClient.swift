internal import FreshetCore
internal import FreshetNet
internal import FreshetWire

/// A connection to the coordinator's directory of holders. It is apart from the tree's, so it outlasts the stream and
/// needs no UDP.
final class DirectoryClient {
    /// How often a client speaks at least to one of several coordinators, whose answers show that it has not frozen.
    private static let keepaliveInterval = Nanoseconds.seconds(2)

    /// What a coordinator answers an idle `join` with.
    static var welcome: WelcomeMessage {
        var welcome = WelcomeMessage()
        welcome.features = .cache
        welcome.reportMilliseconds = UInt32(keepaliveInterval.count / 1_000_000)
        return welcome
    }

    /// The coordinator has answered on the present connection.
    private(set) var isConnected = false
    /// This host's address as the coordinator sees it.
    private(set) var seen: PeerAddress?
    /// Counts the connections: a coordinator forgets what was said on one that has closed.
    private(set) var connectionCount = 0
    /// Why the directory cannot be used; it is taken once.
    var failure: String?
    /// Why the coordinator cannot be reached now; it is taken once.
    var notice: String? { channel?.takeNotice() }
    private var channel: MemberChannel?
    private let join: JoinMessage
    private var wasAdmitted = false
    /// When to try again after a refusal.
    private var retryDeadline: Instant?
    /// The last `holds`, and when to repeat it; `nil` with a single coordinator.
    private var report = HoldsMessage(), keepaliveDeadline: Instant?
    private var backOff = BackOff(base: .seconds(1))

    /// Connects to the coordinator at `url` from now on.
    init(_ url: ControlURL, as role: IdleRole, random: inout PRNG) throws(StageError) {
        var join = JoinMessage()
        (join.stream, join.token, join.sourceToken) = (url.name, url.token, url.sourceToken)
        (join.idle, join.features, join.forwards) = (role, [.cache, .redirect], false)
        self.join = join
        channel = try CoordinatorChannel(url, random: &random)
    }

    /// Sends `message` if there is a connection.
    func send(_ message: DirectoryMessage) {
        if case .holds(let holds) = message { report = holds }
        if isConnected { channel?.send(message.text) }
    }

    /// The coordinator's next message.
    func next(context: inout StageContext) -> HoldersMessage? {
        if let due = retryDeadline, due <= context.now, channel?.reopen() == true { retryDeadline = nil }
        if let due = keepaliveDeadline, due <= context.now {
            keepaliveDeadline = context.now + DirectoryClient.keepaliveInterval
            send(.holds(report))
        }
        while let event = channel?.next() {
            switch event {
            case .connected:
                connectionCount += 1
                channel?.send(ControlMessage.join(join).text)
            case .disconnected: isConnected = false
            case .refused(let reason):
                isConnected = false
                guard wasAdmitted else { return giveUp(reason) }
                if backOff.failureCount == 0 {
                    context.report(.notice("no caches can be found while the coordinator refuses: \(reason)"))
                }
                retryDeadline = context.now + backOff.next(&context.random)
            case .message(let text):
                if case .holders(let message)? = try? DirectoryMessage.parse(text.span.bytes) {
                    (isConnected, wasAdmitted, seen) = (true, true, message.seen ?? seen)
                    backOff.reset()
                    return message
                }
                guard case .welcome(let welcome)? = try? ControlMessage(parsing: text.span.bytes) else {
                    continue
                }
                keepaliveDeadline = welcome.revision > 0 ? context.now : nil
                // A coordinator that does not know `idle` takes the connection for a member.
                if !welcome.features.contains(.cache) {
                    channel?.send(ControlMessage.leave(LeaveMessage()).text)
                    return giveUp("its version has no directory of caches; upgrade it")
                }
            }
        }
        return nil
    }

    private func giveUp(_ reason: String) -> HoldersMessage? {
        failure = "the coordinator refuses: \(reason)"
        channel?.close()
        channel = nil
        isConnected = false
        return nil
    }
}
