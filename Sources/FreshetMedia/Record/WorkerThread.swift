import FreshetCore
import FreshetThreads

/// Work on a thread of its own, in the interrupt scope of the thread that starts it, and how it ended.
final class WorkerThread: @unchecked Sendable {
    // Safe to share: the outcome and the thread are accessed with the condition locked.
    private let condition = Condition()
    private var isEnded = false
    private var failure: StageError?
    /// Joined before the end is reported: until it exits it retains the work, and so the work's files.
    private var thread: LoopThread?
    /// Kept, so that what it holds lives as long as this object.
    private let work: @Sendable () throws(StageError) -> Void

    /// Starts a thread for `work`.
    init(_ work: @escaping @Sendable () throws(StageError) -> Void) throws(StageError) {
        self.work = work
        let scope = InterruptScope.current
        let thread = LoopThread(name: "freshet-worker") { [self] in
            if let scope { scope.run(run) } else { run() }
        }
        guard let thread else { throw .failure("cannot start a thread: the system gives no more") }
        condition.withLock { self.thread = thread }
    }

    deinit { condition.withLock { thread?.detach() } }

    private func run() {
        var outcome: StageError?
        do throws(StageError) { try work() } catch { outcome = error }
        condition.withLock {
            (isEnded, failure) = (true, outcome)
            condition.broadcast()
        }
    }

    /// Waits until the work has ended, whatever came of it.
    func wait() {
        condition.withLock {
            condition.wait { isEnded }
            thread?.join()
        }
    }

    /// Throws what the work threw, when it has ended so; true when it has ended well. Waits up to
    /// `milliseconds`.
    func hasEnded(waiting milliseconds: Int) throws(StageError) -> Bool {
        condition.lock()
        defer { condition.unlock() }
        condition.wait(timeout: .milliseconds(Int64(milliseconds))) { isEnded }
        if isEnded { thread?.join() }
        if let failure { throw failure }
        return isEnded
    }
}
