package import FreshetCore
package import FreshetWire

/// What happens on a member's connection to its coordinator.
package enum CoordinatorEvent {
    /// The connection is open, or open again. `routers` lie on the route to the coordinator, the nearest first.
    case connected(routers: [String])
    case message(ControlMessage)
    /// The connection is lost, and is being opened again.
    case disconnected
    /// The coordinator refuses the member, for this reason. No new connection is opened before ``NodeOutput/reconnect()``.
    case refused(String)

    /// What `event` means to a member; `routers` are those of a connection that has opened.
    package init(_ event: LinkEvent, routers: [String]) throws(StageError) {
        switch event {
        case .connected: self = .connected(routers: routers)
        case .disconnected: self = .disconnected
        case .refused(let reason): self = .refused(reason)
        case .message(let text):
            let span = text.span
            do { self = .message(try ControlMessage(parsing: unsafe span.bytes)) } catch {
                throw .failure("the coordinator sent a message that cannot be read: \(error)")
            }
        }
    }
}

/// A member's standing with its coordinator. A member that was never admitted fails when it is refused. One that was goes
/// on and reconnects with back-off, so that a coordinator that restarts with another token ends no stream.
struct CoordinatorSession {
    /// When the connection opened on which the member was admitted.
    private(set) var connectedAt: Instant?
    /// Why the member cannot go on.
    private(set) var failure: String?
    /// When to reconnect after a refusal.
    private(set) var deadline: Instant?
    /// What the coordinator has said of the member's stream; at the source, what it is told.
    private(set) var run = RunState()
    /// The first packet of that run, if the member has learned of the run before it was under way.
    private(set) var awaitedSequence: Int64?
    /// The stream's renditions, as the coordinator last listed them.
    private(set) var renditions: [RenditionOffer] = []
    /// See ``TreePath/Configuration/isProbe``.
    let isProbe: Bool
    private let awaitsStream: Bool
    /// The member was admitted before it last left the tree.
    private let isReturning: Bool
    /// The coordinator has named a stream that was over before the member came.
    private var isTooLate = false
    /// The next refusal only repeats that.
    private var expectsRefusal = false
    /// The reason of the last refusal that was reported since the member was admitted.
    private var reportedReason: String?
    private var backOff = BackOff(base: .milliseconds(500))

    init(_ configuration: TreePath.Configuration) {
        (isProbe, awaitsStream) = (configuration.isProbe, configuration.awaitsStream)
        isReturning = configuration.node.join.resuming != .none
    }

    /// Passes `event` on to `node`.
    mutating func receive(_ event: CoordinatorEvent, _ node: inout TreeNode, context: inout StageContext) {
        let now = context.now
        switch event {
        case .connected(let routers):
            if node.member == .none { connectedAt = now }
            (isTooLate, expectsRefusal) = (false, false)
            node.routers = routers
            node.connected(now: now)
        case .message(.streamState(let state)) where state.hasEnded && awaitsStream && node.epoch == 0:
            (isTooLate, expectsRefusal) = (true, true)
        case .message(let message):
            node.receive(message, now: now)
            note(message, node, now: now)
        case .disconnected: node.disconnected(now: now)
        case .refused where node.isEnding: break
        case .refused(let reason) where isFatal(node): failure = failure ?? reason
        case .refused(let reason):
            node.disconnected(now: now)
            deadline = now + backOff.next(&context.random)
            defer { expectsRefusal = false }
            guard !expectsRefusal, reason != reportedReason else { return }
            reportedReason = reason
            let consequence = node.member == .none ? "trying again" : "the stream goes on without it"
            context.report(.notice("the coordinator refuses this member: \(reason); \(consequence)"))
        }
    }

    /// The coordinator has sent `leave`. For a member that was admitted, the connection's own refusal decides.
    mutating func noteRefusal(_ reason: String, _ node: borrowing TreeNode) {
        guard !node.isEnding, isFatal(node) else { return }
        failure = "the coordinator refuses: \(reason.isEmpty ? "no reason given" : reason)"
    }

    private func isFatal(_ node: borrowing TreeNode) -> Bool {
        node.member == .none && !isReturning && !isTooLate
    }

    private mutating func note(_ message: ControlMessage, _ node: borrowing TreeNode, now: Instant) {
        let reported: (epoch: UInt32, highest: Int64, hasEnded: Bool, origin: StreamOrigin?)
        switch message {
        case .welcome(let welcome):
            backOff.reset()
            (renditions, reportedReason) = (welcome.renditions, nil)
            reported = (welcome.epoch, welcome.highestSequence, false, welcome.origin)
        case .streamState(let state):
            renditions = state.renditions
            reported = (state.epoch, state.highestSequence, state.hasEnded, state.origin)
        default: return
        }
        guard !node.isSource, reported.epoch != 0, reported.epoch == node.epoch else { return }
        var news = RunState(epoch: reported.epoch)
        (news.newest, news.hasEnded) = (reported.highest > 0 ? reported.highest : nil, reported.hasEnded)
        news.beginning = RunBeginning(reported.origin, now: now)
        if run.epoch != news.epoch { awaitedSequence = nil }
        // A run that begins with 0 is announced as 1.
        if let first = reported.origin?.first, reported.highest <= max(first, 1) { awaitedSequence = first }
        if run.epoch == news.epoch { run.merge(news) } else { run = news }
    }

    /// The source's run begins with packet `first`.
    mutating func noteBeginning(_ first: Int64, now: Instant) {
        run.beginning = RunBeginning(first: first, at: now)
    }

    /// Sends a message of `node`. A source adds where its run began.
    func sendControl(_ message: ControlMessage, of node: borrowing TreeNode, by output: any NodeOutput) {
        switch message {
        case .join(var join) where node.isSource:
            join.origin = run.beginning?.origin(now: node.now)
            output.sendControl(.join(join))
        case .streamState(var state):
            state.origin = run.beginning?.origin(now: node.now)
            output.sendControl(.streamState(state))
        case .starving, .moved: if !isProbe || node.tally.moveCount > 0 { output.sendControl(message) }
        default: output.sendControl(message)
        }
    }

    /// Opens the connection.
    mutating func connect(_ output: any NodeOutput, context: inout StageContext) {
        deadline = output.reconnect() ? nil : context.now + backOff.next(&context.random)
    }

    /// Reconnects when that is due.
    mutating func advance(_ output: any NodeOutput, context: inout StageContext) {
        if let due = deadline, due <= context.now { connect(output, context: &context) }
    }
}
