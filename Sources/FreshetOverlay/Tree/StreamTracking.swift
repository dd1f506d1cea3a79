import FreshetCore
import FreshetWire

/// The stream's epoch, and its highest sequence number as others report it. That number extends the wire's 16 bits.
struct StreamPosition {
    /// The stream's SSRC; 0 if unknown.
    var epoch: UInt32 = 0
    /// The highest number that anybody has reported.
    fileprivate(set) var known: Int64?
    /// The number that a parent or backup reported last.
    fileprivate(set) var atParent: Int64?
}

/// Follows the stream's start, restarts and end, and passes them on.
enum StreamTracking {
    /// True if `epoch` follows a stream that has ended here. A membership lasts for one stream.
    static func isNextStream(_ epoch: UInt32, in state: borrowing TreeNodeState) -> Bool {
        !state.isSource && state.end.isEnding && epoch != state.position.epoch
    }

    /// A new source may be welcomed with the state of the run before, whose numbers say nothing of its own.
    static func note(_ welcome: WelcomeMessage, in state: inout TreeNodeState) {
        let epoch = state.isSource ? state.configuration.join.epoch : welcome.epoch
        follow(epoch, in: &state)
        if epoch == welcome.epoch { noteHighest(welcome.highestSequence, in: &state) }
    }

    static func note(_ message: StreamStateMessage, in state: inout TreeNodeState) {
        if state.isSource || isNextStream(message.epoch, in: state) { return }
        follow(message.epoch, in: &state)
        noteHighest(message.highestSequence, in: &state)
        guard message.hasEnded else { return }
        state.end.announce(message.highestSequence, effectiveAt: state.now + state.configuration.endTimeout)
    }

    /// Takes a heartbeat if it is from a parent or backup; true if it says that the stream has ended.
    static func note(_ heartbeat: Heartbeat, from address: PeerAddress, in state: inout TreeNodeState) -> Bool
    {
        guard let link = state.links.link(to: address), state.isUpstream(link) else { return false }
        if heartbeat.flags.contains(.isEnding), heartbeat.ssrc == state.position.epoch {
            end(at: heartbeat.highestSequence, in: &state)
            return true
        }
        if heartbeat.ssrc == state.position.epoch & ~1, isPlausible(heartbeat.highestSequence) {
            state.position.atParent = heartbeat.highestSequence
        }
        return false
    }

    /// Changes to `epoch`, and forgets the sequence numbers of the one before.
    static func follow(_ epoch: UInt32, in state: inout TreeNodeState) {
        guard epoch != 0, epoch != state.position.epoch else { return }
        let isRestart = state.position.epoch != 0 && !state.end.hasEnded
        state.position.epoch = epoch
        guard isRestart else { return }
        state.position = StreamPosition(epoch: epoch)
        state.end = EndOfStream()
        state.received.removeAll()
        state.receivedFEC.removeAll()
        for stripe in state.stripes.indices { state.stripes[stripe].forgetSequences() }
        for link in state.links.indices { state.links.entries[link]?.up?.forgetSequence() }
    }

    static func noteHighest(_ sequence: Int64, isFromParent: Bool = false, in state: inout TreeNodeState) {
        guard isPlausible(sequence) else { return }
        let former = state.position.known
        state.position.known = max(former ?? sequence, sequence)
        if isFromParent { state.position.atParent = sequence }
        // Children that subscribed earlier are waiting for this number.
        if former == nil { ChildKeepalives.sendAll(in: &state) }
    }

    /// Zero means unknown, and no stream gets beyond 48 bits.
    private static func isPlausible(_ sequence: Int64) -> Bool {
        sequence != 0 && (-(1 << 48)...(1 << 48)).contains(sequence)
    }

    /// The source reports its sequence number, if it has one. Members need it when they join.
    static func reportStart(in state: inout TreeNodeState) {
        if state.advertisedSequence != 0 { reportState(in: &state) }
    }

    static func end(at sequence: Int64, in state: inout TreeNodeState) {
        guard state.end.finish(at: sequence, now: state.now) else { return }
        state.outbox.post(.ended(sequence))
        if state.isSource { reportState(in: &state) }
    }

    static func advance(in state: inout TreeNodeState) {
        if state.end.takeBye(now: state.now) {
            for link in state.links.indices where state.links[link]?.down != nil {
                if let address = state.links[link]?.address { state.outbox.sendBye(to: address) }
            }
        }
        if let sequence = state.end.takeAnnounced(now: state.now) { end(at: sequence, in: &state) }
    }

    static func reportState(absence: InputAbsence? = nil, in state: inout TreeNodeState) {
        var message = StreamStateMessage(
            epoch: state.position.epoch, hasEnded: state.end.hasEnded,
            highestSequence: state.end.finalSequence ?? state.advertisedSequence,
            keyPeriod: state.membership.keyPeriod)
        message.absence = absence
        state.outbox.report(.streamState(message))
    }
}
