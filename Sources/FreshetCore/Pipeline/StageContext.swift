/// A rare event that a stage reports. It becomes a line of the log, so never report one for each packet.
public enum StageEvent: Sendable, Equatable {
    /// A source was chosen, or replaced the one before (a new SSRC or sender is a new epoch).
    case sourceChanged(description: String)
    /// Another source sends to the same address; its packets are dropped.
    case secondSource(description: String)
    /// No packet has come for this long.
    case silent(Nanoseconds)
    /// Packets come again after a silence, or for the first time.
    case resumed
    /// The stream's clock jumped.
    case clockJump
    /// The source has ended its stream, as with an RTCP BYE.
    case endOfStream
    /// Any other message, as one sentence.
    case notice(String)
}

/// What one stage tells the later ones, beside its packets.
package final class SharedStageState {
    /// The stream comes from the backup source.
    package var isOnBackup = false
    /// The source is a receiver, whose sender does not heed back-pressure.
    package var isReceivedLive = false
    /// When the packet is due that the jitter buffer has released last, if it releases packets early.
    package var releaseDue = Instant.zero
    /// How long after the jitter buffer a player shows the stream.
    package var outputDelay = Nanoseconds.zero
    /// Until then, the receiver asks for the source's clock.
    package var sourceClockDemand = Instant.zero
    /// The best answer of late.
    package var sourceClock: SourceClockReading?
    /// While that is asked for: the PCR at which a tree's source has last sent the unscaled stream, and when.
    package var sourceDeparture: (reference: MediaTime, instant: Instant)?
    /// And for each SSRC that is smoothed: by how many ticks its PCR is behind the packets' media time.
    package var smoothingDelays: [UInt32: Int64] = [:]

    /// The state at the start of a run.
    package init() {}
}

/// What the engine gives a stage at each call: the time, new packets, random numbers, counters and the log.
///
/// Each stage has its own context. A stage that takes its time and random numbers from it can be tested in virtual time.
public struct StageContext: ~Copyable {
    // What every call touches stands first, so that it shares a cache line.

