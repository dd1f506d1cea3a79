internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetThreads
internal import Synchronization

/// Runs one stage of a channel, and makes it again after a back-off when it fails. Meanwhile an output passes the
/// stream on if it would otherwise, and any other stage drops it.
final class StageSupervisor {
    /// What the supervisors of one run share.
    final class Environment: Sendable {
        let host: RunHost
        let scope: InterruptScope
        /// How long the run may still wait for its outputs to open, so that they get the beginning of the stream.
        let openTimeout: Mutex<Nanoseconds>

        init(host: RunHost, scope: InterruptScope, openTimeout: Nanoseconds) {
            (self.host, self.scope) = (host, scope)
            self.openTimeout = Mutex(openTimeout)
        }
    }

    /// A stage that was made and started, or the reason why not.
    private final class Attempt: @unchecked Sendable {
        // Safe to share: the loop takes the result once the thread that made it is done with it.
        var result: Result<AnyStage, StageError>?
    }

    /// How often an attempt on another thread is looked at.
    private static let pollInterval = Nanoseconds.milliseconds(50)
    /// After a failure, a stage counts as running when it has taken packets for so long. A full disk shows only
    /// when the first of them are written.
    private static let probationInterval = Nanoseconds.seconds(5)
    /// Notices that are remembered while it fails.
    private static let noticeLimit = 64

    /// Registers the descriptors of a new stage with the loop.
    var watch: (() throws(StageError) -> Void)?
    private var planned: PlannedStage
    private let health: StageHealth
    private let environment: Environment
    private let isOutput: Bool
    private let isSource: Bool
    /// The stage is an output that does not count its own bytes.
    private let countsInput: Bool
    /// It runs on a thread of its own.
    private let isBlocking: Bool
    // Unchecked exclusivity: only the loop's thread uses these.
    @exclusivity(unchecked) private(set) var stage: AnyStage?
    @exclusivity(unchecked) private(set) var nextDeadline: Instant?
    /// It has failed, and has not yet run for the probation interval.
    @exclusivity(unchecked) private var isFailing = false
    private var probationDeadline: Instant?
    private var attempt: BackgroundJob<Attempt>?
    /// The arguments have changed since `attempt` began.
    private var isAttemptOutdated = false
    private let attemptEnd = Condition()
    private var backOff = BackOff(base: .seconds(1))
    /// The counts of the stages that have failed, and the bytes that came while there was none.
    private var earlier = Counters()
    private var missedByteCount = 0
    @exclusivity(unchecked) private var takenByteCount = 0
    private var reportedByteCount = 0
    private var notices: [StageEvent] = []

    init(_ planned: PlannedStage, health: StageHealth, environment: Environment) {
        self.planned = planned
        self.health = health
        self.environment = environment
        isOutput = planned.role.isOutput
        countsInput = isOutput && !planned.has(.countsBytes)
        isSource = planned.input.isEmpty
        isBlocking = planned.kind.waiting(planned.arguments) != .never
    }

    /// Changes the parameters of the stage, and of those that follow a failure.
    func change(to arguments: StageArguments) {
        planned.arguments = arguments
        stage?.context.change(to: arguments)
        isAttemptOutdated = attempt != nil
    }

    /// Makes the first attempt, and waits a little for it.
    func start(context: inout StageContext) {
        begin(context: &context)
        guard let attempt else { return }
        let (start, timeout) = (MonotonicClock.now, environment.openTimeout.withLock { $0 })
        _ = attemptEnd.withLock { attemptEnd.wait(timeout: timeout) { attempt.isDone } }
        environment.openTimeout.withLock { $0 = $0 - (MonotonicClock.now - start) }
        retry(context: &context)
    }

