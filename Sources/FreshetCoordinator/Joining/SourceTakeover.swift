import FreshetCore
import FreshetWire

/// A second source replaces the first only if that does not reply to a ping. A host that loses power closes no
/// connection, so an open one proves nothing.
struct SourceTakeover {
    /// The second source, and its last `streamState`.
    struct Candidate {
        var request: JoinRequest
        var state: StreamStateMessage?
        var deadline: Instant
    }

    private static let refusal =
        "the stream has a source already, which answers: end that one, or take another name"

    private var candidate: Candidate?

    var deadline: Instant? { candidate?.deadline }

    /// True if `request` is a second source's. It then waits, or is refused if another one is waiting.
    mutating func holds(_ request: JoinRequest, in tree: inout TreeModel) -> Bool {
        guard request.message.role == .source, let source = tree.source,
            tree.members[source].disconnectedAt == nil,
            tree.members[source].id != request.message.resuming
        else { return false }
        if candidate == nil {
            candidate = Candidate(request: request, deadline: tree.now + tree.configuration.pingTimeout)
            Signalling.ping(source, in: &tree)
        } else {
            Signalling.refuse(request.connection, because: Self.refusal, in: &tree)
        }
        return true
    }

    /// Keeps the state of the waiting source; false for any other message.
    mutating func keeps(_ message: ControlMessage, from connection: UInt32) -> Bool {
        guard case .streamState(let state) = message, connection == candidate?.request.connection else {
            return false
        }
        candidate?.state = state
        return true
    }

    mutating func disconnected(_ connection: UInt32) {
        if connection == candidate?.request.connection { candidate = nil }
    }

    /// The first source has replied.
    mutating func refuse(in tree: inout TreeModel) {
        guard let refused = candidate.take() else { return }
        Signalling.refuse(refused.request.connection, because: Self.refusal, in: &tree)
    }

    /// At the deadline, disconnects the first source and returns the second.
    mutating func takeDue(in tree: inout TreeModel) -> Candidate? {
        guard let deadline, deadline <= tree.now else { return nil }
        if let source = tree.source {
            Signalling.disconnect(source, because: Departures.timeoutReason, in: &tree)
            if tree.members[source].disconnectedAt == nil { tree.members[source].disconnectedAt = tree.now }
        }
        return candidate.take()
    }
}
