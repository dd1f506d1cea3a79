package import FreshetCore
internal import FreshetMedia
package import FreshetNet
internal import Synchronization

/// One run of a pipeline in a process that has many. Its network loop runs on a ``SharedLoop``; stages that may block
/// have threads of their own, as in an ``Engine``. No call waits, and stopping it interrupts no other run.
package final class HostedRun {
    /// What its stages share with the service.
    package let host: RunHost
    private let loops: [Loop]
    private let scope: InterruptScope
    private var member: SharedLoop.Member?
    private var isStopping = false
    private var threads: [LoopThread] = []
    /// The thread that starts the network loop, until it is done: a stage's start may look up a name or make a key.
    private var starter: LoopThread?

    /// Makes the stages of `pipeline` and starts them. `wakeup` is signalled when there is an event, and at the end.
    /// The network loop's timers may be `slack` late.
    package init(
        _ pipeline: Pipeline, host: RunHost, on shared: SharedLoop, slack: Nanoseconds, wakeup: Wakeup
    ) throws(PipelineError) {
        self.host = host
        do { scope = try InterruptScope() } catch { throw PipelineError(error, at: nil) }
        var builder = EngineBuilder(
            pipeline, options: EngineOptions(), seed: SystemRandom.next(), controlWakeup: wakeup,
            sharesThread: true)
        loops = try host.whileCurrent { () throws(PipelineError) in try builder.loops() }
        let noThread = PipelineError(.failure, "the system gives no more threads")
        for loop in loops.dropFirst(builder.hasNetworkLoop ? 1 : 0) {
            let thread = LoopThread(name: "freshet-media") { [scope] in
                scope.run {
                    loop.start()
                    loop.run()
                }
            }
            if let thread { threads.append(thread) } else { loop.abandon(because: noThread) }
        }
        guard builder.hasNetworkLoop, let loop = loops.first else { return }
        let member = SharedLoop.Member(loop, slack: slack, wakeup: wakeup)
        self.member = member
        shared.reserve()
        starter = LoopThread(name: "freshet-start") { [scope] in
            scope.run { loop.start() }
            shared.add(member)
        }
        if starter == nil {
            loop.abandon(because: noThread)
            shared.add(member)
        }
    }

    /// Throws the first wrong usage that making the stages of `pipeline` finds. Failures are left to the run: a file may
    /// be held by the run that this one will replace.
    package static func check(_ pipeline: Pipeline) throws(PipelineError) {
        let host = RunHost(board: StreamBoard(ringByteCount: 188, waker: ServerWaker()))
        let pool = PacketPool(slotCount: 1)
        func check(_ stages: [PlannedStage]) throws(PipelineError) {
            for stage in stages {
                do {
                    _ = try stage.kind.make(stage.arguments, StageContext(pool: pool, random: PRNG(seed: 0)))
                } catch {
                    if error.kind == .usage { throw PipelineError(error, at: stage.location) }
                }
                for branch in stage.branches { try check(branch) }
            }
        }
        try host.whileCurrent { () throws(PipelineError) in try check(pipeline.stages) }
    }

    /// Asks it to end cleanly.
    package func stop() {
        scope.request()
        for loop in loops { loop.requestStop() }
    }

    /// Stops the run if a stage has asked for that or has failed. True when every stage has finished.
    package func poll() -> Bool {
        if member?.hasArrived == true { starter = nil }
        if !isStopping, loops.contains(where: { $0.isStopWanted || $0.mustEndAll }) {
            isStopping = true
            stop()
        }
        guard loops.allSatisfy(\.isFinished), member?.hasLeft != false else { return false }
        threads = []
        starter = nil
        return true
    }

    /// Why it failed, once it has finished.
    package var failure: PipelineError? {
        let failures = loops.compactMap(\.failure)
        return failures.first { $0.location != nil } ?? failures.first
    }

    /// Why an output has ended while the others go on.
    package var branchFailure: PipelineError? {
        loops.lazy.compactMap { $0.report.branchFailure.withLock { $0 } }.first
    }

    /// The counters of every stage, at most a quarter of a second old.
    package func counters() -> [StageReport] { loops.flatMap { $0.report.counters() } }

    /// What the stages reported since the last call.
    package func takeEvents() -> [StageEventReport] { loops.flatMap { $0.report.takeEvents() } }
}
