/// Something a stage tells the control plane: rare, and never one per packet for long.
public enum StageEvent: Sendable, Equatable {
    /// A source was chosen, or replaced the one before (a new SSRC or sender is a new epoch).
    case sourceChanged(description: String)
    /// Another source sends to the same place; its packets are dropped.
    case secondSource(description: String)
    /// Nothing has come for the span.
    case silent(Nanoseconds)
    /// Packets come after a silence, be it the one before the first.
    case resumed
    /// The stream's clock jumped.
    case clockJump
    /// The source said goodbye.
    case endOfStream
    /// Anything else worth one line to a person.
    case notice(String)
}

/// What one stage tells the later ones, beside its packets.
package final class SharedStageState {
    /// The stream comes from the backup source.
    package var isOnBackup = false

    /// The state at the start of a run.
    package init() {}
}

/// What a stage is given at each call: the time, chance, buffers, and where to count and report. It offers no
/// way to a clock, a socket or a thread.
///
/// Each stage has its own; the engine sets `now` before each call.
public struct StageContext: ~Copyable {
    /// The time of this turn. Never goes back.
    public var now: Instant
    /// Where new packets come from; the loop's own.
    public let pool: PacketPool
    /// The stage's counters.
    public var counters = Counters()
    /// Set by a stage that checks the stream.
    package var health: StreamHealth?
    /// Set by a stage while it cannot do its work, and goes on trying.
    package var problem: String?
    /// Set by the engine when parameters change while the stage runs. The stage takes them at its next call.
    package var changedArguments: StageArguments?
    /// What the stages of one pipeline share on their thread.
    package var shared = SharedStageState()
    /// What the source and the pacer of one pipeline tell each other; `nil` outside an engine.
    package var position: PlayoutPosition?
    /// The stage's own random numbers.
    public var random: PRNG
    /// Reports waiting for the control plane; a full ring drops new ones.
    public var events = FixedRing<StageEvent>(capacity: 64)
    /// Lines for a person at a terminal about what goes as it should, such as where the stage sends. Logs leave them out.
    package var statusLines: [String] = []
    /// Set by the engine when somebody reads ``statusLines``.
    package var reportsStatus = false
    /// True while the stage's own descriptor (``Stage/pollDescriptor``) may have something to read; a stage
    /// that has read it dry sets it to false and is called again when there is more.
    public var isReadable = false
    /// The same of ``Stage/controlDescriptor``.
    public var isControlReadable = false
    /// Set by a source that has given everything; the engine then finishes the stages after it, one by one.
    public private(set) var isSourceFinished = false
    /// Set by the engine when the user asks to end: hold nothing back for its time any more. A stage that
    /// delays packets gives them at once (on the way to a viewer or a disk) or drops them (not yet departed).
    public var isStopping = false
    /// Set with ``isStopping`` when a successor follows at once. Receivers then get no BYE, so that they wait for it.
    package var isRestarting = false
    /// The engine leaves it false: a stage hands packets on when they are due.
    @available(*, deprecated, message: "the engine no longer sets it")
    public var mayHandAhead = false
    /// Set by the engine: what follows this source takes no coded frames. A source that has nothing else must fail.
    public var refusesSamples = false
    /// With ``refusesSamples``: which stages to add so that coded frames are taken.
    package var samplesAdvice = ""
    /// Set by the engine: so long this source's packets may stay in its output before the later stages run, since those are
    /// in no hurry; zero: not at all.
    public var gatherInterval = Nanoseconds.zero
    /// Set by a source: until then its ``Stage/pollDescriptor`` need not wake the loop, so one turn reads many packets.
    package var batchDeadline = Instant.zero
    /// Set by a sink while it has a reader that needs low delay.
    package var needsLowDelay = false
    /// Set by the engine while a stage on this loop ``needsLowDelay``.
    package var isUrgent = false
    /// How often this host's interfaces or addresses have changed; `nil` where the loop does not watch them.
    package var interfaceChangeCount: Int?
    /// The loop's index among those that share a thread; `nil` for a loop with its own thread.
    package var sharedLoopIndex: Int?
    /// Serves the deprecated waits in a stage; set by a loop that has one line.
    public var napper: Unmanaged<Napper>?
    /// Set in `finish` by a stage that has given everything but still serves peers. The later stages finish, and the
    /// stage's `finish` is called until it returns true.
    package var isLingering = false
    /// Set by a stage that wants a clean end; see ``requestStop()``.
    public private(set) var isStopRequested = false

    /// A context at `now` that takes packets from `pool`.
    public init(pool: PacketPool, random: PRNG, now: Instant = .zero) {
        self.pool = pool
        self.random = random
        self.now = now
    }

    /// Drops `packet` and counts why.
    @inlinable public mutating func drop(_ packet: consuming Packet, _ reason: DropReason) {
        counters.add(reason.counter)
        _ = consume packet
    }

    /// A new packet, or `nil` (counted) when the pool is empty: leave the input where it is and try next
    /// turn.
    @inlinable public mutating func allocate() -> Packet? {
        if let packet = pool.allocate() { return packet }
        counters.add(.poolExhausted)
        return nil
    }

    /// Takes the first packet of `input`, so that the stage may change it: a shared one is copied first (copy on write).
    ///
    /// Returns `nil` if `input` is empty, or if the pool has no buffer for the copy. The packet then stays in `input`.
    @inlinable public mutating func takeWritable(from input: inout PacketBatch) -> Packet? {
        if input.isEmpty || input[0].isUnique { return input.popFirst() }
        guard let copy = input[0].copy(from: pool) else {
            counters.add(.poolExhausted)
            return nil
        }
        _ = input.popFirst()
        return copy
    }

    /// The new arguments, once after a reload has changed parameters that are declared `changeable`; otherwise `nil`.
    public mutating func takeChangedArguments() -> StageArguments? { changedArguments.take() }

    /// Reports `event` to the control plane.
    public mutating func report(_ event: StageEvent) {
        if !events.isFull { events.append(event) }
    }

    /// Adds to ``statusLines``. `lines` is evaluated only if somebody reads them.
    package mutating func reportStatus(_ lines: @autoclosure () -> [String]) {
        if reportsStatus { statusLines += lines() }
    }

    /// Asks for a clean end (a recording has its length): of the branch in which the stage stands, or of the whole
    /// pipeline when it stands in none.
    public mutating func requestStop() { isStopRequested = true }

    /// Says that this source has given everything.
    public mutating func finishSource() { isSourceFinished = true }
}
