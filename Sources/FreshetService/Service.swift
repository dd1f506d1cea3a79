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
    /// Clients are written to at this interval. A write costs about as much whatever its size.
    private static let writeInterval = Nanoseconds.milliseconds(40)
    private static let certificateInterval = Nanoseconds.seconds(86_400)

    private let path: String
    private let read: ServiceConfiguration.FileReader
    private let signals: SignalSource
    private let resources: ChannelResources
    private let directory: ChannelDirectory
    private let channels: ChannelSet
    private var stopStart: Instant?
    private var certificateDeadline = Instant.zero
    private var serverWarnings = ServerWarnings()
    /// `nil` while no page needs it.
    private var stun: Result<STUNResponder, StageError>?

    /// Reads the service file at `path` by `read`. To be called before any thread is started.
    package init(path: String, read: @escaping ServiceConfiguration.FileReader) throws(PipelineError) {
        self.path = path
        self.read = read
        // SIGHUP reloads also under nohup.
        signal(SIGHUP, SIG_DFL)
        signal(SIGPIPE, SIG_IGN)
        do { signals = try SignalSource() } catch { throw PipelineError(.failure, error.description) }
        clinux_prepare_service()
        ProcessUsage.raiseDescriptorLimit()
        let configuration = try ServiceConfiguration(path: path, read: read)
        resources = try ChannelResources(configuration)
        directory = ChannelDirectory(configuration, wakeup: resources.wakeup)
        channels = ChannelSet(resources, directory)
    }

    /// Runs until SIGINT or SIGTERM.
    package func run() throws(PipelineError) {
        let configuration = directory.configuration
        _ = try apply(configuration)
        let server: HTTPService
        do {
            server = try HTTPService(
                at: configuration.fixed.listen, policy: policy(of: configuration), handle: resources.server,
                loopCount: resources.threadLimit, writeInterval: Service.writeInterval,
                handler: Site(directory, publishing: resources.publishing.directory, server: resources.server)
            )
        } catch { throw PipelineError(error, at: nil) }
        try resources.publishing.start(
            configuration.fixed.publish, channels: directory, gateway: resources.server)
        updateSTUN(port: server.port)
        let announcement = RunningService.announce(configuration)
        resources.log.write(.info, "serving at \(configuration.fixed.listen.summary(port: server.port))")
        do { try turnUntilStopped(server) } catch { throw PipelineError(.failure, error.description) }
        resources.publishing.stop()
        channels.finish()
        // The clients get the end of their streams.
        usleep(useconds_t(Service.writeInterval.count / 1000 * 3))
        withExtendedLifetime((server, announcement)) { resources.log.write(.info, "stopped") }
    }

    private func policy(of configuration: ServiceConfiguration) -> HTTPServer.Policy {
        HTTPServer.Policy(
            connectionLimit: HTTPService.connectionLimit(forClients: configuration.clientLimit),
            identity: configuration.http.identity, proxies: configuration.http.proxies)
    }

    private func turnUntilStopped(_ server: HTTPService) throws(SystemCallError) {
        var poller = try Poller()
        try poller.add(signals.number, tag: 0)
        try poller.add(resources.wakeup.number, tag: 1, onEdge: true)
        var sampleDeadline = MonotonicClock.now + Service.sampleInterval
        while true {
            while let number = signals.nextNumber() {
                if number != SIGHUP { stop() } else if stopStart == nil { reload(server) }
            }
            let now = MonotonicClock.now
            channels.serveRequests(at: now, isStopping: stopStart != nil)
            updateSTUN(port: server.port)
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
            }
            resources.publishing.writeLog()
            var deadline = earliest(sampleDeadline, channels.advance(to: now))
            resources.hooks.advance(to: now)
            if !resources.hooks.isIdle { deadline = earliest(deadline, now + Service.hookInterval) }
            if let stopStart {
                if channels.isEmpty, resources.hooks.isIdle { return }
                if now - stopStart > Service.stopTimeout { abandon() }
            }
            _ = try poller.wait(until: deadline)
        }
    }

    /// A port that is taken is logged once, and tried again at the next reload.
    private func updateSTUN(port: Int) {
        guard channels.hasPeers, directory.sites.stun == nil else { return stun = nil }
        if stun != nil { return }
        do {
            stun = .success(try STUNResponder(beside: directory.configuration.fixed.listen, port: port))
        } catch {
            stun = .failure(error)
            resources.log.write(.warning, error.message)
        }
    }

    private func apply(_ configuration: ServiceConfiguration) throws(PipelineError) -> String {
        let lineup = try channels.prepare(configuration)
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
        checkCertificate(of: configuration)
        return channels.apply(configuration, lineup)
    }

    private func checkCertificate(of configuration: ServiceConfiguration) {
        certificateDeadline = MonotonicClock.now + Service.certificateInterval
        for warning in ShowWarnings.ofCertificate(of: configuration) {
            resources.log.write(.warning, warning)
        }
    }

    private func reload(_ server: HTTPService) {
        do {
            let configuration = try ServiceConfiguration(path: path, read: read)
            try configuration.checkReload(of: directory.configuration)
            let changes = try apply(configuration)
            if case .failure = stun { stun = nil }
            server.update(policy(of: configuration))
            directory.isReloadRefused.store(false, ordering: .relaxed)
            resources.log.write(.info, "reloaded \(path): \(changes)")
        } catch {
            directory.isReloadRefused.store(true, ordering: .relaxed)
            resources.log.write(.error, "not reloaded: \(error)")
        }
    }

    private func stop() {
        let now = MonotonicClock.now
        if let stopStart {
            if now - stopStart >= Service.repeatInterval { abandon() }
            return
        }
        stopStart = now
        directory.contents.withLock { $0.lastTurn = nil }
        channels.removeAll()
    }

    /// Threads that are stuck cannot be joined, so the process ends here.
    private func abandon() -> Never {
        resources.log.write(
            .error, "stopped without waiting for the \(channels.isEmpty ? "hooks" : "channels")")
        _exit(1)
    }
}
