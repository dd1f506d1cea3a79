import FreshetCore
import FreshetWire

/// A second source, with the right token: the first is asked for a sign of life, and loses its place if it gives none. The
/// network tells nobody that a host has lost its power.
extension Coordinator {
    /// A source that waits for what the first one says.
    struct Rival {
        var join: JoinMessage
        var connection: UInt32
        var observed: PeerAddress
        /// How it says that its stream stands.
        var state: StreamStateMessage?
        /// When the first one must have answered.
        var deadline: Instant
    }

    /// True when `join` is a source's, and another one is connected.
    func isRival(_ join: JoinMessage) -> Bool {
        guard join.role == .source, let source else { return false }
        return records[source].goneSince == nil && records[source].id != join.resuming
    }

    /// Asks the source for a sign of life on behalf of the one that joins. There is one such at a time.
    mutating func hold(_ join: JoinMessage, connection: UInt32, observed: PeerAddress) {
        guard let source, rival == nil else { return refuseRival(connection) }
        rival = Rival(
            join: join, connection: connection, observed: observed, deadline: now + configuration.pingTimeout)
        records[source].pingSent = nil
        ping(source)
    }

    /// The source is there.
    mutating func dismissRival() {
        guard let rival else { return }
        self.rival = nil
        refuseRival(rival.connection)
    }

    private mutating func refuseRival(_ connection: UInt32) {
        refuse(
            connection,
            because: "the stream has a source already, which answers: end that one, or take another name")
    }

    /// Gives the source's place to the one that waits for it, once the time for an answer is over.
    mutating func admitRival() {
        guard let rival, rival.deadline <= now else { return }
        self.rival = nil
        if let source {
            hangUp(on: source, because: "you do not answer")
            records[source].goneSince = records[source].goneSince ?? now
        }
        signUp(rival.join, connection: rival.connection, observed: rival.observed)
        if let state = rival.state, indexOfConnection[rival.connection] == source { noteState(state) }
    }
}