    private func begin(context: inout StageContext) {
        let (planned, health, environment) = (planned, health, environment)
        let (random, now) = (context.random.split(by: 1), context.now)
        // A stage takes no packet from the pool before it is given one.
        nonisolated(unsafe) let pool = context.pool
        let (position, gaps) = (context.position, context.gaps)
        let made = Attempt()
        let make: @Sendable () -> Void = {
            made.result = Result { () throws(StageError) in
                let arguments = planned.arguments.hosted(by: environment.host, health: health)
                let stage = try planned.kind.make(
                    arguments, StageContext(pool: pool, random: random, now: now))
                stage.context.position = position
                stage.context.gaps = gaps
                stage.context.isInFilter = planned.isInFilter
                try stage.start()
                return stage
            }
        }
        // A source or an output on the network loop may look up a name.
        guard isOutput || isSource, !isBlocking else {
            make()
            return adopt(made, context: &context)
        }
        attempt = BackgroundJob(name: "freshet-output") {
            environment.scope.run(make)
            return made
        } completion: { [attemptEnd] in
            attemptEnd.withLock { attemptEnd.broadcast() }
        }
        nextDeadline = context.now + StageSupervisor.pollInterval
    }

    private func retry(context: inout StageContext) {
        if context.isStopping { return nextDeadline = nil }
        guard let attempt else { return begin(context: &context) }
        guard let made = attempt.result else {
            nextDeadline = context.now + StageSupervisor.pollInterval
            return
        }
        self.attempt = nil
        adopt(made, context: &context)
    }

    private func adopt(_ made: Attempt, context: inout StageContext) {
        do throws(StageError) {
            guard let stage = try made.result.take()?.get() else { return }
            self.stage = stage
            stage.context.shared = context.shared
            if exchange(&isAttemptOutdated, with: false) { stage.context.change(to: planned.arguments) }
            try watch?()
            (context.isReadable, context.isControlReadable) = (true, stage.controlDescriptor >= 0)
            nextDeadline = stage.nextDeadline
            if !isFailing { health.set(.running) }
        } catch { fail(error, context: &context) }
    }

    /// Lets the stage go, and keeps its events and counts.
    private func releaseStage(context: inout StageContext) {
        collect(into: &context)
        if let stage = stage.take() { earlier.addCounts(of: stage.context.counters) }
    }

    private func fail(_ error: StageError, context: inout StageContext) {
        (isFailing, probationDeadline) = (true, nil)
        releaseStage(context: &context)
        if isSource { context.gaps?.report(.outage, before: MonotonicClock.now) }
        if isSource, error.message != health.failure {
            context.report(.notice("cannot play the source: \(error.message)"))
        }
        health.fail(planned.explained(error))
        nextDeadline = context.now + backOff.next(&context.random)
    }

    /// Runs the stage, or stands in for it.
    func process(_ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext) {
        if stage == nil, let nextDeadline, nextDeadline <= context.now { retry(context: &context) }
        if isFailing, stage != nil, isSource || !input.isEmpty { followProbation(now: context.now) }
        let waitingByteCount = countsInput ? StageSupervisor.byteCount(of: input) : 0
        let failure = call(context: &context) { stage throws(StageError) in
            nextDeadline = try stage.run(&input, into: &output, deadline: nextDeadline)
        }
        if countsInput { takenByteCount &+= waitingByteCount &- StageSupervisor.byteCount(of: input) }
        if let failure { fail(failure, context: &context) }
        guard stage == nil else { return }
        let passes = isOutput && !planned.output.isEmpty
        while !output.isFull, let packet = input.popFirst() {
            missedByteCount &+= packet.byteCount &- Int(packet.info.headerByteCount)
            if passes { output.append(packet) }
        }
        (context.isReadable, context.isControlReadable) = (false, false)
    }

    private static func byteCount(of packets: borrowing PacketBatch) -> Int {
        var sum = 0
        for index in 0..<packets.count {
            sum &+= packets[index].byteCount &- Int(packets[index].info.headerByteCount)
        }
        return sum
    }

