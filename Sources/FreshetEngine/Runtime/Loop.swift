internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import Synchronization

/// One thread's work: segments that share a pool and one wait. A turn reads the clock once, runs every segment until it is
/// quiet, and sleeps until a descriptor is ready or the least deadline comes.
///
/// `@unchecked Sendable`: made on one thread, then used by the loop's own thread only, but for
/// `perform(_:)`, `report` and `isFinished`, which are atomic or locked.
final class Loop: Napper, @unchecked Sendable {
    /// How often counters are copied to the control plane.
    private static let publishInterval = Nanoseconds.milliseconds(250)
    /// A turn that comes up to this much earlier copies them too, so that a busy loop does not wake for that.
    private static let publishSlack = Nanoseconds.milliseconds(70)

    let report: LoopReport
    @exclusivity(unchecked) private(set) var segments: [PipelineSegment]
    /// The segments once more, as each turn walks over them.
    @exclusivity(unchecked) private var table: ObjectTable<PipelineSegment>
    @exclusivity(unchecked) private var steps: [SegmentStep]
    @exclusivity(unchecked) private var descriptors = StepDescriptors()
    /// The segments of stages that were removed, until they have finished.
    @exclusivity(unchecked) private var retiring: [PipelineSegment] = []
    private let tasks = Mutex<[@Sendable (Loop) -> Void]>([])
    private let hasTasks = Atomic(false)
    // Unchecked exclusivity here and below: touched by the loop's own thread only.
    /// `nil` for a loop on a ``SharedLoop``, which waits for it.
    @exclusivity(unchecked) private var poller: Poller?
    private let stopWakeup: Wakeup?
    /// Signalled when an event waits or the loop has finished, so that the control plane need not poll.
    private let controlWakeup: Wakeup
    private let sourceEnded = Atomic(false)
    private let finished = Atomic<Bool>(false)
    private let fatal = Atomic<Bool>(false)
    private let stopWanted = Atomic<Bool>(false)
    @exclusivity(unchecked) private(set) var hasStopped = false
    @exclusivity(unchecked) private var ownFailure: PipelineError?
    @exclusivity(unchecked) private var nextPublish = Instant.zero
    @exclusivity(unchecked) private var mustRunAgain = true
    /// A segment has more to do at once: what becomes ready meanwhile is seen all the same.
    @exclusivity(unchecked) private var mustLook = false
    /// How many descriptors a sleep found ready, to be dealt with in the next turn.
    @exclusivity(unchecked) private var readyCount = 0
    /// Something ran since the counters were last copied.
    @exclusivity(unchecked) private var isUnpublished = false
    /// Declared last, so that it goes last: stages may hold packets until they go themselves.
    let pool: PacketPool

    init(pool: PacketPool, segments: [PipelineSegment], controlWakeup: Wakeup, isShared: Bool = false)
        throws(SystemCallError)
    {
        self.pool = pool
        self.segments = segments
        table = ObjectTable(segments)
        self.controlWakeup = controlWakeup
        steps = segments.flatMap(\.steps)
        report = LoopReport(steps)
        if !isShared { poller = try Poller() }
        stopWakeup = isShared ? nil : try Wakeup()
        super.init()
        if isShared {
            for step in steps { step.stage.context.interfaceChangeCount = 0 }
        } else if segments.count == 1 {
            // Nobody else waits for a turn while a stage of the only segment sleeps.
            for step in steps { step.stage.context.napper = .passUnretained(self) }
        }
    }

    /// Starts every segment's stages; a failure ends the loop. Called on the loop's own thread.
    func start() {
        do {
            let now = MonotonicClock.now
            for segment in segments { try segment.start(now: now) }
        } catch { return abandon(because: error) }
        guard let stopWakeup else { return }
        watchDescriptors(and: stopWakeup.number) { [unowned self] (number, tag) throws(SystemCallError) in
            try poller?.add(number, tag: UInt64(tag), onEdge: true)
        }
    }

    /// Ends the loop before it has run.
    func abandon(because error: PipelineError) {
        ownFailure = error
        for segment in segments { segment.abandon() }
        publish(now: MonotonicClock.now, isDone: true)
    }

    /// Has `add` watch each descriptor of the stages on edge, also those of stages that are made again later. Whoever
    /// waits gives the tag of one that is ready to ``noteReady(tag:)``. A failure ends the loop.
    func watchDescriptors(
        and stop: Int32? = nil, by add: @escaping (Int32, UInt32) throws(SystemCallError) -> Void
    ) {
        do throws(StageError) {
            descriptors.add = add
            try descriptors.watch(steps)
            do throws(SystemCallError) {
                if let stop { try add(stop, StepDescriptors.otherTag) }
            } catch { throw .failure(error.description) }
        } catch { abandon(because: PipelineError(error, at: nil)) }
    }

