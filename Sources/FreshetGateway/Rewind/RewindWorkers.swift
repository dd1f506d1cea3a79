internal import FreshetCore
internal import FreshetNet
internal import Glibc

/// The threads that read recordings for all replays and clips of a server, and the limits of those.
///
/// The threads yield to all others, and they alone wait for the disk.
package final class RewindWorkers: @unchecked Sendable {
    // Safe to share: the queue and the counts are accessed with the condition locked.
    private static let threadLimit = 2
    private static let niceness: Int32 = 5
    /// A thread without work ends after so many seconds.
    private static let idleSeconds: Int64 = 30

    let replays = ClientLimit(500, of: "replays")
    let clips = ClientLimit(8, of: "clips")
    private let condition = Condition()
    private var queue: ArraySlice<@Sendable () -> Void> = []
    private var threadCount = 0
    private var idleCount = 0

    /// Workers without a thread, until there is work.
    package init() {}

    /// Has `work` run after all that was added before.
    func add(_ work: @escaping @Sendable () -> Void) {
        condition.withLock {
            queue.append(work)
            condition.broadcast()
            guard queue.count > idleCount, threadCount < Self.threadLimit,
                let thread = LoopThread(name: "freshet-rewind", { self.run() })
            else { return }
            thread.detach()
            threadCount += 1
        }
    }

    private func run() {
        _ = nice(Self.niceness)
        while let work = takeWork() { work() }
    }

    private func takeWork() -> (@Sendable () -> Void)? {
        condition.withLock {
            idleCount += 1
            defer { idleCount -= 1 }
            if !condition.wait(timeout: .seconds(Self.idleSeconds), until: { !queue.isEmpty }) {
                threadCount -= 1
            }
            return queue.popFirst()
        }
    }
}
