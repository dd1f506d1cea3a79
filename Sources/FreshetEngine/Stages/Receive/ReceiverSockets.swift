internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// Opens the sockets, connections and cache of a ``Receiver``.
///
/// A loop registers a stage's descriptors once. The first node's media descriptor is given as it is; all others are watched
/// by one poller. Threads are kept until the stage goes, so the loop never waits for one to end.
final class ReceiverSockets: ReceiverHost {
    private let sources: [ReceiveSource]
    private let cacheOptions: CacheOptions?
    private let host: RunHost?
    /// `nil` for one direct source, whose node is never replaced.
    private var poller: Poller?
    /// The driver of the moment.
    @exclusivity(unchecked) private(set) var driver: NodeDriver?
    /// The driver is not the first, so its media wakes the loop by the poller too.
    @exclusivity(unchecked) private(set) var isReplaced = false
    /// The index of the driver's stream.
    private var stream = 0
    /// Where the coordinator of each stream was last found.
    private var endpoints: [Int: (url: ControlURL, address: SocketAddress)] = [:]
    private var lookup: BackgroundJob<SocketAddress?>?
    private var thread: ControlThread?
    private var feedLink: FeedConnection?
    private var cache: PacketCache?

    /// The host of a receiver of `sources`, which stores as `cacheOptions` say. A channel has a `host`.
    init(_ sources: [ReceiveSource], cacheOptions: CacheOptions?, host: RunHost?) throws(StageError) {
        let isDirect = if case .direct = sources[0] { true } else { false }
        if sources.count > 1 || !isDirect {
            do { poller = try Poller() } catch { throw .failure(error.message) }
        }
        self.sources = sources
        self.host = host
        self.cacheOptions = cacheOptions
    }

    deinit {
        // A later stage has failed, so the receiver was not finished. Its slot is free all the same.
        if driver?.node.tree?.isLeaving == false { driver?.sockets.sendControl(.leave(LeaveMessage())) }
    }

    /// Becomes readable with everything but the first node's media.
    var controlDescriptor: Int32 { poller.peek { $0.number } ?? driver?.controlDescriptor ?? -1 }

    func openNode(_ request: NodeRequest, context: inout StageContext) throws(StageError) -> (any NodeRunner)?
    {
        if let channel = driver?.sockets.channel as? CoordinatorChannel, let address = channel.address {
            endpoints[stream] = (channel.currentURL, address)
        }
        // The former node's ports may be the next one's.
        (driver, isReplaced, stream) = (
            nil, isReplaced || driver != nil || request.stream > 0, request.stream
        )
        var plan: NodeDriver.Plan
        switch sources[stream] {
        case .direct(let options):
            plan = NodeDriver.Plan(
                direct: options, stays: options.stays, congestion: options.congestion, batch: options.batch)
        case .tree(let url, let arguments):
            if endpoints[stream] == nil, let address = try resolve(url) { endpoints[stream] = (url, address) }
            guard let endpoint = endpoints[stream] else { return nil }
            if !isReplaced {
                context.reportStatus(["waiting for the stream \(url.name) of \(endpoint.address)"])
            }
            plan = try treePlan(endpoint.url, arguments, coordinator: endpoint.address, context: &context)
        }
        plan.request = request
        plan.host = host
        let driver = try NodeDriver(plan, context: &context)
        do throws(SystemCallError) {
            try poller?.add(driver.controlDescriptor, tag: 0)
            if isReplaced, driver.pollDescriptor >= 0 { try poller?.add(driver.pollDescriptor, tag: 0) }
        } catch { throw .failure(error.message) }
        self.driver = driver
        (context.isReadable, context.isControlReadable) = (true, true)
        return driver
    }

    /// The coordinator's address. The first is looked up before the loop runs, and a fallback's beside the loop.
    private func resolve(_ url: ControlURL) throws(StageError) -> SocketAddress? {
        if isReplaced {
            lookup = lookup ?? BackgroundJob(name: "freshet-lookup") { url.resolve() }
            guard lookup?.isDone == true else { return nil }
        }
        let answer = isReplaced ? lookup?.result ?? nil : url.resolve()
        guard let answer else { throw .usage("'\(url.host)' is neither an address nor the name of a host") }
        return answer
    }

    private func treePlan(
        _ url: ControlURL, _ arguments: StageArguments, coordinator: SocketAddress,
        context: inout StageContext
    ) throws(StageError) -> NodeDriver.Plan {
        var options = try TreeOptions.options(
            arguments, stream: url.name, token: url.token, coordinator: coordinator)
        let gives = arguments.flag("give")
        options.member.node.join.uplinkKilobits = UInt32(clamping: (arguments.bitRate("uplink") ?? 0) / 1000)
        options.member.node.join.role = arguments.flag("standby") ? .standby : gives ? .viewer : .relay
        options.member.node.join.site = arguments.text("site")
        if arguments.flag("no-forward") { options.member.node.join.forwards = false }
        options.coordinator = coordinator
        options.dscp = url.dscp ?? options.dscp
        options.authentication = try Authenticator.Configuration(url)
        options.member.multicast = try MulticastOptions.use(arguments)
        options.interface = try MulticastOptions.interface(arguments)
        return NodeDriver.Plan(
            tree: (options, try channel(to: url, arguments, context: &context)),
            delivers: gives || cacheOptions?.isStoring == true, stays: arguments.flag("stay"),
            congestion: CongestionParameters.mode(arguments), batch: arguments.duration("batch") ?? .zero)
    }

    private func channel(to url: ControlURL, _ arguments: StageArguments, context: inout StageContext)
        throws(StageError) -> CoordinatorChannel
    {
        // Two connections, and their successors while they close.
        if thread == nil {
            do { thread = try ControlThread(connectionLimit: 8) } catch { throw .failure(error.message) }
        }
        return try CoordinatorChannel(
            url, thread: thread, isEager: arguments.flag("stay"), random: &context.random)
    }

    func openDirectory(stream: Int, context: inout StageContext) throws(StageError) -> any CoordinatorLink {
        guard case .tree(var url, let arguments) = sources[stream] else {
            throw .failure("only a tree has a directory")
        }
        if let channel = driver?.sockets.channel as? CoordinatorChannel { url = channel.currentURL }
        return try channel(to: url, arguments, context: &context)
    }

    func openFeedLink() throws(StageError) -> any FeedLink {
        if let feedLink { return feedLink }
        let link = try FeedConnection()
        feedLink = link
        return link
    }

    func openCache() throws(StageError) -> any LocalCache {
        guard let cacheOptions, case .tree(let url, _) = sources[0] else {
            throw .failure("only a tree has a cache")
        }
        let cache = try PacketCache(cacheOptions, stream: url.name)
        self.cache = cache
        return cache
    }
}
