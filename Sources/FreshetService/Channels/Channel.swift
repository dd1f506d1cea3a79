import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetMedia
import FreshetNet
import Synchronization

/// Keeps one channel running as its definition says: starts it, changes its parts, restarts it, and stops it.
final class Channel {
    /// One run, and what has been seen of it.
    private struct Run {
        let hosted: HostedRun
        let claim: ChannelAdmission.Claim
        var source: SourceMonitor
        var keys: KeyFileWatch
        /// The service has asked it to end.
        var isStopping = false
        /// Its outputs are not those of the channel's definition.
        var isOutdated = false
    }

    let handle: ChannelHandle
    /// It is to end for good.
    var isRemoved = false
    private let resources: ChannelResources
    private var status: ChannelStatus
    private var run: Run?
    private var hasRun = false
    private var schedule = RestartSchedule()
    private var policy: ChannelPolicy
    private var outputs: ChannelOutputs
    /// Outputs that were still at work when they ended.
    private var unfinished: [OutputThread] = []
    private var statistics = ChannelStatistics(at: MonotonicClock.now)
    private var reporter: ChannelReporter
    /// Set while it neither runs nor is about to.
    private var idleRecordings: IdleRecordings?

    init(_ definition: ChannelDefinition, _ resources: ChannelResources) {
        self.resources = resources
        policy = ChannelPolicy(definition, resources)
        status = ChannelStatus(
            definition: definition, routes: policy.routes, rewindIndex: policy.rewind.index)
        outputs = ChannelOutputs(definition.plan)
        status.outputs = outputs.reports
        reporter = ChannelReporter(definition: definition, resources: resources)
        handle = ChannelHandle(status)
    }

    var definition: ChannelDefinition { status.definition }
    /// True when it is removed, and its last run and its outputs have ended.
    var isGone: Bool { isRemoved && run == nil && unfinished.isEmpty }
    /// True when it is removed, and its run may still have ports open.
    var isLeaving: Bool { isRemoved && run != nil }
    /// That of its run, unless that is ending.
    var activeHost: RunHost? { run?.isStopping == false ? run?.hosted.host : nil }
    /// Those of its own recording; `nil` without `rewind`.
    var rewindLimits: RetentionLimits? { policy.rewind.limits }
    private var board: StreamBoard { policy.routes.board }

    /// True when it runs on demand and nobody wants it.
    func isUnwanted(at now: Instant) -> Bool { definition.linger != nil && !handle.isDemanded(at: now) }

    /// Takes a new definition, and restarts the parts whose stages change. Returns whether there are any.
    @discardableResult
    func replace(by next: ChannelDefinition) -> Bool {
        let former = exchange(&status.definition, with: next)
        let isChanged = !next.runsLike(former)
        reporter.definition = next
        idleRecordings = nil
        isRemoved = false
        policy.change(from: former, to: next, resources)
        if next.rewindStart != former.rewindStart {
            let hidden = next.rewindStart.map { "what was recorded before \($0.text)" }
            reporter.log(.info, "rewind-from hides \(hidden ?? "nothing") now")
        }
        noteClients(at: MonotonicClock.now)
        outputs.requiresHTTP = next.plan.requiresHTTP
        run?.claim.setBuffer(byteCount: next.plan.servesHTTP ? next.ringByteCount : 0)
        run?.hosted.host.fileRule = next.fileRule(of: resources.files)
        if isChanged {
            schedule.loggedFailure = nil
            status.error = ""
            let canContinue = next.plan.canContinue(former.plan)
            if !canContinue, ChannelPart.needsRestart(from: former.value, to: next.value) {
                stop(isRestarting: true)
            }
            if former.plan.treeTokens != next.plan.treeTokens,
                former.plan.treeTokens.contains(where: { !$0.isEmpty })
            {
                run?.hosted.host.treeCutoff = MonotonicClock.now + next.plan.inputDelay
            }
            if !canContinue || next.plan.isComposed
                || run?.hosted.changeParameters(to: next.plan.pipeline) != true
            {
                // The stream of a hidden HTTP output has been ended.
                changeRun { former.plan.hidesHTTP && $0.has(.servesChannel) }
            }
            run?.keys.follow(next.plan)
            if run == nil { resetOutputs() } else if run?.isStopping == true { run?.isOutdated = true }
        }
        // A channel that has ended stays so, unless something new is asked of it.
        let restartsNow = status.state == .failed || former.restart != .always && next.restart == .always
        if isChanged || run == nil && restartsNow { schedule.reset() }
        handle.status = status
        return isChanged
    }

