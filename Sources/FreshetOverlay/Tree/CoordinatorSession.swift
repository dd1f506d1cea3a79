internal import FreshetCore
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
}

/// A member's standing with its coordinator. A member that was never admitted fails when it is refused. One that was goes
/// on and reconnects with back-off, so that a coordinator that restarts with another token ends no stream.
struct CoordinatorSession {
    /// When the connection first opened.
    private(set) var connectedAt: Instant?
    /// Why the member cannot go on.
    var failure: String?
    /// When to reconnect after a refusal.
    private(set) var deadline: Instant?
    private var backOff = BackOff(base: .seconds(1))

    /// Passes `event` on to `node`.
    mutating func receive(_ event: CoordinatorEvent, _ node: inout TreeNode, context: inout StageContext) {
        let now = context.now
        switch event {
        case .connected(let routers):
            connectedAt = connectedAt ?? now
            node.routers = routers
            node.connected(now: now)
        case .message(let message):
            if case .welcome = message { backOff.reset() }
            node.receive(message, now: now)
        case .disconnected: node.disconnected(now: now)
        case .refused where node.isEnding: break
        case .refused(let reason) where node.member == .none: failure = reason
        case .refused(let reason):
            node.disconnected(now: now)
            deadline = now + backOff.next(&context.random)
            guard backOff.failureCount == 1 else { return }
            context.report(
                .notice("the stream goes on without the coordinator, which refuses this member: \(reason)"))
        }
    }

    /// Reconnects when that is due.
    mutating func advance(_ output: any NodeOutput, context: inout StageContext) {
        guard let due = deadline, due <= context.now else { return }
        deadline = output.reconnect() ? nil : context.now + backOff.next(&context.random)
    }
}
