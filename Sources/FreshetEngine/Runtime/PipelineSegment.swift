package import FreshetCore

/// Stages in a row on one thread, from a source to a sink: runs each in turn until nothing moves.
package final class PipelineSegment {
    /// The most passes over the stages in one turn, so that no segment starves the others of its loop.
    static let passLimit = 16

    /// What the stage at `index` has thrown.
    private struct Failure: Error {
        let index: Int
        let error: StageError
    }

    let steps: [SegmentStep]
    /// The steps once more, as the passes walk over them: without counting references, which would cost more
    /// than the walk. `steps` keeps what it points to.
    private struct Entry {
        let stage: Unmanaged<AnyStage>
        let output: UnsafeMutablePointer<PacketBatch>
        /// When the stage wants to be woken, as of its last call.
        var deadline: Instant?
        /// Its output is full, so it has no work until the next stage takes a packet. A pass touches nothing else of it.
        var isBlocked = false
    }
    private let table: UnsafeMutableBufferPointer<Entry>
    /// What flows into the first stage: nothing.
    private let nothing: UnsafeMutablePointer<PacketBatch>
    /// The pool of the stages, which keep it alive.
    private unowned(unsafe) let pool: PacketPool
    /// The source's ``StageContext/batchDeadline``, as of its last call.
    @exclusivity(unchecked) private(set) var batchDeadline = Instant.zero
    /// The source says by its descriptor when it has more.
    @exclusivity(unchecked) private var isSourceWatched = false
    /// Until then only the source runs; see ``gather(now:)``.
    @exclusivity(unchecked) private var gatherEnd = Instant.zero
    /// The stage being finished, once the source has given everything; all before it are done.
    @exclusivity(unchecked) private var finishIndex: Int?
    /// Stages before that one that are still called; see ``StageContext/isLingering``.
    @exclusivity(unchecked) private var lingering: [Int] = []
    /// When the segment must run again if nothing comes, as of its last pass; `nil` for never.
    @exclusivity(unchecked) private(set) var nextDeadline: Instant?
    /// Everything was given, drained and closed.
    @exclusivity(unchecked) private(set) var isDone = false
    /// Why the segment ended early, or will when what its source gave has drained.
    @exclusivity(unchecked) private(set) var failure: PipelineError?
    /// A stage after the source has failed, and the segment is no branch: the whole pipeline must end.
    @exclusivity(unchecked) private(set) var mustEndAll = false
    /// True when the segment begins with a source of its own (not a ring or a branch), so that a stop ends it there.
    let hasOwnSource: Bool
    /// True for a segment after a tee: when it fails or asks for the end, the others go on.
    let isBranch: Bool
    /// Lets go of what feeds the segment and tells what it feeds that nothing more will come, so that neither side waits
    /// for it.
    private let release: () -> Void

    package init(_ steps: [SegmentStep], hasOwnSource: Bool, isBranch: Bool, release: @escaping () -> Void) {
        self.steps = steps
        self.hasOwnSource = hasOwnSource
        self.isBranch = isBranch
        self.release = release
        pool = steps[0].stage.context.pool
        table = .allocate(capacity: steps.count)
        for (index, step) in steps.enumerated() {
            table.initializeElement(
                at: index, to: Entry(stage: .passUnretained(step.stage), output: step.output))
        }
        nothing = .allocate(capacity: 1)
        nothing.initialize(to: PacketBatch(capacity: 1))
    }

    /// A segment that releases the links of its `steps` at its end.
    convenience init(linking steps: [SegmentStep], hasOwnSource: Bool, isBranch: Bool) {
        let links = steps.compactMap(\.link)
        self.init(steps, hasOwnSource: hasOwnSource, isBranch: isBranch) {
            for link in links { link.release() }
        }
    }

    deinit {
        table.deallocate()
        nothing.deinitialize(count: 1)
        nothing.deallocate()
    }

    package func start(now: Instant) throws(PipelineError) {
        for step in steps {
            step.stage.context.now = now
            do { try step.stage.start() } catch { throw step.failure(error) }
            step.stage.context.isReadable = true
            step.stage.context.isControlReadable = step.stage.controlDescriptor >= 0
        }
        resume()
    }

    /// Goes on with stages that have been started.
    func resume() {
        for (index, step) in steps.enumerated() { table[index].deadline = step.stage.nextDeadline }
        isSourceWatched = steps[0].stage.pollDescriptor >= 0
    }

    /// True once its first stage has given everything.
    var isEnding: Bool { isDone || finishIndex != nil }

    /// Ends the segment before it ran: another segment of its loop could not start.
    func abandon() {
        for step in steps { step.output.pointee.removeAll() }
        // The engine's own last stage tells the thread behind it that nothing will come.
        if let last = steps.last, last.location == nil {
            _ = try? last.stage.finish(into: &last.output.pointee)
        }
        end()
    }

    private func end() {
        isDone = true
        nextDeadline = nil
        release()
    }

    /// A stage asks for a clean end: of its branch, or else of the whole pipeline.
    var isStopRequested: Bool {
        table.contains { entry in
            entry.stage._withUnsafeGuaranteedRef { $0.context.isStopRequested }
        }
    }

    /// Ends the source where it is, or the branch that asked for it, and drains the rest.
    func stop(isRestarting: Bool = false) {
        for step in steps {
            step.stage.context.isStopping = true
            if isRestarting { step.stage.context.isRestarting = true }
        }
        if finishIndex == nil, hasOwnSource || (isBranch && isStopRequested) { finishIndex = 0 }
    }

    /// Ends the source if a later stage takes no more input; true if it did so now. A source in another segment can
    /// be reached only by a stop.
    func endSourceIfComplete() -> Bool {
        guard !isEnding, !isStopRequested,
            let step = steps.first(where: { $0.stage.context.isInputComplete })
        else { return false }
        if hasOwnSource {
            steps[0].stage.context.isStopping = true
            finishIndex = 0
        } else {
            step.stage.context.requestStop()
        }
        return true
    }

    /// What a turn came to.
    package enum Progress {
        /// Nothing moved.
        case none
        /// Something moved; now all is quiet.
        case some
        /// The passes were used up; there is more to do at once.
        case unfinished
    }

    /// Runs the stages at `now` until nothing moves or the passes are used up.
    package func turn(now: Instant) -> Progress {
        if isDone { return .none }
        for count in 0..<PipelineSegment.passLimit {
            do throws(Failure) {
                if now < gatherEnd, try gather(now: now) { return .none }
                switch try pass(now: now) {
                case .none where count == 0: return .none
                case .none, .some:
                    beginGathering(now: now)
                    return .some
                case .unfinished: break
                }
            } catch {
                if !endSource(by: error) {
                    fail(error, now: now)
                    return .some
                }
            }
            if isDone { return .some }
        }
        return .unfinished
    }

    /// Packets have passed and none is left between the stages. If the later stages are in no hurry, they rest for the
    /// source's ``StageContext/gatherInterval``: running them for each packet costs more than receiving it.
    private func beginGathering(now: Instant) {
        if table[0].isBlocked { return }
        let interval = table[0].stage._withUnsafeGuaranteedRef { $0.context.gatherInterval }
        if interval > .zero, table.allSatisfy({ $0.output.pointee.isEmpty }) { gatherEnd = now + interval }
    }

    /// Runs the source alone; false when the whole segment must run, since the source has ended or is short of space.
    private func gather(now: Instant) throws(Failure) -> Bool {
        let end = gatherEnd
        gatherEnd = .zero
        guard finishIndex == nil else { return false }
        try runSource(now: now)
        let isWaiting = table[0].stage._withUnsafeGuaranteedRef {
            !$0.isSourceFinished && !$0.context.isReadable && !$0.context.isControlReadable
        }
        guard isWaiting, table[0].output.pointee.freeCount > 1 else { return false }
        gatherEnd = end
        nextDeadline = earliest(table[0].deadline, end)
        return true
    }

    /// One pass over the stages: `unfinished` when something moved and another pass may move more.
    private func pass(now: Instant) throws(Failure) -> Progress {
        var hasMoved = false
        // Another pass is needed when a stage that was blocked has space in its output again.
        var hasUnblocked = false
        var least: Instant?
        let runsSource = finishIndex == nil && !table[0].isBlocked
        for index in (finishIndex ?? 0)..<table.count where !table[index].isBlocked {
            let input = index > 0 ? table[index - 1].output : nothing
            let output = table[index].output
            let given = output.pointee.count
            let waiting = input.pointee.count
            if !output.pointee.isFull {
                if index > 0 {
                    try run(index, &input.pointee, now: now)
                } else if runsSource {
                    try runSource(now: now)
                }
            }
            if input.pointee.count != waiting || output.pointee.count != given { hasMoved = true }
            if index > 0, table[index - 1].isBlocked, !input.pointee.isFull {
                table[index - 1].isBlocked = false
                hasUnblocked = true
            }
            table[index].isBlocked = output.pointee.isFull
            // A blocked stage waits for the next one, whose own deadline comes first.
            if !table[index].isBlocked { least = earliest(least, table[index].deadline) }
        }
        nextDeadline = least
        if runsSource, table[0].stage._withUnsafeGuaranteedRef({ $0.isSourceFinished }) { finishIndex = 0 }
        if isBranch && finishIndex == nil && isStopRequested { stop() }
        if finishIndex != nil {
            let hasFinished = try finish(now: now)
            return hasFinished || hasMoved ? .unfinished : .none
        }
        if !hasMoved { return .none }
        if let least, least <= now { return .unfinished }
        return hasUnblocked || !isSourceQuiet ? .unfinished : .some
    }

    /// The source can give no more now: there is no space for it, or it has said that it waits; and no stage can have been
    /// short of packets.
    private var isSourceQuiet: Bool {
        if pool.usedCount * 2 >= pool.slotCount { return false }
        if table[0].isBlocked { return true }
        return table[0].stage._withUnsafeGuaranteedRef { source in
            isSourceWatched && !source.context.isReadable && !source.context.isControlReadable
        }
    }

    @inline(__always)
    private func runSource(now: Instant) throws(Failure) {
        try run(0, &nothing.pointee, now: now)
        batchDeadline = table[0].stage._withUnsafeGuaranteedRef { $0.context.batchDeadline }
    }

    @inline(__always)
    private func run(_ index: Int, _ input: inout PacketBatch, now: Instant) throws(Failure) {
        let output = table[index].output
        var deadline = table[index].deadline
        var failure: StageError?
        table[index].stage._withUnsafeGuaranteedRef { stage in
            stage.setTime(to: now)
            do throws(StageError) {
                deadline = try stage.run(&input, into: &output.pointee, deadline: deadline)
            } catch { failure = error }
        }
        table[index].deadline = deadline
        if let failure { throw Failure(index: index, error: failure) }
    }

    /// Finishes the stages whose input has ended, in order; true when one was finished.
    private func finish(now: Instant) throws(Failure) -> Bool {
        guard var index = finishIndex else { return false }
        let first = index
        for step in lingering where try finish(step, now: now) { lingering.removeAll { $0 == step } }
        while index < table.count {
            if index > 0 && !table[index - 1].output.pointee.isEmpty { break }
            if try !finish(index, now: now) {
                guard steps[index].stage.context.isLingering else { break }
                lingering.append(index)
            }
            index += 1
        }
        finishIndex = index
        for step in lingering { nextDeadline = earliest(nextDeadline, steps[step].stage.nextDeadline) }
        if index == steps.count {
            if lingering.isEmpty { end() }
        } else {
            table[index].deadline = steps[index].stage.nextDeadline
            // As in a pass, a stage with a full output waits for the next one.
            if !table[index].output.pointee.isFull {
                nextDeadline = earliest(nextDeadline, table[index].deadline)
            }
        }
        return index != first
    }

    private func finish(_ index: Int, now: Instant) throws(Failure) -> Bool {
        steps[index].stage.setTime(to: now)
        do { return try steps[index].stage.finish(into: &table[index].output.pointee) } catch {
            throw Failure(index: index, error: error)
        }
    }

    /// Takes the error of the segment's own source for the end of its stream: what came before is good, and drains in its
    /// time. False when another stage has failed.
    private func endSource(by cause: Failure) -> Bool {
        guard hasOwnSource, (finishIndex ?? 0) == 0, cause.index == 0 else { return false }
        failure = steps[0].failure(cause.error)
        steps[0].stage.context.gaps?.hasSourceFailed = cause.error.kind == .failure
        finishIndex = 1
        return true
    }

    /// Ends the segment at the stage that failed; the downstream stages drain what they have, so that what was good is
    /// kept.
    private func fail(_ cause: Failure, now: Instant) {
        let broken = cause.index
        let error = steps[broken].failure(cause.error)
        // What fails after the source did may well do so because of it.
        failure = failure ?? error
        mustEndAll = !isBranch
        for index in steps.indices where index > broken {
            let output = steps[index].output
            steps[index].stage.setTime(to: now)
            _ = try? steps[index].stage.process(&steps[index - 1].output.pointee, into: &output.pointee)
            for _ in 0..<PipelineSegment.passLimit {
                let isDrained = (try? steps[index].stage.finish(into: &output.pointee)) ?? true
                if isDrained { break }
            }
        }
        for step in steps { step.output.pointee.removeAll() }
        if isBranch { steps[broken].stage.context.report(.notice("this branch has ended: \(error)")) }
        end()
    }
}

extension AnyStage {
    /// Sets the time for its next call. A deprecated wait may have taken the stage past `now`.
    @inline(__always)
    fileprivate func setTime(to now: Instant) {
        if context.now < now { context.now = now }
    }
}
