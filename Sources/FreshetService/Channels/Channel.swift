import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet
import Synchronization

/// Keeps one channel running as its definition says: starts it, restarts it with back-off, and stops it.
final class Channel {
    /// A run that lasted so long resets the back-off.
    private static let stableInterval = Nanoseconds.seconds(30)
    /// Without packets for so long, it is waiting.
    private static let silenceInterval = Nanoseconds.seconds(3)

    /// One run, and what has been seen of it.
    private struct Run {
        let hosted: HostedRun
        let claim: ChannelAdmission.Claim
        let start: Instant
        /// The service has asked it to end.
        var isStopping = false
        /// The channel has other stages now.
        var isOutdated = false
        var lastProgress: Instant?
        var keys: KeyFileWatch
    }

    let handle: ChannelHandle
    /// It is to end for good.
    var isRemoved = false
    private let resources: ChannelResources
    private var status: ChannelStatus
    private var run: Run?
    /// When it may start next; `nil` when it has ended and stays so.
    private var startDeadline: Instant? = .zero
    private var isRestart = false
    private var hasRun = false
    /// The last failure in the log, until a run is stable.
    private var loggedFailure: String?
    private var backOff = BackOff(base: .seconds(1))
    private var random = PRNG(seed: SystemRandom.next())
    private var earlierTotals = RunTotals([])
    private let created = MonotonicClock.now
    private var outputs: ChannelOutputs
    private var losses = LossLog()
    private var recentErrors = RecentErrors()
    /// Whether packets come; `nil` until the first.
    private var hasSource: Bool?
    /// Whether its viewers need a token; `nil` until the service has said.
    private var isClosed: Bool?
    /// The outputs that its tokens do not guard are in the log.
    private var hasCheckedOutputs = false
    private var lastSample: (time: Instant, byteCount: Int)

    init(_ definition: ChannelDefinition, _ resources: ChannelResources) {
        self.resources = resources
        status = ChannelStatus(definition: definition, routes: resources.routes(for: definition))
        outputs = ChannelOutputs(definition.plan)
        status.outputs = outputs.reports
        handle = ChannelHandle(status)
        lastSample = (created, 0)
    }

    var definition: ChannelDefinition { status.definition }

    /// True when it is removed and its last run has ended.
    var isGone: Bool { isRemoved && run == nil }

    /// True when it runs on demand and nobody wants it.
    func isUnwanted(at now: Instant) -> Bool { definition.linger != nil && !handle.isDemanded(at: now) }

    private func log(_ level: ServiceLog.Level, _ message: String) {
        resources.log.write(level, definition.shown(message), channel: definition.name)
    }

    /// Takes a new definition. It restarts only if its stages change; returns whether they do.
    @discardableResult
    func replace(by next: ChannelDefinition) -> Bool {
        let isChanged = !next.runsLike(definition)
        if !next.servesLike(definition) {
            let earlier = status.routes
            status.routes = resources.routes(for: next, after: earlier)
            earlier.board.endStream()
        }
        status.definition = next
        isRemoved = false
        if isChanged {
            (loggedFailure, hasCheckedOutputs, status.error) = (nil, false, "")
            stop()
            if run == nil { resetOutputs() } else { run?.isOutdated = true }
        }
        // A channel that has ended stays so, unless something new is asked of it.
        if isChanged || run == nil && status.state == .failed {
            (startDeadline, isRestart) = (.zero, false)
            backOff.reset()
        }
        handle.status = status
        return isChanged
    }

    /// Starts it again now, also if it has ended or waits after a failure. One that nobody wants stays idle.
    func restart() {
        (startDeadline, isRestart, loggedFailure) = (.zero, false, nil)
        backOff.reset()
        if run != nil { stop() } else if status.state != .idle { set(.starting) }
    }

    /// Says whether its viewers need a token. A change restarts it if it has a tree, whose members then join again.
    func setClosed(_ next: Bool) {
        if let isClosed, isClosed != next {
            log(next ? .info : .warning, next ? "viewers need a token now" : "viewers need no token now")
            if definition.plan.hostsTree { stop() }
            hasCheckedOutputs = false
        }
        isClosed = next
        guard next, !hasCheckedOutputs else { return }
        hasCheckedOutputs = true
        for warning in UnguardedOutputs.warnings(of: definition.plan) { log(.warning, warning) }
    }

    /// Restarts it if a key or token file has changed and all can be used; returns whether it does.
    func reloadKeys() -> Bool {
        guard let path = run?.keys.changedPath, run?.isStopping == false else { return false }
        if let problem = definition.plan.allStages.flatMap(KeyFiles.problems).first {
            log(.error, "its keys are not reloaded: \(problem)")
            return false
        }
        log(.info, "\(path) has changed; restarting")
        stop()
        return true
    }

