internal import Synchronization

/// Work that may wait, such as a name lookup, on a thread of its own. An event loop starts it and looks for the result;
/// nobody waits for the thread.
package final class BackgroundJob<Result: Sendable>: Sendable {
    private let outcome = Mutex<Result?>(nil)

    /// Starts `work`, and calls `completion` on the same thread once ``result`` is there. If the system gives no more
    /// threads, both run at once.
    package init(
        name: String, _ work: @escaping @Sendable () -> Result,
        completion: @escaping @Sendable () -> Void = {}
    ) {
        let run: @Sendable () -> Void = { [self] in
            let result = work()
            outcome.withLock { $0 = result }
            completion()
        }
        if let thread = LoopThread(name: name, run) { thread.detach() } else { run() }
    }

    /// What the work gave; `nil` while it runs.
    package var result: Result? { outcome.withLock { $0 } }

    /// The work has returned.
    package var isDone: Bool { result != nil }
}
