internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// `tree-send`: opens a stream to a relay tree, and passes its packets on. See ``NodeDriver``.
struct TreeSendStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "tree-send", summary: "opens a stream to a relay tree, whose viewers forward to viewers",
            takes: .rtp, gives: .rtp,
            parameters: [
                StageParameter("name", .text, default: "", "the stream's name in the join URL"),
                StageParameter(
                    "listen", .text, default: "",
                    "ADDRESS:PORT of a coordinator of its own (TCP), and of the source itself (UDP)"),
                StageParameter(
                    "coordinator", .text, default: "",
                    "join the coordinator at freshet://HOST:PORT/NAME instead of having one"),
                StageParameter("token", .text, default: "", "the token that members need to join"),
                StageParameter(
                    "require-token", .flag, default: "false",
                    "admit only members with a token of freshet token"),
                StageParameter(
                    "key-file", .text, default: "",
                    "the .key file of the sign stage, for signer= in the join URL"),
                StageParameter(
                    "signed-source", .text, default: "",
                    "the URL of a signed stream that is forwarded, for its signer= in the join URL"),
                StageParameter(
                    "wait-viewers", .integer(0...100_000), default: "0",
                    "start when this many viewers have joined"),
                StageParameter(
                    "stripes", .integer(1...15), default: "1",
                    "split the stream into this many stripes, each with its own tree"),
                StageParameter(
                    "parity", .flag, default: "false",
                    "add an FEC stripe, so that viewers can rebuild one lost stripe without retransmission"
                ),
                StageParameter(
                    "latency", .latency, default: "200ms",
                    "how long viewers wait for a lost packet; the source keeps packets, and stays at the end, that long"
                ),
                StageParameter(
                    "pass", .flag, default: "true",
                    "pass the packets to the next stage too, if there is one"),
            ] + MulticastOptions.sending + SentRendition.parameters + TreeOptions.parameters
                + CacheOptions.parameters,
            example:
                "demux input=media/clip.ts ! packetize ! pace ! tree-send name=show listen=:7400"
        )
        .declaring(.networkOutput)
        .declaring(.secret, for: "token")
        .declaring(.signingKeyFile, for: "key-file")
        .declaring(.cacheFolder, for: "cache")
        .declaring(.cachePort, for: "serve")
        .with([.sendsDatagrams, .treeSource, .countsBytes], rules: rules)
    }

    static func output(of input: PortKinds, arguments: StageArguments) -> PortKinds {
        arguments.flag("pass") ? .rtp : .none
    }

    private static let rules = StageRules(
        outputName: .fixed("tree"),
        destination: { arguments in
            let coordinator = arguments.text("coordinator")
            let text = coordinator.isEmpty ? arguments.text("name") : coordinator
            return URLParts.scheme(of: text) == nil ? SentRendition.tree(of: text, arguments) ?? text : text
        },
        significantText: { name, text, arguments in
            switch name {
            case "renditions" where arguments.text("rendition").isEmpty: nil
            case "destinations": AnnouncedGroups.group(among: text).map { "\($0)" }
            default: text
            }
        })

    private let arguments: StageArguments
    private let passes: Bool
    private var filter: EarlierMediaFilter?
    private let host: TreeHost
    private let groups: AnnouncedGroups
    private var driver: NodeDriver?
    private var channel: CoordinatorChannel?
    private var monitor: OutputMonitor?
    /// Of the connections to the coordinator. It ends with the stage, so that the loop never waits for it.
    private var thread: ControlThread?
    private var destination: DestinationCheck
    private let cacheOptions: CacheOptions
    private var cache: CacheMember?
    private var viewerWait: ViewerWait?
    private var closeDeadline: Instant?
    /// Watches the driver, which is made with the first packet.
    private var poller: Poller?

    /// How long the stream waits for the coordinator to let its source in. By more, a live one would be late for good.
    private static let entryTimeout = Nanoseconds.seconds(3)
    private var entryDeadline: Instant?
    /// Viewers drop the packets of a restarted source until the coordinator has named it, so those wait this long.
    private static let restartDelay = Nanoseconds.milliseconds(100)
    private var restartDeadline: Instant?

    /// Reads the parameters; opens nothing.
    init(arguments: StageArguments) throws(StageError) {
        monitor = OutputMonitor(arguments.health)
        let cacheOptions = try CacheOptions(arguments)
        let groups = try AnnouncedGroups(arguments)
        let host = try TreeHost(arguments)
        let destination = try DestinationCheck(signer: host.url.signer)
        self.arguments = arguments
        passes = arguments.flag("pass")
        self.cacheOptions = cacheOptions
        viewerWait = ViewerWait(for: arguments.integer("wait-viewers") ?? 0)
        self.destination = destination
        self.host = host
        self.groups = groups
    }

    deinit {
        // A channel's loop releases a stage that has failed, and must not wait for its threads.
        guard monitor != nil, driver != nil else { return }
        thread?.detach()
        _ = host.close()
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        do { poller = try Poller() } catch { throw .failure(error.message) }
        if host.isOwn, let cutoff = arguments.host?.treeCutoff {
            filter = EarlierMediaFilter(
                cutoff: cutoff, isForRendition: !arguments.text("rendition").isEmpty, at: MonotonicClock.now)
        }
        let store = cacheOptions.isStoring ? try PacketCache(cacheOptions, stream: host.url.name) : nil
        try host.open(context: &context)
        do { thread = try ControlThread() } catch { throw .failure(error.message) }
        guard store != nil || cacheOptions.linger > .zero else { return }
        var url = host.sourceURL
        url.sourceToken = host.sourceToken
        var configuration = cacheOptions.member
        configuration.isSource = true
        let channel = try CoordinatorChannel(url, thread: thread, random: &context.random)
        cache = CacheMember(
            configuration, cache: store, directory: DirectoryClient(channel, access: url.access, as: .cache))
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        cache?.member = driver?.node.tree?.node.member ?? .none
        cache?.serve(context: &context)
        host.reportChanges(context: &context)
        // What nobody has waited for goes nowhere.
        if context.isStopping, !isAdmitted { return input.removeAll() }
        try destination.check(input, context: &context)
        if !input.isEmpty, filter?.admits(at: context.now) == false {
            return bypass(&input, into: &output)
        }
        // Until then the stream has no SSRC, and there is nothing to join for.
        guard driver != nil || !input.isEmpty else { return }
        switch viewerWait?.judge(viewerCount: host.viewerCount, context: &context) {
        case .hold: return
        case .skip: return bypass(&input, into: &output)
        case .start, nil: viewerWait = nil
        }
        if driver == nil { try join(input[0].info, context: &context) }
        if let limit = entryDeadline {
            // What is sent before nobody could get: it waits here, and so does what is behind it.
            try run(into: &output, context: &context)
            if !isAdmitted, context.now < limit { return }
            entryDeadline = nil
        }
        while !output.isFull, !waitsForRestart(input, context: &context), let packet = input.popFirst() {
            guard packet.info.flags.contains(.hasSequence) else {
                throw .usage("tree-send needs RTP packets; put packetize ! pace before it")
            }
            driver?.originate(packet, context: &context)
            cache?.store(packet)
            context.counters.add(.packetsOut)
            context.counters.add(.bytesOut, packet.byteCount &- Int(packet.info.headerByteCount))
            if passes { output.append(packet) }
        }
        try run(into: &output, context: &context)
    }

    private var isAdmitted: Bool { driver?.node.tree?.isAdmitted ?? false }

    private mutating func run(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
    {
        if context.isReadable { context.isControlReadable = true }
        try driver?.run(into: &output, context: &context)
        let channel = channel
        monitor?.note(failure: channel?.outage ?? "", if: channel?.outage != nil)
    }

    /// Passes `input` on without sending it to the tree.
    private func bypass(_ input: inout PacketBatch, into output: inout PacketBatch) {
        while !output.isFull, let packet = input.popFirst() { if passes { output.append(packet) } }
    }

    /// True while the next packet of `input` begins a restart that the viewers may not know of yet.
    private mutating func waitsForRestart(_ input: borrowing PacketBatch, context: inout StageContext) -> Bool
    {
        if !input.isEmpty, driver?.node.tree?.restart(with: input[0].info, context: &context) == true {
            restartDeadline = context.now + TreeSendStage.restartDelay
        }
        if let deadline = restartDeadline, deadline <= context.now { restartDeadline = nil }
        return restartDeadline != nil
    }

    private mutating func join(_ first: PacketInfo, context: inout StageContext) throws(StageError) {
        try host.findLocal()
        var options = try TreeOptions.options(
            arguments, stream: host.treeName, token: host.url.token, coordinator: host.address)
        options.member.node.join.role = .source
        options.member.node.join.sourceToken = host.sourceToken
        options.member.node.join.epoch = first.ssrc
        options.member.node.join.multicast = groups.offer(context: &context)
        options.dscp = host.url.dscp ?? options.dscp ?? groups.dscp
        // Its own coordinator is on this host: it has nothing to tell.
        if !host.isOwn { options.coordinator = host.address }
        if arguments.text("address").isEmpty, host.isOwn { options.address = host.linkAddress }
        let channel = try CoordinatorChannel(host.sourceURL, thread: thread, random: &context.random)
        let plan = NodeDriver.Plan(tree: (options, channel), delivers: false)
        let driver = try NodeDriver(plan, context: &context)
        driver.node.tree?.begin(with: first)
        do {
            for number in [driver.pollDescriptor, driver.controlDescriptor] {
                try poller?.add(number, tag: 0)
            }
        } catch { throw .failure(error.message) }
        (self.driver, self.channel) = (driver, channel)
        entryDeadline = context.now + TreeSendStage.entryTimeout
        context.isControlReadable = true
    }

    /// Sends BYE down the tree, and retransmits the end of the stream as long as NACKs come.
    mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        cache?.serve(context: &context)
        // Renditions come from the later stages, and end beside this tree.
        if host.hostsRenditions { context.isLingering = true }
        viewerWait = nil
        if context.isRestarting { leave() }
        guard let driver else { return close(context: &context) }
        guard isAdmitted else {
            throw .failure("nothing was sent: the coordinator has not let the source in")
        }
        driver.node.tree?.end()
        if context.isReadable { context.isControlReadable = true }
        guard try driver.finish(into: &output, context: &context) else { return false }
        leave()
        return close(context: &context)
    }

    private mutating func leave() {
        driver = nil
        channel = nil
        closeDeadline = nil
        restartDeadline = nil
        entryDeadline = nil
    }

    /// Ends the source's own coordinator, once the cache has lingered; true when that is done.
    private mutating func close(context: inout StageContext) -> Bool {
        guard cache?.finish(context: &context) != false else { return false }
        closeDeadline = context.now + .milliseconds(10)
        context.isLingering = true
        return !host.hostsRenditions && host.close()
    }

    /// When the node, repair or a child wants something.
    var nextDeadline: Instant? {
        let own = earliest(
            earliest(closeDeadline, viewerWait?.deadline), earliest(entryDeadline, restartDeadline))
        return earliest(own, earliest(driver?.nextDeadline, cache?.deadline))
    }
    /// The coordinator and the neighbours.
    var pollDescriptor: Int32 { poller.peek { $0.number } ?? -1 }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(TreeSendStage.self, in: $0) }