    private func resetOutputs() {
        outputs = ChannelOutputs(definition.plan)
        updateOutputs([])
    }

    /// Does what is due; returns when to call again if nothing happens.
    func advance(to now: Instant) -> Instant? {
        let isWanted = !isRemoved && !isUnwanted(at: now)
        // A channel that was removed and added again in one turn has a new publish point.
        if !isWanted || status.publishPoint !== resources.publishing.directory.point(of: definition.name) {
            stop()
        }
        let isFinished = run?.hosted.poll() ?? false
        if run?.hosted.hasStarted == true { run?.claim.noteStarted() }
        report()
        if isFinished { end(at: now) }
        guard run == nil else { return nil }
        guard isWanted else {
            if status.state != .idle { rest() }
            return nil
        }
        if let startDeadline, startDeadline <= now { start(at: now) }
        return run == nil ? startDeadline : nil
    }

    private func set(_ state: ChannelStatus.State) {
        (status.state, status.hasLostSource) = (state, hasSource == false)
        status.routes.board.setOpen(startDeadline != nil)
        handle.status = status
    }

    private func start(at now: Instant) {
        let byteCount = definition.plan.servesHTTP ? definition.ringByteCount : 0
        switch resources.admission.decide(bufferByteCount: byteCount, hasRun: hasRun, at: now)
        {
        case .admitted(let claim): start(with: claim, at: now)
        case .postponed(let time): startDeadline = time
        case .refused(let reason): planRestart(after: PipelineError(.failure, reason), at: now)
        }
    }

    private func start(with claim: ChannelAdmission.Claim, at now: Instant) {
        hasRun = true
        if isRestart { status.restartCount += 1 }
        status.publishPoint = resources.publishing.directory.point(of: definition.name)
        status.routes.board.keep(definition.plan.renditions)
        let host = RunHost(
            board: status.routes.board, fileRule: definition.fileRule(of: resources.files),
            publishPoint: status.publishPoint, closedChannel: isClosed == false ? nil : definition.name,
            sites: resources.sites)
        do {
            let keys = KeyFileWatch(definition.plan)
            let hosted = try HostedRun(
                definition.plan.pipeline, host: host, slack: definition.plan.slack, wakeup: resources.wakeup,
                sharedLoop: resources.loop)
            run = Run(hosted: hosted, claim: claim, start: now, keys: keys)
        } catch { return planRestart(after: error, at: now) }
        status.host = host
        log(loggedFailure == nil ? .info : .debug, "started")
        resources.runHook(of: definition, event: "start")
        set(.starting)
    }

    private func stop() {
        guard run?.isStopping == false else { return }
        run?.isStopping = true
        run?.hosted.stop()
        set(.stopping)
    }

    /// Nobody wants it: its clients are let go, and the next one starts it at once.
    private func rest() {
        status.routes.board.endStream()
        (startDeadline, isRestart, hasSource) = (.zero, false, nil)
        set(.idle)
    }

    /// Logs the run's events, and runs the hook for its files.
    private func report() {
        guard let hosted = run?.hosted else { return }
        for report in hosted.takeEvents() {
            let level: ServiceLog.Level =
                switch report.event {
                case .silent, .secondSource: .warning
                case .notice(let text) where text.hasPrefix("cannot "): .warning
                default: .info
                }
            log(level, "\(report.stage): \(EventText.text(report.event))")
        }
        for file in hosted.host.takeFiles() {
            log(.debug, "completed \(file.path)")
            let milliseconds = file.duration.count / 1_000_000
            let duration = "\(milliseconds / 1000).\(String(1000 + milliseconds % 1000).dropFirst())"
            resources.runHook(
                of: definition, event: "segment",
                ["FILE": file.path, "BYTES": "\(file.byteCount)", "DURATION": duration])
        }
        while let notice = status.routes.board.takeNotice() { log(.warning, notice) }
    }

