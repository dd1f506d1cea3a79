import FreshetCore
import FreshetThreads

/// Jobs that may wait for a disk, and the thread that does them in order. After a failure, the jobs that follow are
/// dropped.
final class DiskQueue: @unchecked Sendable {
    // Safe to share: the state is accessed with the condition locked, and only the thread runs the jobs.
    typealias Job = () throws(StageError) -> Void

    private let condition = Condition()
    private let jobLimit: Int
    private let interval: Nanoseconds
    private var jobs: [Job?] = []
    /// The jobs that wait or run.
    private var pendingCount = 0
    /// True when the thread is not to wait for the end of the interval.
    private var isDue = false
    private var isStopping = false
    private var firstFailure: StageError?
    private var thread: WorkerThread?

    /// A queue of up to `jobLimit` jobs. Its thread also calls `periodic`, at each `interval`.
    init(jobLimit: Int, interval: Nanoseconds, periodic: @escaping Job) throws(StageError) {
        self.jobLimit = jobLimit
        self.interval = interval
        nonisolated(unsafe) let periodic = periodic
        thread = try WorkerThread { [unowned self] in run(periodic) }
    }

    /// Why a job has failed, once one has.
    var failure: StageError? { condition.withLock { firstFailure } }

    /// Adds a job, after waiting while the queue is full. One that is not `isUrgent` may wait for the end of the interval.
    func add(isUrgent: Bool = true, _ job: @escaping Job) {
        condition.withLock {
            condition.wait { pendingCount < jobLimit }
            jobs.append(job)
            pendingCount += 1
            if isUrgent { wake() }
        }
    }

    /// Has the jobs begun that wait for the end of the interval.
    func hurry() { condition.withLock(wake) }

    /// True when all jobs are done, after waiting up to `timeout` for that.
    func isDone(waiting timeout: Nanoseconds) -> Bool {
        condition.withLock {
            if !jobs.isEmpty { wake() }
            return condition.wait(timeout: timeout) { pendingCount == 0 }
        }
    }

    /// Waits for the jobs, and ends the thread. The owner must call this.
    func stop() {
        condition.withLock {
            isStopping = true
            wake()
        }
        thread.take()?.wait()
    }

    private func wake() {
        isDue = true
        condition.broadcast()
    }

    private func run(_ periodic: Job) {
        var deadline = SilenceTimeout.now() + interval.count
        var taken: [Job?] = []
        while true {
            let isLast = condition.withLock {
                condition.wait(timeout: Nanoseconds(deadline - SilenceTimeout.now())) { isDue }
                isDue = false
                swap(&taken, &jobs)
                return isStopping
            }
            for index in taken.indices {
                // A job's files are closed before it counts as done.
                if let job = taken[index].take() { attempt(job) }
                condition.withLock {
                    pendingCount -= 1
                    if pendingCount == 0 || pendingCount == jobLimit - 1 { condition.broadcast() }
                }
            }
            taken.removeAll(keepingCapacity: true)
            if isLast { return }
            guard SilenceTimeout.now() >= deadline else { continue }
            deadline = SilenceTimeout.now() + interval.count
            attempt(periodic)
        }
    }

    private func attempt(_ job: Job) {
        guard failure == nil else { return }
        do { try job() } catch { condition.withLock { firstFailure = error } }
    }
}