    /// Why a key or token file that is new in `next` cannot be used. The change would end outputs that work.
    func keyProblem(of next: ChannelDefinition) -> String? {
        guard run != nil, !Set(next.plan.keyFiles).isSubset(of: definition.plan.keyFiles) else { return nil }
        let known = definition.plan.allStages.flatMap(KeyFiles.problems)
        return next.plan.allStages.flatMap(KeyFiles.problems).first { !known.contains($0) }
    }

    /// Why a key or token file of `next` cannot be used, whose content has changed since the run has read it.
    func changedKeyProblem(of next: ChannelDefinition) -> String? {
        guard let changed = run?.keys.changedPaths, !changed.isEmpty else { return nil }
        return next.plan.allStages.filter { KeyFileWatch.paths(of: $0).contains(where: changed.contains) }
            .flatMap(KeyFiles.problems).first
    }

    /// Gives the run the stages of the definition, and replaces those that are outdated.
    private func changeRun(isOutdated: (PlannedStage) -> Bool = { _ in false }) {
        guard let run, !run.isStopping else { return }
        if definition.plan.isComposed {
            run.hosted.change(
                to: definition.plan.pipeline, slack: definition.plan.slack, isOutdated: isOutdated)
        }
        guard definition.plan.isComposed, !run.hosted.isRestarting else { return stop(isRestarting: true) }
        board.keep(definition.plan.renditions)
        updateOutputs(run.hosted.outputs)
    }

    /// Starts it again now, also if it has ended or waits after a failure. One that nobody wants stays idle.
    func restart() {
        schedule.reset()
        schedule.loggedFailure = nil
        if run != nil { stop(isRestarting: true) } else if status.state != .idle { set(.starting) }
    }

    /// Says whether its viewers need a token, and withholds earlier media from those whom new terms admit.
    ///
    /// A change of `isClosed` restarts its tree, whose members then join again, and its cache.
    func protect(isClosed: Bool, servicePassphrase: String?) {
        let terms = ViewerTerms(definition, isClosed: isClosed, servicePassphrase: servicePassphrase)
        let former = policy.terms
        reporter.log(policy.adopt(terms, plan: definition.plan))
        guard let former else { return policy.protectRecording(openingAt: .zero) }
        guard former != terms else { return }
        let isOpened = former.isClosed && !isClosed
        // A transcoder holds frames until later ones come, and so does the muxer of a source that has stopped.
        if isOpened, isSilent || definition.plan.holdsMedia { stop(isRestarting: true) }
        // What has arrived until now may be in the source's buffers for so long.
        let cutoff = MonotonicClock.now + definition.plan.inputDelay
        run?.hosted.host.closedChannel = isClosed ? definition.name : nil
        if isOpened { run?.hosted.host.treeCutoff = cutoff }
        // A scaler holds frames until the next ones come.
        let outdated = { (stage: PlannedStage) in
            stage.hostsTree || stage.has(.storesPackets) || isOpened && stage.has(.scales)
        }
        if former.isClosed != isClosed, definition.plan.allStages.contains(where: outdated) {
            changeRun(isOutdated: outdated)
        }
        // A run that is ending may still have packets of its former source.
        policy.withholdMedia(since: former, before: run?.isStopping == true ? nil : cutoff)
        policy.protectRecording(openingAt: run?.isStopping == true ? nil : cutoff)
    }

    /// True when neither its source nor its backup sends.
    private var isSilent: Bool {
        let lacksPublisher = status.publishPoint.map { $0.status.publisher == nil } ?? false
        return status.state == .waiting || lacksPublisher && !definition.plan.has(.playsBackup)
    }

    /// Restarts the stages whose key or token files have changed; returns whether it does.
    func reloadKeys() -> Bool {
        guard let paths = run?.keys.changedPaths, !paths.isEmpty, run?.isStopping == false else {
            return false
        }
        for path in paths { reporter.log(.info, "\(path) has changed; restarting what uses it") }
        run?.keys = KeyFileWatch(definition.plan)
        changeRun { KeyFileWatch.paths(of: $0).contains(where: paths.contains) }
        return true
    }

    private func resetOutputs() {
        outputs = ChannelOutputs(definition.plan)
        updateOutputs(outputs.reports)
    }

