import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetMedia
import FreshetNet

/// What all channels of a service share: threads, the client limit, the log and the hooks.
final class ChannelResources {
    /// How long a request waits for a channel's first packet.
    private static let startTimeout = Nanoseconds.seconds(10)
    /// A thread gets this many channels before another one is started.
    private static let channelsPerThread = 8

    let log = ServiceLog()
    let hooks: HookRunner
    let publishing: Publishing
    /// Wakes the service's thread.
    let wakeup: Wakeup
    let server: ServerHandle
    /// What the channels' file rules share.
    let files = FileRule.Shared()
    /// The hook of channels that have none of their own.
    var defaultHook: String?
    /// The channels of the service file and the API, at the last start or reload.
    var channelCount = 0
    let sites = CurrentSites()
    var rewindFolders: RewindFolders
    let admission = ChannelAdmission()
    let transcodes = TranscodeLimit(1)
    private static let historyByteCount = 16 << 20
    /// HTTP buffers grow into half of the memory that admission leaves free.
    private let buffers = BufferPolicy(
        history: ByteBudget(ChannelResources.historyByteCount),
        historyDemand: HistoryDemand(budget: ChannelResources.historyByteCount),
        growth: ByteBudget(ProcessUsage.current.memory.limit / 16))
    /// For the clients of all channels together.
    let clientLimit = ClientLimit(0)
    /// The most threads for channels, and the loops of the HTTP server.
    let threadLimit: Int
    private var loops: [SharedLoop] = []

    init(_ configuration: ServiceConfiguration) throws(PipelineError) {
        rewindFolders = RewindFolders(statePath: configuration.defaultStatePath)
        do { wakeup = try Wakeup() } catch { throw PipelineError(.failure, error.description) }
        hooks = HookRunner(log: log)
        publishing = Publishing(log: log, wakeup: wakeup)
        threadLimit = configuration.threadCount ?? HTTPService.defaultLoopCount
        server = ServerHandle(admission: admission)
    }

    deinit {
        for loop in loops { loop.stop() }
    }

    /// The thread for a channel that starts now.
    func loop() throws(PipelineError) -> SharedLoop {
        if let least = loops.min(by: { $0.loopCount < $1.loopCount }),
            least.loopCount < ChannelResources.channelsPerThread || loops.count == threadLimit
        {
            return least
        }
        let loop = try SharedLoop(name: "freshet-net-\(loops.count)")
        loops.append(loop)
        return loop
    }

    /// Asks each of those threads for a sign of life.
    func probeLoops(at now: Instant) -> [LivenessProbe] { loops.map { $0.probe(at: now) } }

    /// The routes for the clients of a channel that has a `limit` of its own.
    func routes(for definition: ChannelDefinition, limit: ClientLimit) -> StreamRoutes {
        StreamRoutes(
            StreamBoard(
                ringByteCount: definition.ringByteCount, policy: bufferPolicy(for: definition), server: server
            ),
            limits: [limit, clientLimit], startTimeout: ChannelResources.startTimeout, transcodes: transcodes)
    }

    func bufferPolicy(for definition: ChannelDefinition) -> BufferPolicy {
        definition.bufferPolicy(among: channelCount, shared: buffers)
    }

    /// Queues the channel's hook, if it has one.
    func runHook(of definition: ChannelDefinition, event: String, _ values: [String: String] = [:]) {
        // A client that asks for a group must not start programs.
        guard let command = definition.hook ?? defaultHook, definition.origin != .udpxy else { return }
        var shown = values
        shown["ERROR"] = values["ERROR"].map(definition.shown)
        hooks.add(command, channel: definition.name, event: event, shown)
    }
}
