import FreshetCore
import FreshetWire

/// The present run of the source, as members are told of it.
struct SourceRun {
    /// The SSRC; 0 before the first source.
    private(set) var epoch: UInt32 = 0
    private(set) var beginning: RunBeginning?
    private(set) var highestSequence: Int64 = 0
    private(set) var hasEnded = false
    var kilobits: UInt32 = 0
    var multicast = MulticastOffer()
    var renditions: [RenditionOffer] = []
    /// This run has replaced another, and members do not know its sequence numbers yet.
    private var isUnannounced = false

    /// True if `epoch` follows a run that has ended.
    func isOver(before epoch: UInt32) -> Bool { hasEnded && self.epoch != 0 && epoch != self.epoch }

    /// A source has joined.
    mutating func note(_ join: JoinMessage, now: Instant) {
        begin(join.epoch)
        beginning = beginning ?? RunBeginning(join.origin, now: now)
        multicast = join.multicast
    }

    /// Takes the source's state; true if the members must be told.
    mutating func note(_ state: StreamStateMessage, now: Instant) -> Bool {
        if state.epoch != 0 { begin(state.epoch) }
        beginning = beginning ?? RunBeginning(state.origin, now: now)
        note(sequence: state.highestSequence)
        let ends = state.hasEnded && !hasEnded
        if ends { hasEnded = true }
        guard ends || isUnannounced && highestSequence != 0 else { return false }
        isUnannounced = false
        return true
    }

    mutating func note(sequence: Int64) { highestSequence = max(highestSequence, sequence) }

    /// How far the run has come.
    func progress(keyPeriod: UInt32, now: Instant) -> StreamStateMessage {
        var state = StreamStateMessage(
            epoch: epoch, hasEnded: hasEnded, highestSequence: highestSequence, keyPeriod: keyPeriod)
        state.origin = beginning?.origin(now: now)
        return state
    }

    /// The state for a member. One that waits for the next run learns nothing of a run that has ended.
    func state(isWaiting: Bool, keyPeriod: UInt32, now: Instant) -> StreamStateMessage {
        var state = StreamStateMessage(epoch: 0, hasEnded: false, highestSequence: 0, keyPeriod: keyPeriod)
        if !(hasEnded && isWaiting) {
            state = progress(keyPeriod: keyPeriod, now: now)
            state.multicast = multicast
        }
        state.renditions = renditions
        return state
    }

    private mutating func begin(_ epoch: UInt32) {
        if self.epoch != 0, epoch != self.epoch {
            (beginning, highestSequence, hasEnded, isUnannounced) = (nil, 0, false, true)
        }
        self.epoch = epoch
    }
}
