internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import Synchronization

/// Remuxes a stream once for all HTTP clients of one format, for as long as there are some. A subclass makes the output,
/// and the stream's ``ReaderThread`` runs it.
class RemuxJob: @unchecked Sendable {
    // Safe to share: its state is constant, atomic or locked.

    /// One that has failed is not started again so soon.
    private static let retryInterval = Nanoseconds.seconds(5)

    /// Clients that are connected.
    let readerCount = Atomic<Int>(0)
    /// The ring of its stream.
    let source: BroadcastRing
    /// What it runs. Only the thread that does so uses it.
    weak var output: LiveOutput?
    private let idleTimeout: Nanoseconds
    private let start = MonotonicClock.now
    private let isStopped = Atomic<Bool>(false)
    private let isOver = Atomic<Bool>(false)
    private let reservation = Mutex<(any Sendable)?>(nil)
    private let failure = Mutex<StageError?>(nil)
    private let lastUse = Atomic<Int64>(MonotonicClock.now.nanoseconds)

    /// A job for the stream in `source`, which ends after `idleTimeout` without clients.
    init(of source: BroadcastRing, idleTimeout: Nanoseconds = .seconds(30)) {
        self.source = source
        self.idleTimeout = idleTimeout
    }

    /// Makes the output that reads `frames`.
    func makeOutput(of frames: FrameRing) throws(StageError) -> LiveOutput {
        preconditionFailure("a subclass makes the output")
    }

    /// True for work that would delay the stream's other outputs from its start. An output may also find that later.
    var needsThread: Bool { false }
    /// True for the one job that the stream's history is kept for.
    var usesHistory: Bool { false }

    /// The memory that it will take of a stream of `bytesPerSecond`: its share of the frames, its own output, and FFmpeg's.
    func expectedByteCount(at bytesPerSecond: Int) -> Int {
        2 << 20 + bytesPerSecond * (usesHistory ? 40 : 15)
    }

    /// Keeps the reservation of that memory until it ends.
    final func hold(_ memory: (any Sendable)?) { reservation.withLock { $0 = memory } }

    /// Writes the frames that `output` has, after waiting up to `timeout` for each; false when the job has ended.
    /// It stops early where the output begins to need a thread.
    final func run(_ output: LiveOutput, waiting timeout: Nanoseconds = .zero) -> Bool {
        var progress = LiveOutput.Progress.written
        let neededThread = output.needsThread
        while progress == .written, output.needsThread == neededThread {
            if readerCount.load(ordering: .relaxed) > 0 { noteUse() }
            do throws(StageError) {
                progress =
                    isStopped.load(ordering: .acquiring) || isIdle
                    ? .ended : try output.writeNext(waiting: timeout)
            } catch {
                fail(error)
                progress = .ended
            }
        }
        if progress == .ended { finish() }
        return progress != .ended
    }

    /// Notes why it ends, unless it was stopped or has failed already.
    func fail(_ error: StageError) {
        if !isStopped.load(ordering: .acquiring) { failure.withLock { $0 = $0 ?? error } }
    }

    /// Called when nothing more comes of it.
    func finish() {
        hold(nil)
        isOver.store(true, ordering: .releasing)
    }

    /// True when nothing more comes of it.
    var hasEnded: Bool { isOver.load(ordering: .acquiring) }

    /// Why it ended, where that was a failure.
    var error: StageError? { failure.withLock { $0 } }

    /// The same, while it is too soon for another try.
    var recentError: StageError? {
        hasEnded && MonotonicClock.now - start < RemuxJob.retryInterval ? error : nil
    }

    /// A client has asked for it.
    func noteUse() { lastUse.store(MonotonicClock.now.nanoseconds, ordering: .relaxed) }

    /// True when no client has wanted it for a while.
    var isIdle: Bool {
        MonotonicClock.now - Instant(nanoseconds: lastUse.load(ordering: .relaxed)) > idleTimeout
    }

    /// Has it end, without waiting for that.
    func stop() { isStopped.store(true, ordering: .releasing) }
}