    /// Does what is due, but starts no run before `earliestStart`. Returns when to call again if nothing happens.
    func advance(to now: Instant, earliestStart: Instant) -> Instant? {
        let isWanted = !isRemoved && !isUnwanted(at: now)
        // A channel that was removed and added again in one turn has a new publish point.
        if !isWanted || status.publishPoint !== resources.publishing.directory.point(of: definition.name) {
            stop(isRestarting: isWanted)
        }
        let isFinished = run?.hosted.poll() ?? false
        if run?.hosted.hasStarted == true { run?.claim.noteStarted() }
        if run?.hosted.isRestarting == true { stop(isRestarting: true) }
        report()
        if isFinished { end(at: now) }
        guard run == nil else { return nil }
        guard isWanted else {
            if status.state != .idle { rest() }
            return nil
        }
        if now < earliestStart { return earliestStart }
        if let deadline = schedule.deadline, deadline <= now { start(at: now) }
        return run == nil ? schedule.deadline : nil
    }

    private func set(_ state: ChannelStatus.State) {
        status.state = state
        status.hasLostSource = reporter.hasSource == false
        board.setOpen(schedule.deadline != nil)
        handle.status = status
    }

    private func start(at now: Instant) {
        if let refusal = definition.plan.unclearLimit { return planRestart(after: refusal, at: now) }
        let byteCount = definition.plan.servesHTTP ? definition.ringByteCount : 0
        switch resources.admission.decide(bufferByteCount: byteCount, hasRun: hasRun, at: now) {
        case .admitted(let claim): start(with: claim, at: now)
        case .postponed(let time): schedule.deadline = time
        case .refused(let reason): planRestart(after: PipelineError(.failure, reason), at: now)
        }
    }

    private func start(with claim: ChannelAdmission.Claim, at now: Instant) {
        hasRun = true
        idleRecordings = nil
        if schedule.isRestart { status.restartCount += 1 }
        status.publishPoint = resources.publishing.directory.point(of: definition.name)
        board.keep(definition.plan.renditions)
        let host = RunHost(
            board: board, fileRule: definition.fileRule(of: resources.files),
            publishPoint: status.publishPoint,
            closedChannel: policy.terms?.isClosed == false ? nil : definition.name,
            sites: resources.sites, rewindIndex: status.rewindIndex, gapHistory: status.gapHistory)
        do {
            let keys = KeyFileWatch(definition.plan)
            let hosted = try HostedRun(
                definition.plan.pipeline, host: host, slack: definition.plan.slack, wakeup: resources.wakeup,
                sharedLoop: resources.loop)
            run = Run(hosted: hosted, claim: claim, source: SourceMonitor(at: now), keys: keys)
        } catch { return planRestart(after: error, at: now) }
        status.host = host
        reporter.log(schedule.loggedFailure == nil ? .info : .debug, "started")
        resources.runHook(of: definition, event: "start")
        set(.starting)
    }

    private func stop(isRestarting: Bool) {
        guard run?.isStopping == false else { return }
        run?.isStopping = true
        run?.hosted.stop(isRestarting: isRestarting)
        set(.stopping)
    }

    /// Nobody wants it: its clients are let go, and the next one starts it at once.
    private func rest() {
        board.endStream()
        schedule.startNow()
        reporter.hasSource = nil
        set(.idle)
    }

    /// Logs the run's events, and runs the hook for its files.
    private func report() {
        for output in unfinished where output.isFinished {
            for file in output.takeFiles() { reporter.noteComplete(file) }
            unfinished.removeAll { $0 === output }
        }
        // HTTP outputs go on to the stream's end after the run has ended.
        while let notice = board.takeNotice() { reporter.log(.warning, notice) }
        guard let hosted = run?.hosted else { return }
        for output in hosted.takeAbandonedOutputs() {
            reporter.log(.warning, "\(output.name) is still being written; the channel does not wait for it")
            unfinished.append(output)
        }
        for report in hosted.takeEvents() { reporter.log(report) }
        for file in hosted.host.takeFiles() { reporter.noteComplete(file) }
    }

