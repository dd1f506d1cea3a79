internal import FreshetCore
internal import FreshetNet
internal import Synchronization

/// One thread that runs the network loops of many pipelines, with one wait for all of them.
package final class SharedLoop: @unchecked Sendable {
    // Safe to share: `poller` and `members` are the thread's own; the rest is atomic or locked.

    /// A loop that has been started, for as long as it runs here.
    final class Member: @unchecked Sendable {
        fileprivate var loop: Loop?
        fileprivate var isReady = true
        fileprivate var deadline: Instant?
        /// Its deadlines are rounded up to a multiple of this, so that one wake-up serves many loops.
        fileprivate let slack: Int64
        fileprivate let arrived = Atomic<Bool>(false)
        private let left = Atomic<Bool>(false)
        private let wakeup: Wakeup

        /// `wakeup` is signalled when the loop has finished and was released.
        init(_ loop: Loop, slack: Nanoseconds, wakeup: Wakeup) {
            self.loop = loop
            self.slack = max(1, slack.count)
            self.wakeup = wakeup
        }

        /// True when the shared thread has been given the loop. Any thread.
        var hasArrived: Bool { arrived.load(ordering: .acquiring) }

        /// True when the shared thread has no reference to the loop any more. Any thread.
        var hasLeft: Bool { left.load(ordering: .acquiring) }

        fileprivate func leave() {
            loop = nil
            left.store(true, ordering: .releasing)
            wakeup.signal()
        }
    }

    private var poller: Poller
    private let wakeup: Wakeup
    private let arrivals = Mutex<[Member]>([])
    /// A member's index is its tag in the poller.
    private var members: [Member?] = []
    private let load = Atomic<Int>(0)
    private let isStopped = Atomic<Bool>(false)
    private var thread: LoopThread?

    /// Starts the thread, which keeps this object until ``stop()``.
    package init(name: String) throws(PipelineError) {
        do {
            wakeup = try Wakeup()
            poller = try Poller()
            try poller.add(wakeup.number, tag: .max, onEdge: true)
        } catch { throw PipelineError(.failure, error.description) }
        thread = LoopThread(name: name) { [self] in run() }
        if thread == nil { throw PipelineError(.failure, "the system gives no more threads") }
    }

    /// Ends the thread, once its loops have finished.
    package func stop() {
        isStopped.store(true, ordering: .releasing)
        wakeup.signal()
        thread.take()?.join()
    }

    /// How many loops run here or are about to.
    package var loopCount: Int { load.load(ordering: .relaxed) }

    /// Counts a loop that ``add(_:)`` will be given.
    func reserve() { load.add(1, ordering: .relaxed) }

    /// Runs `member` until it has finished. Any thread.
    func add(_ member: Member) {
        arrivals.withLock { $0.append(member) }
        member.arrived.store(true, ordering: .releasing)
        wakeup.signal()
    }

    private func run() {
        MonotonicClock.sharpenTimers()
        var deadline: Instant?
        while !isStopped.load(ordering: .acquiring) {
            for index in 0..<((try? poller.wait(until: deadline)) ?? 0) {
                let tag = poller[index].tag
                if tag == .max { admitArrivals() } else { members[Int(tag)]?.isReady = true }
            }
            let now = MonotonicClock.now
            deadline = nil
            for index in members.indices {
                guard let member = members[index] else { continue }
                if member.isReady || member.deadline.map({ $0 <= now }) == true, !turn(member) {
                    members[index] = nil
                    load.subtract(1, ordering: .relaxed)
                    member.leave()
                    continue
                }
                deadline = earliest(deadline, member.deadline)
            }
        }
    }

    private func admitArrivals() {
        let arrived = arrivals.withLock { arrivals in
            defer { arrivals = [] }
            return arrivals
        }
        for member in arrived {
            guard let loop = member.loop else { continue }
            if !members.contains(where: { $0 == nil }) { members.append(nil) }
            let index = members.firstIndex { $0 == nil } ?? 0
            members[index] = member
            do { try poller.add(loop.descriptor, tag: UInt64(index)) } catch {
                loop.abandon(because: PipelineError(.failure, error.description))
            }
        }
    }

    /// False when the member's loop has finished.
    @inline(never)
    private func turn(_ member: Member) -> Bool {
        guard let loop = member.loop else { return false }
        if !loop.isFinished { loop.turn(isReady: member.isReady) }
        member.isReady = false
        if loop.isFinished {
            poller.remove(loop.descriptor)
            return false
        }
        member.deadline = loop.nextDeadline.map {
            Instant(
                nanoseconds: $0.nanoseconds &+ (member.slack - $0.nanoseconds % member.slack) % member.slack)
        }
        return true
    }
}
