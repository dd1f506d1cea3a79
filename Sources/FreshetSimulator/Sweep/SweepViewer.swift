import FreshetCore
import FreshetOverlay
import FreshetStages
import FreshetWire

/// What the ``Receiver`` of a simulated viewer opens.
private final class SweepReceiverHost: ReceiverHost {
    private(set) var runner: SimulatedRunner?
    private(set) var cache: MemoryCache?
    private let location: SweepLocation
    private let options: SweepPlan.Viewer
    private let stream: ReceiverConfiguration.Stream
    private let record: ViewerRecord
    private var random: PRNG

    init(
        _ location: SweepLocation, _ options: SweepPlan.Viewer, _ stream: ReceiverConfiguration.Stream,
        _ record: ViewerRecord, random: PRNG
    ) {
        (self.location, self.options, self.stream, self.record, self.random) = (
            location, options, stream, record, random
        )
    }

    private func link(isTree: Bool) -> SimulatedCoordinatorLink {
        let link = SimulatedCoordinatorLink(
            location.sweep, from: location.host, isEager: options.stays, random: &random)
        link.observer = { [record, unowned checker = location.sweep.checker] text in
            guard case .welcome(let welcome)? = try? ControlMessage(parsing: text.span.bytes) else { return }
            checker.noteWelcome(record, as: isTree ? welcome.member : nil)
        }
        return link
    }

    func openNode(_ request: NodeRequest, context: inout StageContext) -> (any NodeRunner)? {
        var tree = location.member(childCount: options.childCount)
        tree.node.join.token = stream.access?.token ?? ""
        tree.multicast = options.isBridge ? .bridge : .receive
        var configuration = StreamNode.Configuration()
        (configuration.tree, configuration.authentication) = (tree, stream.authentication)
        configuration.stays = options.stays
        request.adjust(&configuration)
        runner = SimulatedRunner(
            configuration, link: link(isTree: true), location: location, context: &context)
        return runner
    }

    func openDirectory(stream: Int, context: inout StageContext) -> any CoordinatorLink {
        link(isTree: false)
    }

    func openFeedLink() -> any FeedLink { SimulatedFeedLink(location.sweep.tcp, host: location.host) }

    func openCache() -> any LocalCache {
        let cache = MemoryCache(
            location.sweep.tcp, host: location.host, address: location.address(.tree), serves: options.serves,
            random: &random)
        self.cache = cache
        return cache
    }
}

/// A recorder: the shipping ``Receiver`` and reorder buffer, run as a pipeline runs them.
final class SweepViewer: SweepProcess {
    let record: ViewerRecord
    private let location: SweepLocation
    private let host: SweepReceiverHost
    private var receiver: Receiver
    private var reorder: ReorderStage
    private var context: StageContext
    private var reorderContext: StageContext
    private var received = PacketBatch(capacity: 256)
    private var ordered = PacketBatch(capacity: 256)

    init(_ location: SweepLocation, random: PRNG, now: Instant) {
        let (sweep, plan) = (location.sweep, location.sweep.plan)
        let options = plan.viewers[Int(location.host - SweepPlan.firstViewer)]
        var (stream, access) = (ReceiverConfiguration.Stream(), JoinMessage())
        (access.stream, access.token) = (
            CoordinatorPlan.stream, "\((sweep.tcp.now + SweepPlan.tokenLifetime).nanoseconds)"
        )
        stream.access = access
        if plan.isSigned {
            stream.authentication = Authenticator.Configuration(SweepVerifier(), maximumAge: .zero)
        }
        var configuration = ReceiverConfiguration(streams: [stream])
        (configuration.stays, configuration.fetch) = (options.stays, options.fetch)
        (configuration.cache.isStoring, configuration.cache.serves) = (options.serves, options.serves)
        if options.adapts { try? configuration.choose(.auto) }
        self.location = location
        record = ViewerRecord(host: location.host, options: options, startedAt: sweep.tcp.now)
        host = SweepReceiverHost(location, options, stream, record, random: random.split(by: 1))
        receiver = Receiver(configuration, host: host, now: now)
        reorder = ReorderStage(latency: plan.latency, capacity: 2048)
        context = StageContext(pool: location.outbox.mediaPool, random: random, now: now)
        reorderContext = StageContext(pool: location.outbox.mediaPool, random: random, now: now)
        record.adapts = configuration.quality == .auto
        sweep.checker.add(self)
        do { try receiver.start(context: &context) } catch {
            sweep.checker.fail(.ending, location.host, error.message)
        }
    }

    var runner: SimulatedRunner? { host.runner }

    /// How it gets its stream.
    var phase: ReceiverState.Phase { receiver.state.phase }

    /// Which rendition it takes.
    var rendition: Rendition { receiver.state.rendition }

    var nextDeadline: Instant? { earliest(receiver.nextDeadline, reorder.nextDeadline) }

    func stop() {
        (context.isStopping, reorderContext.isStopping) = (true, true)
        record.wasStopped = true
    }

    func run(now: Instant) -> Bool {
        (context.now, reorderContext.now) = (now, now)
        var (isDone, failure): (Bool, String?) = (false, nil)
        do throws(StageError) {
            repeat {
                if !context.isStopping, !context.isSourceFinished {
                    try receiver.run(into: &received, context: &context)
                }
                if context.isStopping || context.isSourceFinished {
                    isDone = try receiver.finish(into: &received, context: &context)
                }
                try play(isLast: false)
            } while context.isReadable && !isDone
            host.cache?.serve(now: now)
        } catch { (isDone, failure) = (true, error.message) }
        location.sweep.checker.log(&context.events, of: location.host, to: record)
        guard isDone else { return true }
        try? play(isLast: true)
        location.sweep.checker.noteExit(
            record, lostCount: context.counters[.lost] + reorderContext.counters[.lost], failure: failure)
        return false
    }

    private func play(isLast: Bool) throws(StageError) {
        var isBusy = true
        while isBusy {
            try reorder.process(&received, into: &ordered, context: &reorderContext)
            isBusy = !received.isEmpty || ordered.isFull
            if !isBusy, isLast { isBusy = try !reorder.finish(into: &ordered, context: &reorderContext) }
            while let packet = ordered.popFirst() { location.sweep.checker.noteOutput(packet, of: record) }
        }
    }
}