    private func end(at now: Instant) {
        guard let ended = run.take() else { return }
        let totals = RunTotals(ended.hosted.counters())
        earlierTotals = totals.adding(earlierTotals)
        (status.totals, status.host) = (earlierTotals, nil)
        // A recorder that gets no packet says so, which is no failure here.
        updateOutputs(
            ended.hosted.outputs.map { output in
                var output = output
                if output.error.hasPrefix("nothing came") { (output.state, output.error) = (.stopped, "") }
                return output
            })
        // One output that has failed does not make a finished file play again.
        let failure = ended.hosted.failure ?? outputs.totalFailure.map { PipelineError(.failure, $0) }
        let reason = SafeText.line(failure?.message ?? outputs.failure ?? "")
        outputs.endRun()
        status.outputs = outputs.reports
        if ended.isOutdated { resetOutputs() }
        if !ended.isStopping, failure != nil || definition.restart == .always, !definition.plan.readsFiles {
            noteSource(isPresent: false, ["ERROR": SafeText.line(failure?.message ?? "")])
        }
        resources.runHook(of: definition, event: "stop", ["ERROR": reason])
        if now - ended.start >= Channel.stableInterval {
            backOff.reset()
            loggedFailure = nil
        }
        guard ended.isStopping else {
            let isImmediate = ListenerRetry.isImmediate(
                definition.plan.inputs?.first ?? "", hadPublisher: totals.inputByteCount > 0,
                duration: now - ended.start)
            return planRestart(after: failure, at: now, isImmediate: isImmediate)
        }
        log(
            ended.hosted.failure == nil ? .info : .warning,
            "stopped" + (ended.hosted.failure.map { ": \($0.message)" } ?? ""))
        (startDeadline, isRestart) = (.zero, false)
    }

    private func updateOutputs(_ reports: [OutputReport]) {
        let board = status.routes.board
        for line in outputs.update(reports, httpByteCount: board.counts.sentBytes) {
            log(line.level, line.text)
        }
        status.outputs = outputs.reports
        board.refusal.withLock { $0 = outputs.httpRefusal }
    }

    /// Runs the hook when the source goes, and when it returns.
    private func noteSource(isPresent: Bool, _ values: [String: String] = [:]) {
        if hasSource == !isPresent {
            resources.runHook(of: definition, event: isPresent ? "source-returned" : "source-lost", values)
        }
        if isPresent || hasSource != nil { hasSource = isPresent }
    }

    private func planRestart(after failure: PipelineError?, at now: Instant, isImmediate: Bool = false) {
        let restarts = definition.restart == .always || definition.restart == .onFailure && failure != nil
        if isImmediate { backOff.reset() }
        startDeadline = restarts ? now + (isImmediate ? .zero : backOff.next(&random)) : nil
        isRestart = true
        if !restarts { status.routes.board.endStream() }
        let message = SafeText.line(failure?.message ?? "")
        // A failure that repeats every few seconds is logged once.
        let level: ServiceLog.Level =
            failure == nil
            ? .info : message == loggedFailure || outputs.failure == failure?.message ? .debug : .error
        log(level, (failure == nil ? "ended" : message) + (restarts ? "; restarting" : ""))
        loggedFailure = failure == nil ? nil : message
        status.error = failure == nil ? SafeText.line(outputs.failure ?? "") : message
        set(failure != nil ? .failed : restarts ? .waiting : .ended)
    }

    /// Publishes the counters; called once a second.
    func sample(at now: Instant) {
        status.routes.releaseIdle()
        if let linger = definition.linger, status.routes.board.counts.clients > 0 {
            handle.demand(until: now + linger + .seconds(1))
        }
        let inputByteCount = status.totals.inputByteCount
        if let run { status.totals = RunTotals(run.hosted.counters()).adding(earlierTotals) }
        let byteCount = status.totals.byteCount - lastSample.byteCount
        status.bitRate = Int(
            Int128(byteCount) * 8_000_000_000 / Int128(max(1, (now - lastSample.time).count)))
        status.elapsed = now - created
        status.recent = recentErrors.update(RecentErrors.Counts(of: status), at: now)
        lastSample = (now, status.totals.byteCount)
        guard var current = run, !current.isStopping else { return set(status.state) }
        if status.totals.byteCount > earlierTotals.byteCount, byteCount > 0 { current.lastProgress = now }
        // The totals of a channel that sends stand still while a stage in front of its senders fails.
        if status.totals.inputByteCount > inputByteCount, outputs.failure != nil {
            current.lastProgress = now
        }
        current.keys.noteNewFiles()
        run = current
        updateOutputs(current.hosted.outputs)
        if let line = losses.line(status.totals.counters, now: now) { log(.warning, line) }
        if now - (current.lastProgress ?? current.start) >= Channel.silenceInterval {
            if let failure = outputs.failure { status.error = SafeText.line(failure) }
            noteSource(isPresent: false)
            set(.waiting)
        } else if current.lastProgress != nil {
            let isOnBackup = status.totals.counters[.onBackup] != 0
            status.error = SafeText.line(
                outputs.failure ?? (isOnBackup ? "the source is away; the backup plays" : ""))
            noteSource(isPresent: !isOnBackup)
            set(outputs.failure == nil && !isOnBackup ? .running : .degraded)
        } else {
            set(.starting)
        }
    }
}
