import CLinux
import FreshetCore
package import FreshetEngine
import FreshetGateway
import FreshetMedia
import FreshetNet
import Glibc
import Synchronization

/// `freshet serve`: the channels of a service file in one process, behind one HTTP server.
///
/// The calling thread starts and stops channels, logs and runs hooks. No packet passes through it.
package final class Service {
    private static let sampleInterval = Nanoseconds.seconds(1)
    /// How often hooks that run are looked after.
    private static let hookInterval = Nanoseconds.milliseconds(20)
    /// How long channels and hooks may take to end.
    private static let stopTimeout = Nanoseconds.seconds(20)
    /// A second signal so soon after the first is the same request: `timeout` signals the process and its group.
    private static let repeatInterval = Nanoseconds.milliseconds(500)
    private static let certificateInterval = Nanoseconds.seconds(86_400)

    private let path: String
    private let read: ServiceConfiguration.FileReader
    private let manager: ServiceManager
    private let signals: SignalSource
    private let resources: ChannelResources
    private let directory: ChannelDirectory
    private let channels: ChannelSet
    private var stopStart: Instant?
    private var certificateDeadline = Instant.zero
    private var serverWarnings = ServerWarnings()

    /// Runs the service file at `path`, which `read` reads, until SIGINT or SIGTERM. To be called before any thread is
    /// started.
    package static func run(path: String, read: @escaping ServiceConfiguration.FileReader)
        throws(PipelineError)
    {
        let manager = ServiceManager()
        do { try Service(path: path, read: read, manager: manager).run() } catch {
            let message = Sandbox.own?.explained(error.message) ?? error.message
            let explained = PipelineError(error.kind, message, at: error.location)
            manager.report("\(explained)")
            throw explained
        }
    }

    private init(path: String, read: @escaping ServiceConfiguration.FileReader, manager: ServiceManager)
        throws(PipelineError)
    {
        self.path = path
        self.manager = manager
        self.read = read
        // SIGHUP reloads also under nohup.
        signal(SIGHUP, SIG_DFL)
        signal(SIGPIPE, SIG_IGN)
        do { signals = try SignalSource() } catch { throw PipelineError(.failure, error.description) }
        clinux_prepare_service()
        ProcessUsage.raiseDescriptorLimit()
        let configuration = try ServiceConfiguration(path: path, read: read)
        resources = try ChannelResources(configuration)
        directory = ChannelDirectory(configuration, wakeup: resources.wakeup, files: resources.files)
        channels = ChannelSet(resources, directory)
    }

    private func run() throws(PipelineError) {
        let configuration = directory.configuration
        _ = apply(configuration, try channels.prepare(configuration))
        let ports = try ServicePorts(resources, directory)
        updateSTUN(of: ports)
        var requests: ReloadSocket?
        do { requests = try ReloadSocket(configuration) } catch {
            resources.log.write(.warning, "freshet reload cannot reach this service, so use SIGHUP: \(error)")
        }
        resources.log.write(.info, ports.summary)
        manager.reportReady(ports.summary)
        do { try turnUntilStopped(ports, requests) } catch {
            throw PipelineError(.failure, error.description)
        }
        ports.closeIngest()
        resources.publishing.writeLog()
        channels.finish()
        // The clients get the end of their streams.
        usleep(useconds_t(ServicePorts.writeInterval.count / 1000 * 3))
        withExtendedLifetime(ports) { resources.log.write(.info, "stopped") }
    }

    private func turnUntilStopped(_ ports: ServicePorts, _ requests: ReloadSocket?) throws(SystemCallError) {
        var poller = try Poller()
        try poller.add(signals.number, tag: 0)
        try poller.add(resources.wakeup.number, tag: 1, onEdge: true)
        if let requests { try poller.add(requests.number, tag: 2, onEdge: true) }
        let watchdog = Watchdog(manager)
        var sampleDeadline = MonotonicClock.now + Service.sampleInterval
        while true {
            watchdog?.service.answer()
            while let number = signals.nextNumber() {
                if number != SIGHUP { stop() } else if stopStart == nil { _ = reload(ports) }
            }
            requests?.serve {
                stopStart == nil ? reload(ports) : [.refused("not reloaded: the service is stopping")]
            }
            let now = MonotonicClock.now
            channels.serveRequests(at: now, isStopping: stopStart != nil)
            updateSTUN(of: ports)
            if now >= sampleDeadline {
                sampleDeadline = now + Service.sampleInterval
                channels.sample(at: now)
                while let text = serverWarnings.next(of: resources.server, at: now) {
                    resources.log.write(.warning, text)
                }
                if now >= certificateDeadline { checkCertificate(of: directory.configuration) }
                directory.contents.withLock { $0.lastTurn = stopStart == nil ? now : nil }
                // The SRT readers of silent channels are looked after too.
                resources.server.wakeOtherServer()
                watchdog?.watch(ports.probeLoops(at: now) + resources.probeLoops(at: now))
            }
            resources.publishing.writeLog()
            var deadline = earliest(sampleDeadline, channels.advance(to: now))
            resources.hooks.advance(to: now)
            if !resources.hooks.isIdle { deadline = earliest(deadline, now + Service.hookInterval) }
            if let stopStart {
                if channels.isEmpty, resources.hooks.isIdle { return }
                if now - stopStart > Service.stopTimeout { abandonStop() }
            }
            _ = try poller.wait(until: deadline)
        }
    }

    private func updateSTUN(of ports: ServicePorts) {
        ports.updateSTUN(isNeeded: channels.hasPeers && directory.sites.stun == nil)
    }

    private func apply(_ configuration: ServiceConfiguration, _ lineup: ChannelLineup) -> String {
        (resources.log.format, resources.log.level) = (configuration.logFormat, configuration.logLevel)
        resources.defaultHook = configuration.hook
        resources.clientLimit.limit = configuration.clientLimit
        resources.transcodes.limit = configuration.browserTranscodeLimit
        resources.files.apply(configuration.folders.limits)
        resources.hooks.timeout = configuration.hookTimeout
        for warning in configuration.serviceAccessWarnings + configuration.peerWarnings
            + ShowWarnings.of(lineup.channels, in: configuration)
        {
            resources.log.write(.warning, warning)
        }
        if let warning = configuration.statePath.flatMap({ resources.log.sandbox?.warning(aboutKeeping: $0) })
        {
            resources.log.write(.warning, warning)
        }
        checkCertificate(of: configuration)
        return channels.apply(configuration, lineup)
    }

    private func checkCertificate(of configuration: ServiceConfiguration) {
        certificateDeadline = MonotonicClock.now + Service.certificateInterval
        for warning in ShowWarnings.ofCertificate(of: configuration) {
            resources.log.write(.warning, warning)
        }
    }

    /// Returns what `freshet reload` is told.
    private func reload(_ ports: ServicePorts) -> [ReloadMessage] {
        let log = resources.log
        var outcome = Result<String, PipelineError>.success("")
        let problems = log.collectProblems {
            outcome = Result { () throws(PipelineError) in try applyFile(ports) }
            updateSTUN(of: ports)
        }
        let warnings = problems.map(ReloadMessage.warning)
        switch outcome {
        case .success(let changes):
            let text = "reloaded \(path): \(changes)"
            directory.isReloadRefused.store(false, ordering: .relaxed)
            manager.report(ports.summary)
            log.write(.info, text)
            return warnings + [.reloaded(SafeText.line(text))]
        case .failure(let error):
            directory.isReloadRefused.store(true, ordering: .relaxed)
            let text = log.collectProblems { log.write(.error, "not reloaded: \(error)") }.joined()
            manager.report("\(ports.summary); \(text)")
            return warnings + [.refused(text)]
        }
    }

    /// Reads the file again, and returns what has changed. All that can refuse it comes before the first change.
    private func applyFile(_ ports: ServicePorts) throws(PipelineError) -> String {
        let configuration = try ServiceConfiguration(path: path, read: read)
        try configuration.checkReload(of: directory.configuration)
        let move = try ports.prepare(configuration)
        let lineup = try channels.prepare(configuration)
        ports.close(for: move)
        let changes = apply(configuration, lineup)
        do { try ports.open(move) } catch { abandon("cannot go on after the reload: \(error)") }
        return changes
    }

    private func stop() {
        let now = MonotonicClock.now
        if let stopStart {
            if now - stopStart >= Service.repeatInterval { abandonStop() }
            return
        }
        stopStart = now
        manager.reportStopping()
        directory.contents.withLock { $0.lastTurn = nil }
        channels.removeAll()
    }

    private func abandonStop() -> Never {
        abandon("stopped without waiting for the \(channels.isEmpty ? "hooks" : "channels")")
    }

    /// Threads that are stuck cannot be joined, so the process ends here.
    private func abandon(_ reason: String) -> Never {
        resources.log.write(.error, reason)
        manager.report(reason)
        ProcessGroups.endAll()
        _exit(1)
    }
}
