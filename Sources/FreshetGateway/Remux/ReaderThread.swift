internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetThreads
internal import Synchronization

/// Reads the frames of one stream once, for as long as it has ``RemuxJob``s, and runs those.
///
/// It reads the stream's ring like any client, so it never slows the pipeline. The jobs write to memory only. One that
/// transcodes has a thread of its own, and skips frames if it falls behind.
final class ReaderThread: Sendable {
    /// A job, and its output unless another thread runs that.
    private typealias Running = (job: RemuxJob, output: LiveOutput?)

    /// Players get the last frames before an outage while they still have some to play.
    private static let stallTimeout = ArrivalStamps.pause
    private static let pollInterval = Nanoseconds.milliseconds(100)
    private static let readByteCount = 128 * 188

    /// The ring that it reads.
    let source: BroadcastRing
    private let frames: FrameRing
    /// Jobs that have not begun; `nil` once it takes no more.
    private let added: Mutex<[RemuxJob]?>

    /// Starts a thread for `job`. The reader's notices go to `report`.
    init(for job: RemuxJob, frameByteLimit: Int, report: @escaping @Sendable (String) -> Void) {
        source = job.source
        frames = FrameRing(byteLimit: frameByteLimit, report: report)
        added = Mutex([job])
        let liveEdge = source.byteCount
        let thread = LoopThread(name: "freshet-remux") { self.run(liveEdge: liveEdge) }
        thread?.detach()
        if thread == nil { end([], error: .failure("cannot start a thread")) }
    }

    /// Adds `job`; false when the thread has ended.
    func add(_ job: RemuxJob) -> Bool { added.withLock { $0?.append(job) != nil } }

    private func run(liveEdge: Int) {
        var running: [Running] = []
        var failure: StageError?
        do throws(StageError) { try read(for: &running, liveEdge: liveEdge) } catch { failure = error }
        end(running, error: failure)
    }

    private func read(for running: inout [Running], liveEdge: Int) throws(StageError) {
        let reader = try LiveFrameReader(into: frames)
        let buffer = UnsafeMutableRawBufferPointer.allocate(
            byteCount: ReaderThread.readByteCount, alignment: 16)
        defer { buffer.deallocate() }
        var cursor = BroadcastRing.Cursor.atHistory
        var stallDeadline: Instant?
        var hasHistory = false
        defer { if hasHistory { source.resumeHistory() } }
        while true {
            let outcome = source.read(
                &cursor, into: buffer, waiting: hasHistory ? ReaderThread.pollInterval : .zero)
            // The first jobs begin when the history is read, so that they find the newest keyframe.
            if hasHistory { running += beginAdded() }
            if case .bytes(let count) = outcome {
                frames.noteArrival(cursor.arrival, keyframeCount: cursor.startCount)
                try reader.append(UnsafeRawBufferPointer(rebasing: buffer[..<count]))
                stallDeadline = MonotonicClock.now + ReaderThread.stallTimeout
            } else if outcome == .ended {
                running += beginAdded()
                return try reader.finish()
            } else if let deadline = stallDeadline, deadline <= MonotonicClock.now {
                stallDeadline = nil
                try reader.flush()
            }
            if !hasHistory, outcome == .nothing || cursor.position >= liveEdge {
                hasHistory = true
                source.suspendHistory()
                running += beginAdded()
            }
            guard hasHistory else { continue }
            running = running.compactMap(advance)
            frames.setKeepsHistory(source.hasHistory && !running.contains(where: \.job.usesHistory))
            if running.isEmpty, closeIfUnused() { return }
        }
    }

    private func closeIfUnused() -> Bool {
        added.withLock { jobs in
            if jobs?.isEmpty == true { jobs = nil }
            return jobs == nil
        }
    }

    private func beginAdded() -> [Running] {
        (added.withLock { exchange(&$0, with: []) } ?? []).compactMap { job in
            do throws(StageError) {
                let output = try job.makeOutput(of: frames)
                job.output = output
                return (job, output)
            } catch {
                job.fail(error)
                job.finish()
                return nil
            }
        }
    }

    /// Runs a job, or moves it to a thread of its own; `nil` when it has ended.
    private func advance(_ running: Running) -> Running? {
        let job = running.job
        guard let output = running.output else { return job.hasEnded ? nil : running }
        if !job.needsThread {
            guard job.run(output) else { return nil }
            guard output.needsThread else { return running }
        }
        // Safe to send: only the job's thread uses the output from now on.
        nonisolated(unsafe) let sent = output
        let thread = LoopThread(name: "freshet-encode") {
            while job.run(sent, waiting: ReaderThread.pollInterval) {}
        }
        thread?.detach()
        if thread == nil {
            job.fail(.failure("cannot start a thread"))
            job.finish()
        }
        return (job, nil)
    }

    /// Lets the jobs write what has come, and ends them.
    private func end(_ running: [Running], error: StageError?) {
        let waiting = added.withLock { $0.take() } ?? []
        if let error { for job in running.map(\.job) + waiting { job.fail(error) } }
        frames.close()
        for each in running { _ = advance(each) }
        for job in waiting { job.finish() }
    }
}