    /// Runs `task` on the loop's thread, before its next turn. Any thread. A ``SharedLoop`` must be told too.
    func perform(_ task: @escaping @Sendable (Loop) -> Void) {
        tasks.withLock { $0.append(task) }
        hasTasks.store(true, ordering: .releasing)
        stopWakeup?.signal()
    }

    /// Asks every segment with a source of its own to end, as a task.
    func requestStop(isRestarting: Bool = false) {
        perform { loop in
            loop.hasStopped = true
            for segment in loop.segments { segment.stop(isRestarting: isRestarting) }
        }
    }

    /// Gives new arguments to those of the stages that run here, as a task.
    func change(_ changes: [(stage: ChannelStage, arguments: StageArguments)]) {
        perform { loop in
            for step in loop.steps where step.link == nil {
                guard let (_, arguments) = changes.first(where: { $0.stage === step.channelStage }) else {
                    continue
                }
                if let supervisor = step.supervisor {
                    supervisor.change(to: arguments)
                } else {
                    step.stage.context.change(to: arguments)
                }
            }
        }
    }

    /// True when a task waits for the next turn.
    var isTaskDue: Bool { hasTasks.load(ordering: .acquiring) }

    @inline(never)
    private func runTasks() {
        _ = hasTasks.exchange(false, ordering: .acquiringAndReleasing)
        for task in tasks.withLock({ exchange(&$0, with: []) }) { task(self) }
    }

    /// Goes on with the segments of `editor`. For a task.
    func adopt(_ editor: SegmentEditor) {
        retiring += editor.retiring
        replaceSegments(by: editor.segments + editor.retiring)
    }

    private func replaceSegments(by next: [PipelineSegment]) {
        publish(now: MonotonicClock.now, isDone: false)
        segments = next
        table = ObjectTable(next)
        steps = next.flatMap(\.steps)
        for step in steps { step.supervisor?.collect(into: &step.stage.context) }
        report.replaceSteps(by: steps)
        do { try descriptors.watch(steps) } catch { ownFailure = PipelineError(error, at: nil) }
    }

    /// Releases the removed stages that have finished. They hold packets, so no other thread may do that.
    @inline(never)
    private func releaseRetired() {
        let ended = Set(retiring.filter(\.isDone).map(ObjectIdentifier.init))
        if ended.isEmpty { return }
        let stages = retiring.filter(\.isDone).flatMap(\.steps).compactMap(\.channelStage)
        retiring.removeAll(where: \.isDone)
        replaceSegments(by: segments.filter { !ended.contains(ObjectIdentifier($0)) })
        for stage in stages { stage.isReleased.store(true, ordering: .releasing) }
        controlWakeup.signal()
    }

    /// True when the pipeline's source is on this loop, and has given everything. Any thread.
    var hasSourceEnded: Bool { sourceEnded.load(ordering: .acquiring) }

    /// True when every segment is done. Any thread.
    var isFinished: Bool { finished.load(ordering: .acquiring) }
    /// True when the whole pipeline must end because of this loop: see ``PipelineSegment/mustEndAll``. Any thread.
    var mustEndAll: Bool { fatal.load(ordering: .acquiring) }
    /// Why the first segment that failed did; to be asked when the loop has finished.
    var failure: PipelineError? {
        let failures = segments.compactMap(\.failure)
        return ownFailure ?? failures.first { $0.location != nil } ?? failures.first
    }

    /// Starts and runs the loop on a new thread, whose waits `scope` can end; `nil` when there are no more threads.
    func startThread(name: String, in scope: InterruptScope) -> LoopThread? {
        LoopThread(name: name) { [self] in
            scope.run {
                start()
                run()
            }
        }
    }

    /// Runs until every segment is done.
    func run() {
        MonotonicClock.sharpenTimers()
        while !isFinished { turn(until: nil) }
    }

    /// Waits for work, at most until `limit`, and does it.
    func turn(until limit: Instant?) {
        if readyCount > 0 {
            noteReady(readyCount)
        } else if !mustRunAgain || mustLook {
            wait(until: mustRunAgain ? .zero : limit)
        }
        runSegments()
    }

    /// When the next turn is due if nothing comes.
    var nextDeadline: Instant? { mustRunAgain ? .zero : deadline(before: nil) }

