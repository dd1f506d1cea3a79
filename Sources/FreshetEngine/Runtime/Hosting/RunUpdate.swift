internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import Synchronization

/// Applies ``StageChanges`` to a run. The old outputs end first, since the new ones may need their ports and files.
final class RunUpdate {
    enum Outcome { case pending, done, failed }

    /// What one thread after the other works on.
    private final class Handover: @unchecked Sendable {
        // Safe to share: the service's thread waits for the result of each job or task before it begins the next.
        var builder: EngineBuilder
        var branches: [(input: ChannelStage, queue: TeeBranch, segments: [PipelineSegment])] = []
        var loops: [Loop] = []
        /// Whether the last job or task has succeeded; `nil` while it runs.
        let result = Mutex<Bool?>(nil)

        init(_ builder: EngineBuilder) { self.builder = builder }
    }

    private enum Phase { case removing, building, attaching }

    private static let queueCapacity = 4096

    let changes: StageChanges
    private let handover: Handover
    private let environment: StageSupervisor.Environment
    private let threads: RunThreads
    private let network: (loop: Loop, thread: SharedLoop)
    private var phase = Phase.removing

    init(
        _ changes: StageChanges, builder: EngineBuilder, environment: StageSupervisor.Environment,
        network: (loop: Loop, thread: SharedLoop), threads: RunThreads
    ) {
        self.changes = changes
        self.environment = environment
        self.network = network
        self.threads = threads
        handover = Handover(builder)
        for loop in threads.loops + [network.loop] { loop.change(changes.changedArguments) }
        for output in removedOutputs {
            output.loop.requestStop()
            output.noteStop(at: MonotonicClock.now)
        }
        edit { editor in changes.removed.allSatisfy { editor.remove($0.stage, isRestarting: $0.isReplaced) } }
    }

    /// For the next update, once this one is done.
    var builder: EngineBuilder { handover.builder }

    private var removedOutputs: [OutputThread] {
        threads.outputs.filter { output in changes.removed.contains { $0.stage === output.stage } }
    }

    /// Begins the next phase, if that is due.
    func advance() -> Outcome {
        guard let hasSucceeded = handover.result.withLock({ $0 }) else { return .pending }
        guard hasSucceeded else { return .failed }
        switch phase {
        case .removing:
            guard changes.removed.allSatisfy({ $0.stage.isReleased.load(ordering: .acquiring) }),
                removedOutputs.allSatisfy(\.isFinished)
            else { break }
            releaseOutputs()
            phase = .building
            build()
        case .building:
            for loop in exchange(&handover.loops, with: []) { threads.start(loop) }
            phase = .attaching
            edit { [handover] editor in
                exchange(&handover.branches, with: []).allSatisfy {
                    editor.attach($0.segments, by: $0.queue, after: $0.input)
                }
            }
        case .attaching: return .done
        }
        return .pending
    }

    private func releaseOutputs() {
        for output in removedOutputs {
            if output.ring.isDrained { handover.builder.spareRings.append(output.ring) }
            handover.builder.sparePools.append(output.loop.pool)
            threads.remove(output)
        }
    }

    /// Has the network loop change its segments by `body`, which returns whether it could.
    private func edit(_ body: @escaping @Sendable (inout SegmentEditor) -> Bool) {
        handover.result.withLock { $0 = nil }
        let packetLimit = handover.builder.options.packetLimit
        network.loop.perform { [handover, wakeup = handover.builder.controlWakeup] loop in
            var editor = SegmentEditor(loop)
            let hasSucceeded = !loop.hasStopped && body(&editor)
            editor.finish(packetLimit: packetLimit)
            loop.adopt(editor)
            handover.result.withLock { $0 = hasSucceeded }
            wakeup.signal()
        }
        network.thread.noteTask()
    }

    /// Makes and starts the new stages on another thread, since they may look up a name.
    private func build() {
        handover.result.withLock { $0 = nil }
        environment.openTimeout.withLock { $0 = HostedRun.openTimeout }
        _ = BackgroundJob(name: "freshet-build") {
            [handover, changes, environment, wakeup = handover.builder.controlWakeup] in
            var hasSucceeded = false
            environment.scope.run {
                hasSucceeded = changes.added.allSatisfy { (try? Self.build($0, into: handover)) != nil }
            }
            handover.result.withLock { $0 = hasSucceeded }
            wakeup.signal()
        }
    }

    private static func build(_ row: [ChannelStage], into handover: Handover) throws(PipelineError) {
        guard let input = row[0].input else { return }
        // In front of its pacer, a file comes as fast as it is taken.
        let isUnpaced = input.path.map(\.planned).isUnpaced
        let queue = TeeBranch(
            capacity: isUnpaced ? queueCapacity / 8 : queueCapacity, policy: isUnpaced ? .wait : .dropNewest)
        let (segments, loops) = try handover.builder.branch(of: row, from: queue)
        for segment in segments { try segment.start(now: MonotonicClock.now) }
        handover.branches.append((input, queue, segments))
        handover.loops += loops
    }
}
