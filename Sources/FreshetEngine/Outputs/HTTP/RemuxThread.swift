internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import Synchronization

/// Remuxes a stream once for all HTTP clients of one format, for as long as there are some. A subclass takes the result.
///
/// It reads the stream's ring like any client, so it never slows the pipeline. It has a thread, because FFmpeg pulls.
class RemuxThread: LiveRemuxerEnds, @unchecked Sendable {
    // Safe to share: what the thread alone touches is set before it starts; the rest is atomic or locked.

    /// One that has failed is not started again so soon.
    private static let retryInterval = Nanoseconds.seconds(5)

    /// Clients that are connected.
    let readerCount = Atomic<Int>(0)
    /// The ring that it reads.
    let source: BroadcastRing
    private let idleTimeout: Nanoseconds
    /// True when the last read has ended at a pause of the stream. Only the thread uses it.
    private(set) var isPaused = false
    private let start = MonotonicClock.now
    private var isFlowing = false
    private var cursor = BroadcastRing.Cursor.atKeyframe
    private let isStopped = Atomic<Bool>(false)
    private let isOver = Atomic<Bool>(false)
    private let failure = Mutex<StageError?>(nil)
    private let lastUse = Atomic<Int64>(MonotonicClock.now.nanoseconds)
    private var thread: LoopThread?

    /// A remuxer of `source`, whose thread starts now and keeps this object until ``stop()``. It starts at the
    /// newest keyframe, or at an older one of the last `backlog`, and ends after `idleTimeout` without clients.
    init(of source: BroadcastRing, backlog: Nanoseconds = .zero, idleTimeout: Nanoseconds = .seconds(30)) {
        self.source = source
        self.idleTimeout = idleTimeout
        cursor.earliestStart = start - backlog
        super.init()
        thread = LoopThread(name: "freshet-remux") {
            do throws(StageError) { try self.remux() } catch { self.fail(error) }
            self.finish()
        }
        if thread == nil {
            fail(.failure("cannot start a thread"))
            finish()
        }
    }

    /// The thread's work.
    func remux() throws(StageError) {}

    /// After so long without data, one read gives nothing, as at the end; `nil` to wait on.
    var pauseTimeout: Nanoseconds? { nil }

    /// Notes why it ends, unless it was stopped or has failed already.
    func fail(_ error: StageError) {
        if !isStopped.load(ordering: .acquiring) { failure.withLock { $0 = $0 ?? error } }
    }

    /// Called when nothing more comes of it.
    func finish() { isOver.store(true, ordering: .releasing) }

    /// True when nothing more comes of it.
    var hasEnded: Bool { isOver.load(ordering: .acquiring) }

    /// Why it ended, where that was a failure.
    var error: StageError? { failure.withLock { $0 } }

    /// The same, while it is too soon for another try.
    var recentError: StageError? {
        hasEnded && MonotonicClock.now - start < RemuxThread.retryInterval ? error : nil
    }

    /// A client has asked for it.
    func noteUse() { lastUse.store(MonotonicClock.now.nanoseconds, ordering: .relaxed) }

    /// True when no client has wanted it for a while.
    var isIdle: Bool {
        MonotonicClock.now - Instant(nanoseconds: lastUse.load(ordering: .relaxed)) > idleTimeout
    }

    /// Ends it, and waits for its thread.
    func stop() {
        isStopped.store(true, ordering: .releasing)
        thread?.join()
        thread = nil
    }

    /// Ends it without waiting, as the HTTP loop must.
    func stopInBackground() {
        isStopped.store(true, ordering: .releasing)
        if let thread = thread.take() { _ = BackgroundJob(name: "freshet-stop") { thread.join() } }
    }

    /// Goes on at the newest keyframe; for its own thread only.
    func skipAhead() { source.skipAhead(&cursor) }

    override func read(into buffer: UnsafeMutableRawBufferPointer) -> Int {
        let pauseDeadline = isFlowing ? pauseTimeout.map { MonotonicClock.now + $0 } : nil
        (isFlowing, isPaused) = (false, false)
        while !isStopped.load(ordering: .acquiring) {
            if readerCount.load(ordering: .relaxed) > 0 { noteUse() } else if isIdle { return 0 }
            switch source.read(&cursor, into: buffer, waiting: .milliseconds(100)) {
            case .bytes(let count):
                isFlowing = true
                return count
            case .ended: return 0
            case .nothing:
                isPaused = pauseDeadline.map { MonotonicClock.now >= $0 } ?? false
                if isPaused { return 0 }
            }
        }
        return 0
    }
}