    /// Does what is due without waiting.
    @inline(__always)
    func runSegments() {
        if isTaskDue { runTasks() }
        let now = MonotonicClock.now
        mustRunAgain = false
        mustLook = false
        var isDone = true
        for index in table.indices {
            let progress = table.with(index) { $0.turn(now: now) }
            // What one segment moved may be another's input: a tee and its branches share this loop.
            if progress == .unfinished { mustLook = true }
            if progress == .unfinished || (progress == .some && table.count > 1) { mustRunAgain = true }
            if table.with(index, { !$0.isDone }) { isDone = false }
        }
        if table.count > 1, !retiring.isEmpty { releaseRetired() }
        isUnpublished = true
        if isDone || now + Loop.publishSlack >= nextPublish { publish(now: now, isDone: isDone) }
    }

    private func wait(until limit: Instant?) {
        let deadline = deadline(before: limit)
        // The only segment's source reads in batches. Its control messages and all timers are still on time.
        if table.count == 1, case let end = table.with(0, { $0.batchDeadline }), end > .zero {
            Poller.wait(for: steps[0].stage.controlDescriptor, until: min(end, deadline ?? end))
        }
        noteReady(poll(until: deadline))
    }

    @inline(__always)
    private func deadline(before limit: Instant?) -> Instant? {
        var deadline = isUnpublished ? earliest(limit, nextPublish) : limit
        for index in table.indices { deadline = earliest(deadline, table.with(index) { $0.nextDeadline }) }
        return deadline
    }

    /// How many descriptors are ready by `deadline`. A loop that cannot wait would spin, so it stops and fails.
    private func poll(until deadline: Instant?) -> Int {
        do { return try poller?.wait(until: deadline) ?? 0 } catch {
            ownFailure = ownFailure ?? PipelineError(.failure, error.message)
            requestStop()
            return 0
        }
    }

    // MARK: For stages that use the deprecated waits

    /// Sleeps for a stage that is in the midst of its work, whose context must not be touched: what becomes ready is
    /// dealt with in the next turn.
    override func nap(until deadline: Instant, isListening: Bool) -> Instant? {
        if !isListening { return MonotonicClock.sleep(until: deadline) }
        // What was found in a sleep before is reported once (the poller looks for edges): it must not be forgotten.
        if readyCount > 0 { return nil }
        readyCount = poll(until: deadline)
        let now = MonotonicClock.now
        return readyCount == 0 && now >= deadline ? now : nil
    }

    /// The only segment's source waits for its own descriptor.
    override func awaitSource(until deadline: Instant) -> Instant? {
        if readyCount > 0 { return nil }
        readyCount = poll(until: deadline)
        guard readyCount == 1, poller?[0].tag == 0 else { return nil }
        readyCount = 0
        return MonotonicClock.now
    }

    // MARK: Results of a turn

    /// Tells the stages of what the poller has found.
    private func noteReady(_ count: Int) {
        readyCount = 0
        for index in 0..<count { _ = noteReady(tag: UInt32(poller?[index].tag ?? 0)) }
    }

    /// Tells a stage that its descriptor with `tag` is ready. Returns false if that needs no turn of its own.
    @inline(__always)
    func noteReady(tag: UInt32) -> Bool {
        descriptors.noteReady(tag: tag)
    }

    /// Tells the stages of a shared loop its index on the thread.
    func noteSharedIndex(_ index: Int) {
        for step in steps { step.stage.context.sharedLoopIndex = index }
    }

    /// Tells the stages of a shared loop that this host's interfaces or addresses have changed.
    func noteInterfaceChange() {
        for step in steps where step.stage.controlDescriptor >= 0 {
            step.stage.context.interfaceChangeCount? += 1
            step.stage.context.isControlReadable = true
        }
    }

    private func publish(now: Instant, isDone: Bool) {
        for step in steps { step.supervisor?.collect(into: &step.stage.context) }
        let isUrgent = steps.contains { $0.stage.context.needsLowDelay }
        for step in steps { step.stage.context.isUrgent = isUrgent }
        for segment in segments where segment.endSourceIfComplete() { mustRunAgain = true }
        let isStopRequested = segments.contains { !$0.isBranch && $0.isStopRequested }
        let isFatal = ownFailure != nil || segments.contains { $0.mustEndAll }
        let hasNews =
            isStopRequested || isFatal || steps.contains { !$0.stage.context.events.isEmpty }
        nextPublish = now + Loop.publishInterval
        isUnpublished = false
        report.publish(steps)
        if isStopRequested { stopWanted.store(true, ordering: .releasing) }
        if segments.contains(where: { $0.hasOwnSource && !$0.isBranch && $0.isEnding }) {
            sourceEnded.store(true, ordering: .releasing)
        }
        if isFatal { fatal.store(true, ordering: .releasing) }
        if isDone { finished.store(true, ordering: .releasing) }
        if hasNews || isDone { controlWakeup.signal() }
    }

    /// True when a stage asked for the end of the pipeline. Any thread.
    var isStopWanted: Bool { stopWanted.load(ordering: .acquiring) }
}
