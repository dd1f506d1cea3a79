import Synchronization

/// What other threads have for a ``ConnectionLoop``.
final class LoopInbox: Sendable {
    typealias Task = @Sendable (ConnectionLoop) -> Void

    private struct Contents {
        var tasks: [Task] = []
        var raised = StreamSignal.Pace.allCases.map { _ in [Subscription]() }
        var isClosed = false
    }

    let wakeup: Wakeup
    private let contents = Mutex(Contents())

    init() throws(SystemCallError) { wakeup = try Wakeup() }

    /// Runs `task` on the loop's thread, unless that has ended.
    func perform(_ task: @escaping Task) {
        let isFirst = contents.withLock { contents in
            if !contents.isClosed { contents.tasks.append(task) }
            return contents.tasks.count == 1
        }
        if isFirst { wakeup.signal() }
    }

    func add(_ subscription: Subscription) {
        let isFirst = contents.withLock { contents in
            contents.raised[subscription.pace.rawValue].append(subscription)
            return contents.raised[subscription.pace.rawValue].count == 1
        }
        if isFirst { wakeup.signal() }
    }

    func takeTasks() -> [Task] { contents.withLock { exchange(&$0.tasks, with: []) } }

    func hasRaised(_ pace: StreamSignal.Pace) -> Bool {
        contents.withLock { !$0.raised[pace.rawValue].isEmpty }
    }

    /// Exchanges the raised subscriptions of `pace` for the empty `list`, so that nobody allocates.
    func takeRaised(_ pace: StreamSignal.Pace, into list: inout [Subscription]) {
        contents.withLock { swap(&$0.raised[pace.rawValue], &list) }
    }

    /// Takes no more tasks, and releases those that wait.
    func close() { _ = contents.withLock { exchange(&$0, with: Contents(isClosed: true)) } }
}
