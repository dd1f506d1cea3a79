internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import Synchronization

/// Reads a backup source into a feed on a thread of its own, and reopens it whenever it ends. Stops when it is released.
final class BackupThread {
    /// What the thread and its owner share.
    private final class Control: @unchecked Sendable {
        // Safe to share: `isStopped` is accessed with the condition locked.
        let hasEnded = Atomic(false)
        private let condition = Condition()
        private var isStopped = false

        func stop() {
            condition.withLock {
                isStopped = true
                condition.broadcast()
            }
        }

        /// Waits until `deadline`; false when the thread is to stop.
        func sleep(until deadline: Instant) -> Bool {
            condition.withLock { !condition.wait(timeout: deadline - MonotonicClock.now) { isStopped } }
        }
    }

    /// The pause before a backup that cannot be played, or has an end, is opened again.
    private static let retryInterval = Nanoseconds.seconds(1)

    private let control = Control()
    private let scope: InterruptScope

    /// Starts to read what `options` say.
    init(_ options: MediaInput.Options, into feed: FrameFeed) throws(StageError) {
        let (scope, control) = (try InterruptScope(), control)
        let thread = LoopThread(name: "freshet-backup") {
            scope.run { BackupThread.run(options, into: feed, control) }
            control.hasEnded.store(true, ordering: .releasing)
        }
        guard let thread else { throw .failure("cannot start a thread: the system gives no more") }
        thread.detach()
        self.scope = scope
    }

    deinit { stop() }

    /// True when the thread has ended.
    var hasEnded: Bool { control.hasEnded.load(ordering: .acquiring) }

    /// Ends the thread, once its feed is closed too. Does not wait.
    func stop() {
        control.stop()
        scope.request()
    }

    private static func run(_ options: MediaInput.Options, into feed: FrameFeed, _ control: Control) {
        var context = StageContext(pool: PacketPool(slotCount: 16), random: PRNG(seed: 0))
        var (options, lastFailure): (MediaInput.Options, String?) = (options, nil)
        repeat {
            do throws(StageError) {
                try play(options, into: feed, control, context: &context)
            } catch {
                // A session description, or a list of one URL, leads to a live source, which cannot be repeated.
                if error.kind == .usage, options.rounds == nil {
                    options.rounds = 1
                    continue
                }
                feed.problem = error.message
                if error.message != lastFailure {
                    feed.send(notice: "cannot play the backup: \(error.message)")
                }
                lastFailure = error.message
            }
        } while control.sleep(until: MonotonicClock.now + retryInterval)
    }

    private static func play(
        _ options: MediaInput.Options, into feed: FrameFeed, _ control: Control, context: inout StageContext
    ) throws(StageError) {
        var options = options
        let listener = try RTMPListener.attach(to: &options)
        var input = ReturningInput(options, returns: options.rounds != nil, listener: listener)
        var batch = PacketBatch(capacity: 8)
        context.now = MonotonicClock.now
        try input.open(context: &context)
        var hasMore = true
        while true {
            if context.problem != nil || !batch.isEmpty { feed.problem = context.problem }
            while let event = context.events.popFirst() {
                feed.send(notice: "the backup: \(EventText.text(event))")
            }
            while let packet = batch.popFirst() {
                guard feed.send(packet) else { return }
            }
            guard hasMore, control.sleep(until: input.deadline ?? .zero) else { return }
            context.now = MonotonicClock.now
            hasMore = try input.read(into: &batch, context: &context)
        }
    }
}