    private func followProbation(now: Instant) {
        let deadline = probationDeadline ?? now + StageSupervisor.probationInterval
        probationDeadline = deadline
        guard now >= deadline else { return }
        (isFailing, notices) = (false, [])
        backOff.reset()
        health.set(.running)
    }

    /// Finishes the stage; there is no further attempt.
    func finish(into output: inout PacketBatch, context: inout StageContext) -> Bool {
        var isDone = true
        let failure = call(context: &context) { stage throws(StageError) in
            isDone = try stage.finish(into: &output)
        }
        // On the network loop, the stage stays until it is released. An earlier failure is the better reason.
        if let failure, !isFailing { health.fail(failure) }
        if attempt != nil, !isFailing, !context.isStopping {
            health.fail(.failure("\(planned.name) had not opened when the stream ended"))
        }
        if isDone, failure == nil, stage != nil { health.set(.stopped) }
        if isDone, isBlocking {
            // Closing a file may wait for its disk.
            releaseStage(context: &context)
        }
        (attempt, nextDeadline) = (nil, stage?.nextDeadline)
        return isDone
    }

    /// Calls the stage, if there is one, with the flags of `context`. Returns its error.
    @inline(__always)
    private func call(context: inout StageContext, _ body: (AnyStage) throws(StageError) -> Void)
        -> StageError?
    {
        guard let stage else { return nil }
        (stage.context.now, stage.context.isStopping) = (context.now, context.isStopping)
        stage.context.isRestarting = context.isRestarting
        stage.context.isReadable = context.isReadable
        stage.context.isControlReadable = context.isControlReadable
        do { try body(stage) } catch { return error }
        context.isReadable = stage.context.isReadable
        context.isControlReadable = stage.context.isControlReadable
        context.isLingering = stage.context.isLingering
        if stage.context.isStopRequested { context.requestStop() }
        if stage.isSourceFinished { context.finishSource() }
        return nil
    }

    /// Moves the stage's counters and events to `context`, from which the loop publishes them.
    func collect(into context: inout StageContext) {
        context.counters = stage?.context.counters ?? Counters()
        context.counters.addCounts(of: earlier)
        context.problem = stage == nil && isSource ? health.failure : stage?.context.problem
        let taken = max(context.counters[.bytesIn], takenByteCount)
        let given = context.counters[.bytesOut]
        let byteCount = planned.has(.queuesBytes) ? given : max(taken, given)
        health.add(byteCount: byteCount - reportedByteCount)
        reportedByteCount = byteCount
        // The channel's statistics count the stream, also while an output fails.
        context.counters[.bytesIn] = max(taken, given) + missedByteCount
        while let event = stage?.context.events.popFirst() {
            if isFailing {
                // Each attempt repeats them.
                if notices.contains(event) { continue }
                if notices.count < StageSupervisor.noticeLimit { notices.append(event) }
            }
            context.report(event)
        }
    }
}

/// A ``StageSupervisor`` as a stage of a pipeline segment.
struct SupervisedStage: Stage, ~Copyable {
    private let supervisor: StageSupervisor

    init(_ supervisor: StageSupervisor) { self.supervisor = supervisor }

    init(arguments: StageArguments) throws(StageError) { throw .usage("a supervisor is made by the engine") }

    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "supervisor", summary: "restarts a stage that fails",
            takes: [.samples, .transportStream, .rtp, .bytes],
            gives: [.samples, .transportStream, .rtp, .bytes],
            example: "")
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        supervisor.start(context: &context)
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        supervisor.process(&input, into: &output, context: &context)
    }

    mutating func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
        -> Bool
    {
        supervisor.finish(into: &output, context: &context)
    }

    var nextDeadline: Instant? { supervisor.nextDeadline }
    var pollDescriptor: Int32 { supervisor.stage?.pollDescriptor ?? -1 }
    var controlDescriptor: Int32 { supervisor.stage?.controlDescriptor ?? -1 }
}
