import FreshetCore
import Synchronization

/// A ``ConnectionLoop`` on a thread of its own, as other threads see it. Its owner must stop it.
final class ConnectionThread: Sendable {
    private final class Flag: Sendable { let value = Atomic(false) }

    let inbox: LoopInbox
    let liveness = LivenessProbe()
    private let overload = Flag()
    private let thread: LoopThread
    /// Safe to share: other threads use it only after its own has ended.
    private nonisolated(unsafe) let loop: ConnectionLoop

    /// Starts a loop that resumes streams at most every `streamInterval`, and that takes over `acceptor`.
    init(name: String, streamInterval: Nanoseconds = .zero, acceptor: Acceptor? = nil) throws(SystemCallError)
    {
        if let problem = HTTPLibraries.load() { throw SystemCallError(message: problem) }
        nonisolated(unsafe) let loop = try ConnectionLoop(streamInterval: streamInterval, acceptor: acceptor)
        { [overload] in
            overload.value.store($0, ordering: .relaxed)
        }
        self.loop = loop
        inbox = loop.inbox
        guard let thread = LoopThread(name: name, { loop.run() }) else {
            throw SystemCallError(message: "cannot start a thread")
        }
        self.thread = thread
    }

    /// True while the loop has no time for more viewers.
    var isOverloaded: Bool { overload.value.load(ordering: .relaxed) }

    /// Runs `task` on the loop's thread, which must not have been stopped, and waits for it.
    func performAndWait(_ task: @escaping LoopInbox.Task) {
        let condition = Condition()
        let isDone = Flag()
        inbox.perform { loop in
            task(loop)
            isDone.value.store(true, ordering: .releasing)
            condition.withLock(condition.broadcast)
        }
        condition.withLock { condition.wait { isDone.value.load(ordering: .acquiring) } }
    }

    /// Closes the ports of `threads`, gives their connections `timeout` to end, and waits for them. The rest is closed only
    /// when no loop runs, so that no page is told that its peers have left.
    static func stop(_ threads: [ConnectionThread], within timeout: Nanoseconds = .zero) {
        for each in threads { each.inbox.perform { $0.stop(within: timeout) } }
        for each in threads { each.thread.join() }
        for each in threads { each.loop.close() }
    }
}
