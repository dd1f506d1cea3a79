internal import FreshetMedia
internal import FreshetNet
internal import Synchronization

/// Runs a remuxer on the ``RewindWorkers``, one step ahead of its connection. It ends when it is released.
final class RewindJob<Output: Sendable>: @unchecked Sendable {
    // Safe to share: one worker at a time calls `step`, and the lock guards the state.
    private struct State {
        var outputs: ArraySlice<Output> = []
        var view: RewindView
        /// A step is under way, or the last one has been taken.
        var isBusy = false
    }

    /// Raised when there is a new output.
    let signal = StreamSignal(.immediate)
    private let workers: RewindWorkers
    private let step: (RewindView) -> [Output]?
    private let state: Mutex<State>

    /// A job that calls `step` until that returns `nil`.
    init(on workers: RewindWorkers, view: RewindView, step: @escaping (RewindView) -> [Output]?) {
        self.workers = workers
        self.step = step
        state = Mutex(State(view: view))
        schedule()
    }

    /// The steps from now on read only what `view` has.
    func setView(_ view: RewindView) { state.withLock { $0.view = view } }

    /// Removes and returns the next output; `nil` when there is none now.
    func pop() -> Output? {
        defer { schedule() }
        return state.withLock { $0.outputs.popFirst() }
    }

    private func schedule() {
        guard state.withLock({ $0.outputs.isEmpty && !exchange(&$0.isBusy, with: true) }) else { return }
        workers.add { [weak self] in self?.run() }
    }

    private func run() {
        guard let outputs = step(state.withLock { $0.view }) else { return }
        state.withLock { state in
            state.outputs = outputs[...]
            state.isBusy = false
        }
        if outputs.isEmpty { schedule() } else { signal.raise() }
    }
}
