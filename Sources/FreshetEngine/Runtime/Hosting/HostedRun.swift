package import FreshetCore
internal import FreshetGateway
internal import FreshetMedia
package import FreshetNet
internal import Synchronization

/// One run of a pipeline in a process that has many. Its network loop runs on a ``SharedLoop``; stages that may block
/// have threads of their own, as in an ``Engine``. No call waits, and stopping it interrupts no other run.
package final class HostedRun {
    /// The loops of a run. They are made on one thread, and then handed on.
    private struct Built: @unchecked Sendable {
        var loops: [Loop]
        var builder: EngineBuilder
    }

    /// How long the stream waits for outputs that are slow to open, as when the name server does not answer.
    static let openTimeout = Nanoseconds.seconds(2)

    /// What its stages share with the service.
    package let host: RunHost
    /// True when it stops so that another run follows.
    package private(set) var isRestarting = false
    private var stages: [ChannelStage]
    private let environment: StageSupervisor.Environment
    private var slack: Nanoseconds
    private let wakeup: Wakeup
    private let sharedLoop: () throws(PipelineError) -> SharedLoop
    /// Makes the stages, since a source may look up a name.
    private var building: BackgroundJob<Result<Built, PipelineError>>?
    private var buildFailure: PipelineError?
    private var builder: EngineBuilder?
    private var network: (loop: Loop, thread: SharedLoop)?
    private var member: SharedLoop.Member?
    private var isStopping = false
    private let threads: RunThreads
    private var counters = RunCounters()
    private var update: RunUpdate?
    /// What the next update leads to, and the stages that it replaces in any case.
    private var wanted: Supervision?
    private var outdated: [ChannelStage] = []
    /// The thread that starts the network loop, until it is done: a stage's start may look up a name or make a key.
    private var starter: LoopThread?

    /// Begins to make the stages of `pipeline`; ``poll()`` starts them. `wakeup` is signalled when that is due, when there
    /// is an event, and at the end. The network loop runs on `sharedLoop`, and its timers may be `slack` late.
    package init(
        _ pipeline: Pipeline, host: RunHost, slack: Nanoseconds, wakeup: Wakeup,
        sharedLoop: @escaping () throws(PipelineError) -> SharedLoop
    ) throws(PipelineError) {
        (self.host, self.slack, self.wakeup, self.sharedLoop) = (host, slack, wakeup, sharedLoop)
        let scope: InterruptScope
        do { scope = try InterruptScope() } catch { throw PipelineError(error, at: nil) }
        let supervision = Supervision(pipeline)
        stages = supervision.channelStages
        threads = RunThreads(host: host, scope: scope)
        environment = StageSupervisor.Environment(
            host: host, scope: scope, openTimeout: HostedRun.openTimeout)
        building = BackgroundJob(
            name: "freshet-build",
            { [environment] in
                var builder = EngineBuilder(
                    pipeline, options: EngineOptions(), seed: SystemRandom.next(), controlWakeup: wakeup,
                    channel: (supervision, environment))
                return Result { () throws(PipelineError) in
                    let loops = try builder.loops()
                    return Built(loops: loops, builder: builder)
                }
            }, completion: { wakeup.signal() })
    }

    private func start(_ built: Built) throws(PipelineError) {
        let shared = built.builder.hasNetworkLoop ? try sharedLoop() : nil
        builder = built.builder
        for loop in built.loops.dropFirst(shared == nil ? 0 : 1) { threads.start(loop) }
        guard let shared, let loop = built.loops.first else { return }
        let member = SharedLoop.Member(loop, slack: slack, wakeup: wakeup)
        self.member = member
        network = (loop, shared)
        shared.reserve(member)
        starter = LoopThread(name: "freshet-start") { [scope = environment.scope] in
            scope.run { loop.start() }
            shared.add(member)
        }
        if starter == nil {
            loop.abandon(because: .noThread)
            shared.add(member)
        }
    }

    /// Throws the first wrong usage that making the stages of `pipeline` finds. Failures are left to the run: a file may
    /// be held by the run that this one will replace. So are host names, which are not looked up.
    package static func check(_ pipeline: Pipeline) throws(PipelineError) {
        let host = RunHost(board: StreamBoard(ringByteCount: 188), fileRule: .unrestricted)
        let pool = PacketPool(slotCount: 1)
        func check(_ stages: [PlannedStage]) throws(PipelineError) {
            for stage in stages {
                do throws(StageError) {
                    if let check = stage.kind.descriptor.rules?.check {
                        try check(stage.arguments)
                        continue
                    }
                    _ = try AssumedAddress.check { () throws(StageError) in
                        try stage.kind.make(
                            stage.arguments.hosted(by: host), StageContext(pool: pool, random: PRNG(seed: 0)))
                    }
                } catch {
                    if error.kind == .usage {
                        throw PipelineError(stage.explained(error), at: stage.location)
                    }
                }
                for branch in stage.branches { try check(branch) }
            }
        }
        try check(pipeline.stages)
    }

    private var loops: [Loop] { (network.map { [$0.loop] } ?? []) + threads.loops }

    /// Asks it to end cleanly. If it `isRestarting`, its receivers get no BYE, and wait for the next run.
    package func stop(isRestarting: Bool = false) {
        guard !isStopping else { return }
        isStopping = true
        self.isRestarting = isRestarting
        building = nil
        for loop in loops { loop.requestStop(isRestarting: isRestarting) }
        for output in threads.outputs { output.noteStop(at: MonotonicClock.now) }
        environment.scope.request()
        network?.thread.noteTask()
    }

    /// Goes on as `pipeline`, which has been composed of a channel's settings. Stages that it has too keep running, unless
    /// they are outdated. Where the source cannot go on, the run stops and ``isRestarting``.
    package func change(to pipeline: Pipeline, slack: Nanoseconds, isOutdated: (PlannedStage) -> Bool) {
        let next = Supervision(pipeline)
        self.slack = slack
        outdated += stages.filter { isOutdated($0.planned) }
        wanted = next
        if next.isUnpaced || StageChanges(from: stages, to: next.channelStages, outdated: outdated) == nil {
            stop(isRestarting: true)
        }
        advanceUpdate()
    }

    /// Gives its stages the values that `pipeline` has for their changeable parameters. Returns false, and changes nothing,
    /// if `pipeline` differs in more than those.
    package func changeParameters(to pipeline: Pipeline) -> Bool {
        let next = Supervision(pipeline).channelStages
        guard building == nil, next.map(\.planned).canContinue(stages.map(\.planned)) else { return false }
        let changes = zip(stages, next).filter { $0.0.isChangeable }.map {
            (stage: $0, arguments: $1.planned.arguments)
        }
        for loop in loops { loop.change(changes) }
        network?.thread.noteTask()
        return true
    }

    private func advanceUpdate() {
        guard !isStopping, let network, let member else { return }
        switch update?.advance() {
        case .pending: return
        case .failed: return stop(isRestarting: true)
        case .done: builder = update.take()?.builder
        case nil: break
        }
        guard let builder, let next = wanted.take() else { return }
        guard
            let changes = StageChanges(
                from: stages, to: next.channelStages, outdated: exchange(&outdated, with: []))
        else { return stop(isRestarting: true) }
        stages = changes.stages
        network.loop.perform { [weak member, slack] _ in member?.setSlack(slack) }
        update = RunUpdate(
            changes, builder: builder, environment: environment, network: network, threads: threads)
    }

    /// True when its network loop has opened its sockets, or has failed to.
    package var hasStarted: Bool { building == nil && member?.hasArrived != false }

    /// Stops the run if a stage has asked for that or has failed. True when every stage has finished.
    package func poll() -> Bool {
        if let building {
            guard let result = building.result else { return false }
            self.building = nil
            do { try start(result.get()) } catch { buildFailure = error }
        }
        if member?.hasArrived == true { starter = nil }
        if loops.contains(where: { $0.isStopWanted || $0.mustEndAll }) { stop() }
        threads.supervise(hasEnded: loops.contains(where: \.hasSourceEnded), at: MonotonicClock.now)
        advanceUpdate()
        if network?.loop.isFinished == true, update != nil || wanted != nil {
            // A new output may not have been attached, and a file plays again for it.
            for output in threads.outputs { output.ring.finish() }
            if !isStopping { isRestarting = true }
        }
        guard loops.allSatisfy(\.isFinished), member?.hasLeft != false else { return false }
        starter = nil
        return true
    }

    /// Why it failed, once it has finished.
    package var failure: PipelineError? {
        let failures = loops.compactMap(\.failure)
        return buildFailure ?? failures.first { $0.location != nil } ?? failures.first
    }

    /// The state of each output.
    package var outputs: [OutputReport] { ChannelStage.reports(of: stages, on: host) }

    /// The outputs that it no longer waits for. They complete their files if their disks answer again.
    package func takeAbandonedOutputs() -> [OutputThread] { exchange(&threads.abandoned, with: []) }

    /// The totals, at most a quarter of a second old, and why the source or the backup cannot be played.
    package func sample() -> (totals: RunTotals, sourceProblem: String?, backupProblem: String?) {
        let reports = loops.flatMap { $0.report.counters() }
        return (
            counters.totals(of: reports),
            reports.lazy.filter { !$0.traits.contains(.playsBackup) }.compactMap(\.problem).first,
            reports.first { $0.traits.contains(.playsBackup) }?.problem
        )
    }

    /// What the stages reported since the last call.
    package func takeEvents() -> [StageEventReport] { loops.flatMap { $0.report.takeEvents() } }
}