    private func end(at now: Instant) {
        guard let ended = run.take() else { return }
        policy.noteEndOfRun(at: now)
        let totals = ended.hosted.sample().totals
        status.totals = statistics.endRun(totals)
        status.host = nil
        status.sourceError = nil
        status.backupError = nil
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
            reporter.noteSource(isPresent: false, ["ERROR": SafeText.line(failure?.message ?? "")])
        }
        resources.runHook(of: definition, event: "stop", ["ERROR": reason])
        let duration = now - ended.source.start
        schedule.noteRun(lasting: duration)
        guard ended.isStopping else {
            let isImmediate = ListenerRetry.isImmediate(
                definition.plan.inputs?.first ?? "", hadPublisher: totals.inputByteCount > 0,
                duration: duration)
            return planRestart(after: failure, at: now, isImmediate: isImmediate)
        }
        reporter.log(
            ended.hosted.failure == nil ? .info : .warning,
            "stopped" + (ended.hosted.failure.map { ": \($0.message)" } ?? ""))
        schedule.startNow()
    }

    private func updateOutputs(_ reports: [OutputReport]) {
        reporter.log(outputs.update(reports, httpByteCount: board.counts.sentBytes))
        status.outputs = outputs.reports
        board.refusal.withLock { $0 = outputs.httpRefusal }
    }

    private func planRestart(after failure: PipelineError?, at now: Instant, isImmediate: Bool = false) {
        let restarts = definition.restart == .always || definition.restart == .onFailure && failure != nil
        if restarts {
            schedule.planRestart(isImmediate: isImmediate, at: now)
        } else {
            schedule.deadline = nil
            board.endStream()
        }
        let message = SafeText.line(failure?.message ?? "")
        // A failure that repeats every few seconds is logged once.
        let isKnown = message == schedule.loggedFailure || outputs.failure == failure?.message
        reporter.log(
            failure == nil ? .info : isKnown ? .debug : .error,
            (failure == nil ? "ended" : message) + (restarts ? "; restarting" : ""))
        schedule.loggedFailure = failure == nil ? nil : message
        status.error = failure == nil ? SafeText.line(outputs.failure ?? "") : message
        set(failure != nil ? .failed : restarts ? .waiting : .ended)
    }

    /// Keeps a channel on demand running for its clients.
    private func noteClients(at now: Instant) {
        guard let linger = definition.linger, board.counts.clients > 0 else { return }
        handle.demand(until: now + linger + .seconds(1))
    }

    private func expireIdleRecordings(at now: Instant) {
        guard run == nil, !isRemoved, status.state == .idle || schedule.deadline == nil,
            definition.refusal == nil
        else { return }
        if idleRecordings == nil { idleRecordings = IdleRecordings(definition, files: resources.files) }
        for warning in idleRecordings?.advance(to: now) ?? [] { reporter.log(.warning, warning) }
    }

    /// Publishes the counters; called once a second.
    func sample(at now: Instant) {
        policy.routes.releaseIdle()
        expireIdleRecordings(at: now)
        policy.rewind.advance(to: now)
        noteClients(at: now)
        let sample = run?.hosted.sample()
        for line in statistics.sample(sample?.totals, into: &status, at: now) {
            reporter.log(.warning, line)
        }
        guard let sample, let hosted = run?.hosted, run?.isStopping == false else { return set(status.state) }
        run?.keys.noteNewFiles()
        if let url = hosted.host.takeNewJoinURL() { reporter.log(.info, "join with \(url)") }
        updateOutputs(hosted.outputs)
        status.sourceError = sample.sourceProblem
        status.backupError = sample.backupProblem
        if definition.plan.hasPeers, let warning = policy.gopWarning() { reporter.log(.warning, warning) }
        let failure = outputs.failure
        if let isOrderly = status.publishPoint?.status.hasEndedInOrder { status.hasPublisherLeft = isOrderly }
        switch run?.source.update(
            sample.totals, hasProblem: sample.sourceProblem != nil, hasFailedOutput: failure != nil, at: now)
        {
        case .source:
            if status.publishPoint?.status.publisher != nil { status.hasPublisherLeft = false }
            status.error = SafeText.line(failure ?? "")
            reporter.noteSource(isPresent: true)
            set(failure == nil ? .running : .degraded)
        case .backup:
            let absence = "\(sample.sourceProblem ?? "the source is away"); the backup plays"
            status.error = SafeText.line(failure ?? (status.hasPublisherLeft ? "" : absence))
            reporter.noteSource(isPresent: false)
            set(.degraded)
        case .silence:
            if let error = sample.sourceProblem ?? failure { status.error = SafeText.line(error) }
            reporter.noteSource(isPresent: false)
            set(.waiting)
        case .starting, nil: set(.starting)
        }
    }
}
