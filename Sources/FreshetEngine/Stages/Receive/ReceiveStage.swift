internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// What the receiving stages differ in: name, help, and how they are told where the stream is.
protocol ReceiveVariant {
    static var descriptor: StageDescriptor { get }
    static func source(_ arguments: StageArguments) throws(StageError) -> ReceiveSource
    static func output(_ arguments: StageArguments) -> PortKinds
}

/// A variant that receives directly from the source, without a tree.
protocol DirectVariant: ReceiveVariant {
    static func urls(_ arguments: StageArguments) throws(StageError) -> [StreamURL]
}

extension DirectVariant {
    static func source(_ arguments: StageArguments) throws(StageError) -> ReceiveSource {
        .direct(try ReceiveOptions(try urls(arguments), arguments))
    }

    /// RTP or raw transport stream, as the address says.
    static func output(_ arguments: StageArguments) -> PortKinds {
        guard !arguments.flag("detect"), let urls = try? urls(arguments) else { return descriptor.gives }
        return urls[0].scheme == .udp ? .transportStream : .rtp
    }
}

/// Runs a ``Receiver`` on real sockets: the body of `udp-receive`, `multicast-receive` and `tree-receive`.
struct ReceiveStage<Variant: ReceiveVariant>: Stage, ~Copyable {
    private let sources: [ReceiveSource]
    private var configuration: ReceiverConfiguration
    private let cacheOptions: CacheOptions?
    private let host: RunHost?
    private var receiver: Receiver?
    private var sockets: ReceiverSockets?
    private let ignoresTimeout: Bool
    /// Set until a stream begins, if a later stage can take over another format.
    private var probe: FormatProbe?

    static var descriptor: StageDescriptor { Variant.descriptor }

    static func output(of input: PortKinds, arguments: StageArguments) -> PortKinds {
        Variant.output(arguments)
    }

    /// Reads the parameters; opens nothing.
    init(arguments: StageArguments) throws(StageError) {
        let source = try Variant.source(arguments)
        let fallback = try source.fallback(arguments, gives: Variant.output(arguments))
        var (configuration, cacheOptions): (_, CacheOptions?) = (ReceiverConfiguration(streams: []), nil)
        if case .tree = source {
            let options = try CacheOptions(arguments)
            (configuration.cache, cacheOptions) = (options.member, options)
            configuration.fetch = try FetchOptions.plan(arguments)
            configuration.gives = arguments.flag("give")
            let text = arguments.text("quality")
            guard let quality = Quality(text.lowercased()) else {
                throw .usage(
                    "quality must be auto, source or the name of a rendition such as 360p, not '\(text)'")
            }
            try configuration.choose(quality)
        }
        configuration.stays = arguments.flag("stay")
        configuration.failsOnSilence = arguments.text("on-timeout") == "fail"
        ignoresTimeout = arguments.text("on-timeout") == "wait"
        configuration.fetch.latency = arguments.latency("latency") ?? configuration.fetch.latency
        sources = [source, fallback].compactMap { $0 }
        self.configuration = configuration
        self.cacheOptions = cacheOptions
        host = arguments.host
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        for source in sources {
            var stream = try source.stream()
            if ignoresTimeout { stream.timeout = .zero }
            configuration.streams.append(stream)
        }
        context.shared.isReceivedLive = configuration.fetch.from == nil
        // FFmpeg reads one path, and verifies no signatures.
        if context.handover != nil, case .direct(let options) = sources[0], options.urls.count == 1,
            options.authentication == nil
        {
            probe = FormatProbe(options.urls[0])
        }
        let sockets = try ReceiverSockets(sources, cacheOptions: cacheOptions, host: host)
        self.sockets = sockets
        receiver = Receiver(configuration, host: sockets, now: context.now)
        do { try receiver?.start(context: &context) } catch {
            guard let probe, probe.mayNamePeer else { throw error }
            handOver(.url, because: "Freshet cannot listen at \(probe.url.address)", context: &context)
        }
    }

    @inline(never)
    private mutating func probeFormat(context: inout StageContext) {
        guard context.counters[.received] == 0, let socket = sockets?.driver?.sockets.all.first else {
            probe = nil
            return
        }
        switch probe?.look(at: socket.listening.socket) {
        // The receiver must not read a datagram that arrives just now.
        case .silent: context.isReadable = false
        case .undecided, nil: break
        case .transportStream: probe = nil
        case .other(let format):
            let input: InputHandover.Input = probe?.url.scheme == .udp ? .socket(socket.number) : .url
            handOver(input, because: "the stream is \(format)", context: &context)
        }
    }

    private mutating func handOver(
        _ input: InputHandover.Input, because reason: String, context: inout StageContext
    ) {
        probe = nil
        receiver = nil
        if input == .url { sockets = nil }
        context.report(.notice("\(reason), so FFmpeg reads this input"))
        context.handover?.input = input
        context.finishSource()
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        takeReadiness(&context)
        if let changed = context.takeChangedArguments() {
            sockets?.driver?.changeBatch(
                to: changed.duration("batch") ?? .zero, mayGrow: changed.isGiven("batch-max"))
        }
        if probe != nil { probeFormat(context: &context) }
        try receiver?.run(into: &output, context: &context)
    }

    mutating func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
        -> Bool
    {
        takeReadiness(&context)
        return try receiver?.finish(into: &output, context: &context) ?? true
    }

    private func takeReadiness(_ context: inout StageContext) {
        if context.isControlReadable, sockets?.isReplaced == true { context.isReadable = true }
    }

    var nextDeadline: Instant? { receiver.peek { $0.nextDeadline } ?? nil }
    /// The media of the first stream.
    var pollDescriptor: Int32 { sockets?.driver?.pollDescriptor ?? -1 }
    /// RTCP, the coordinator, changes of the network, and the fallback.
    var controlDescriptor: Int32 { sockets?.controlDescriptor ?? -1 }
}
