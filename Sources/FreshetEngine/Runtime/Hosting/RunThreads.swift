internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet

/// The loops of a ``HostedRun`` that have threads of their own.
final class RunThreads {
    /// Those that have stalled at their end, until they are taken.
    var abandoned: [OutputThread] = []
    private var entries: [(loop: Loop, thread: LoopThread?, output: OutputThread?)] = []
    private let host: RunHost
    private let scope: InterruptScope

    init(host: RunHost, scope: InterruptScope) {
        self.host = host
        self.scope = scope
    }

    var loops: [Loop] { entries.map(\.loop) }
    var outputs: [OutputThread] { entries.compactMap(\.output) }

    func start(_ loop: Loop) {
        let output = OutputThread(loop, on: host)
        let thread = loop.startThread(name: "freshet-media", in: scope)
        if thread == nil { loop.abandon(because: .noThread) }
        entries.append((loop, thread, output))
    }

    /// Judges the outputs, and stops waiting for those that hold up a stop, or the end of a source that `hasEnded`.
    func supervise(hasEnded: Bool, at now: Instant) {
        for (index, entry) in entries.enumerated().reversed() {
            guard let output = entry.output else { continue }
            output.sample(at: now)
            guard output.isOverdue(at: now) || hasEnded && output.isStalled else { continue }
            output.ring.close()
            entries.remove(at: index).thread?.detach()
            abandoned.append(output)
        }
    }

    /// Forgets `output`, which has finished.
    func remove(_ output: OutputThread) { entries.removeAll { $0.output === output } }
}

extension PipelineError {
    static var noThread: PipelineError { PipelineError(.failure, "the system gives no more threads") }
}
