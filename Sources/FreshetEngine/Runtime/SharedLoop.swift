package import FreshetCore
package import FreshetNet
internal import Synchronization

/// One thread that runs the network loops of many pipelines, with one wait for all of them. They share its
/// epoll descriptor, its wake-up and its monitor of interfaces.
package final class SharedLoop: @unchecked Sendable {
    // Safe to share: `poller`, `members` and `deadlines` are the thread's own; the rest is atomic or locked.

    /// A loop that has been started, for as long as it runs here.
    final class Member: @unchecked Sendable {
        fileprivate var loop: Loop?
        /// The upper half of its descriptors' tags: its index, and a serial number. A finished loop's descriptors stay
        /// in the poller until they are closed, and their events must not reach the next loop with that index.
        fileprivate var key: UInt32 = 0
        /// How often the interfaces had changed before its stages started.
        fileprivate var interfaceChangeCount = 0
        /// Its deadlines are rounded up to a multiple of this, so that one wake-up serves many loops.
        @exclusivity(unchecked) private var slack: Int64
        fileprivate let arrived = Atomic<Bool>(false)
        private let left = Atomic<Bool>(false)
        private let wakeup: Wakeup

        /// `wakeup` is signalled when the loop has finished and was released.
        init(_ loop: Loop, slack: Nanoseconds, wakeup: Wakeup) {
            self.loop = loop
            self.slack = max(1, slack.count)
            self.wakeup = wakeup
        }

        /// For a task of its loop.
        func setSlack(_ next: Nanoseconds) { slack = max(1, next.count) }

        fileprivate var hasSlack: Bool { slack > 1 }

        /// True when the shared thread has been given the loop. Any thread.
        var hasArrived: Bool { arrived.load(ordering: .acquiring) }

        /// True when the shared thread has no reference to the loop any more. Any thread.
        var hasLeft: Bool { left.load(ordering: .acquiring) }

        /// Runs the loop. Returns when its next turn is due; `nil` when it has finished.
        @inline(never)
        fileprivate func turn() -> Instant? {
            guard let loop, !loop.isFinished else { return nil }
            loop.runSegments()
            if loop.isFinished { return nil }
            guard let due = loop.nextDeadline?.nanoseconds, due < .max - slack else { return .distantFuture }
            return Instant(nanoseconds: due + (slack - due % slack) % slack)
        }

        fileprivate func leave() {
            loop = nil
            left.store(true, ordering: .releasing)
            wakeup.signal()
        }
    }

    private static let (wakeupTag, monitorTag) = (UInt64.max, UInt64.max - 1)
    /// The bits of a member's key that are its index.
    private static let indexMask: UInt32 = 0xFFFF

    @exclusivity(unchecked) private var poller: Poller
    private let wakeup: Wakeup
    private let monitor = InterfaceMonitor()
    private let interfaceChangeCount = Atomic<Int>(0)
    private let arrivals = Mutex<[Member]>([])
    @exclusivity(unchecked) private var members: [Member?] = []
    /// When each member's next turn is due, apart from the members so that they are quick to scan.
    @exclusivity(unchecked) private var deadlines: [Instant] = []
    private var freeIndexes: [Int] = []
    private var serial: UInt32 = 0
    private let load = Atomic<Int>(0)
    private let liveness = LivenessProbe()
    private let isStopped = Atomic<Bool>(false)
    private var thread: LoopThread?

    /// Starts the thread, which keeps this object until ``stop()``.
    package init(name: String) throws(PipelineError) {
        do {
            wakeup = try Wakeup()
            poller = try Poller()
            try poller.add(wakeup.number, tag: SharedLoop.wakeupTag, onEdge: true)
            if monitor.number >= 0 { try poller.add(monitor.number, tag: SharedLoop.monitorTag) }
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

    /// Asks the thread for a sign of life.
    package func probe(at now: Instant) -> LivenessProbe {
        if liveness.ask(at: now) { wakeup.signal() }
        return liveness
    }

    /// Counts `member`, whose stages start next, and which ``add(_:)`` will be given.
    func reserve(_ member: Member) {
        load.add(1, ordering: .relaxed)
        member.interfaceChangeCount = interfaceChangeCount.load(ordering: .relaxed)
    }

    /// One of its loops has a task. Any thread.
    func noteTask() { wakeup.signal() }

    /// Runs `member` until it has finished. Any thread.
    func add(_ member: Member) {
        arrivals.withLock { $0.append(member) }
        member.arrived.store(true, ordering: .releasing)
        wakeup.signal()
    }

    private func run() {
        MonotonicClock.sharpenTimers()
        var deadline = Instant.distantFuture
        var quota = TurnQuota()
        while !isStopped.load(ordering: .acquiring) {
            // All events are taken first, since a loop must read before it acts on a deadline.
            var limit = deadline == .distantFuture ? nil : deadline
            for _ in 0...members.count / 8 {
                let count = (try? poller.wait(until: limit)) ?? 0
                for index in 0..<count { noteReady(tag: poller[index].tag) }
                if count < Poller.readyLimit { break }
                limit = .zero
            }
            let now = MonotonicClock.now
            deadline = .distantFuture
            quota.startPass()
            for index in deadlines.indices {
                if deadlines[index] <= now, members[index]?.hasSlack != true || quota.admits(index) {
                    turn(index)
                }
                deadline = min(deadline, deadlines[index])
            }
        }
    }

    private func noteReady(tag: UInt64) {
        switch tag {
        case SharedLoop.wakeupTag:
            liveness.answer()
            admitArrivals()
            for index in members.indices where members[index]?.loop?.isTaskDue == true {
                deadlines[index] = .zero
            }
        case SharedLoop.monitorTag:
            guard monitor.drain() else { return }
            interfaceChangeCount.add(1, ordering: .relaxed)
            for case (let index, let member?) in members.enumerated() {
                member.loop?.noteInterfaceChange()
                deadlines[index] = .zero
            }
        default:
            let key = UInt32(tag >> 32)
            let index = Int(key & SharedLoop.indexMask)
            guard let member = members[index], member.key == key else { return }
            if member.loop?.noteReady(tag: UInt32(truncatingIfNeeded: tag)) != false {
                deadlines[index] = .zero
            }
        }
    }

    private func admitArrivals() {
        let arrived = arrivals.withLock { arrivals in
            defer { arrivals = [] }
            return arrivals
        }
        for member in arrived {
            let index = freeIndexes.popLast() ?? members.count
            if index == members.count {
                members.append(nil)
                deadlines.append(.zero)
            }
            serial &+= SharedLoop.indexMask + 1
            member.key = serial | UInt32(index)
            (members[index], deadlines[index]) = (member, .zero)
            guard let loop = member.loop, !loop.isFinished else { continue }
            loop.noteSharedIndex(index)
            loop.watchDescriptors { [unowned self, key = member.key] (number, tag) throws(SystemCallError) in
                try poller.add(number, tag: UInt64(key) << 32 | UInt64(tag), onEdge: true)
            }
            if member.interfaceChangeCount != interfaceChangeCount.load(ordering: .relaxed) {
                loop.noteInterfaceChange()
            }
        }
    }

    /// Gives the member at `index` a turn, and releases it if it has finished.
    @inline(never)
    private func turn(_ index: Int) {
        guard let member = members[index] else { return }
        if let next = member.turn() { return deadlines[index] = next }
        (members[index], deadlines[index]) = (nil, .distantFuture)
        freeIndexes.append(index)
        load.subtract(1, ordering: .relaxed)
        member.leave()
    }
}