    /// The monotonic time. The engine sets it before each call.
    public var now: Instant
    /// The buffers of the stage's thread. Take one with ``allocate()``.
    public let pool: PacketPool
    /// True while ``Stage/pollDescriptor`` may have data. The stage clears it when a read would block, and the engine sets
    /// it when more data arrives.
    public var isReadable = false
    /// The same for ``Stage/controlDescriptor``.
    public var isControlReadable = false
    /// True after ``finishSource()``.
    public private(set) var isSourceFinished = false
    /// True once the user has asked to stop, as by Ctrl-C. A stage that delays packets should then output them at once, or
    /// drop those that it has only read ahead.
    public var isStopping = false
    /// True after ``requestStop()``.
    public private(set) var isStopRequested = false
    /// True while there are arguments for ``takeChangedArguments()``.
    @usableFromInline package private(set) var hasChangedArguments = false
    /// Set by a source that is read at intervals: its ``Stage/controlDescriptor`` can wait for its next read too.
    package var readsControlWithMedia = false
    /// Set by a source: until then its ``Stage/pollDescriptor`` need not wake the loop, so one turn reads many packets.
    package var batchDeadline = Instant.zero
    /// How long the engine may collect this source's packets before it runs the later stages; zero for not at all.
    public var gatherInterval = Nanoseconds.zero
    /// What the source and the pacer of one pipeline tell each other; `nil` outside an engine.
    package var position: PlayoutPosition?
    /// What is missing of the stream, for its recorders; `nil` outside an engine.
    package var gaps: StreamGaps?
    /// The stage's counters. They are added to the statistics and to a channel's metrics.
    public var counters = Counters()
    /// Set by a stage that checks the stream.
    package var health: StreamHealth?
    /// Set by a stage while it cannot do its work, and goes on trying.
    package var problem: String?
    /// What the stages of one pipeline share on their thread.
    package var shared = SharedStageState()
    /// The stage's own random numbers.
    public var random: PRNG
    /// The events that have not been logged yet. Add one with ``report(_:)``.
    public var events = FixedRing<StageEvent>(capacity: 64)
    /// Lines for a person at a terminal about what goes as it should, such as where the stage sends. Logs leave them out.
    package var statusLines: [String] = []
    /// Set by the engine for a stage of `--filter`, which gets whole TS packets and must give such.
    package var isInFilter = false
    /// Set by the engine when somebody reads ``statusLines``.
    package var reportsStatus = false
    /// Set with ``isStopping`` when a successor follows at once. Receivers then get no BYE, so that they wait for it.
    package var isRestarting = false
    /// The engine leaves it false: a stage hands packets on when they are due.
    @available(*, deprecated, message: "the engine no longer sets it")
    public var mayHandAhead = false
    /// True if the stages after this source take no coded frames. A source that has nothing else must then throw.
    public var refusesSamples = false
    /// With ``refusesSamples``: which stages to add so that coded frames are taken.
    package var samplesAdvice = ""
    /// Set by a sink while it has a reader that needs low delay.
    package var needsLowDelay = false
    /// Set by the engine while a stage on this loop ``needsLowDelay``.
    package var isUrgent = false
    /// How often this host's interfaces or addresses have changed; `nil` where the loop does not watch them.
    package var interfaceChangeCount: Int?
    /// The loop's index among those that share a thread; `nil` for a loop with its own thread.
    package var sharedLoopIndex: Int?
    /// Serves the deprecated waits in a stage; set by a loop that has one pipeline segment.
    public var napper: Unmanaged<Napper>?
    /// Set in `finish` by a stage that has given everything but still serves peers. The later stages finish, and the
    /// stage's `finish` is called until it returns true.
    package var isLingering = false
    /// Set by a stage that takes no more input. The source then ends as if its stream had, and nothing is cut short.
    package var isInputComplete = false
    /// Set by the engine in a pipeline with a stage that can take over the receiver's input.
    package var handover: InputHandover?
    private var changedArguments: StageArguments?

    /// A context at `now` that takes packets from `pool`.
    public init(pool: PacketPool, random: PRNG, now: Instant = .zero) {
        self.pool = pool
        self.random = random
        self.now = now
    }

    /// Drops `packet`, and increments the counter of `reason`.
    @inlinable public mutating func drop(_ packet: consuming Packet, _ reason: DropReason) {
        counters.add(reason.counter)
        _ = consume packet
    }

    /// An empty packet, or `nil` when the pool is exhausted. The stage should then return, and is called again later.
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

    /// Returns the arguments once after each reload, if the stage has `changeable` parameters; otherwise `nil`.
    /// Their values may be the same as before.
    @inlinable public mutating func takeChangedArguments() -> StageArguments? {
        hasChangedArguments ? takeArguments() : nil
    }

    @usableFromInline mutating func takeArguments() -> StageArguments? {
        hasChangedArguments = false
        return changedArguments.take()
    }

    /// Gives the stage new `arguments` for its next call.
    package mutating func change(to arguments: StageArguments) {
        changedArguments = arguments
        hasChangedArguments = true
    }

    /// Logs `event` under the stage's name. Up to 64 events can wait; further ones are dropped.
    public mutating func report(_ event: StageEvent) {
        if !events.isFull { events.append(event) }
    }

    /// Adds to ``statusLines``. `lines` is evaluated only if somebody reads them.
    package mutating func reportStatus(_ lines: @autoclosure () -> [String]) {
        if reportsStatus { statusLines += lines() }
    }

    /// Ends the stage's branch cleanly, or the whole pipeline if the stage is in no branch.
    public mutating func requestStop() { isStopRequested = true }

    /// Marks the end of this source's stream. The engine then finishes the later stages in order.
    public mutating func finishSource() { isSourceFinished = true }
}
