internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import Synchronization

/// Remuxes a stream once for all HTTP clients of one format, for as long as there are some. A subclass takes the result.
///
/// It reads the stream's ring like any client, so it never slows the pipeline. It has a thread, because FFmpeg pulls.
class RemuxThread: LiveRemuxerEnds, @unchecked Sendable {
    // Safe to share: what the thread alone touches is set before it starts; the rest is atomic or locked.

    /// Without clients for so long it ends.
    private static let idleTimeout = Nanoseconds.seconds(30)

    /// Clients that are connected.
    let readerCount = Atomic<Int>(0)
    /// When it was started.
    let start = MonotonicClock.now
    /// The ring that it reads.
    let source: BroadcastRing
    private var cursor = BroadcastRing.Cursor.atKeyframe
    private let isStopped = Atomic<Bool>(false)
    private let isOver = Atomic<Bool>(false)
    private let failure = Mutex<StageError?>(nil)
    private let lastUse = Atomic<Int64>(MonotonicClock.now.nanoseconds)
    private var thread: LoopThread?

    /// A remuxer of `source` to `format`, whose thread starts now and keeps this object until ``stop()``.
    init(of source: BroadcastRing, as format: LiveRemuxer.Format) {
        self.source = source
        super.init()
        thread = LoopThread(name: "freshet-remux") {
            do throws(StageError) { try LiveRemuxer.run(self, as: format) } catch { self.fail(error) }
            self.finish()
        }
        if thread == nil {
            fail(.failure("cannot start a thread"))
            finish()
        }
    }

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

    /// A client has asked for it.
    func noteUse() { lastUse.store(MonotonicClock.now.nanoseconds, ordering: .relaxed) }

    /// True when no client has wanted it for a while.
    var isIdle: Bool {
        MonotonicClock.now - Instant(nanoseconds: lastUse.load(ordering: .relaxed)) > RemuxThread.idleTimeout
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

    override func read(into buffer: UnsafeMutableRawBufferPointer) -> Int {
        while !isStopped.load(ordering: .acquiring) {
            if readerCount.load(ordering: .relaxed) > 0 { noteUse() } else if isIdle { return 0 }
            switch source.read(&cursor, into: buffer, waiting: .milliseconds(100)) {
            case .bytes(let count): return count
            case .ended: return 0
            case .nothing: continue
            }
        }
        return 0
    }
}
