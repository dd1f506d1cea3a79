internal import FreshetCore

/// `cache`: stores RTP packets that come or go without a tree, for `seed` to serve later, and passes them on.
struct CacheStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "cache", summary: "keeps RTP packets in a cache folder, and passes them on",
            takes: [.rtp, .transportStream], gives: [.rtp, .transportStream],
            parameters: [StageParameter("cache", .text, default: nil, "the folder")]
                + CacheOptions.storeParameters + [
                    StageParameter("pass", .flag, default: "true", "pass the packets to the next stage too")
                ],
            mayRunLate: true,
            example: "multicast-receive group=239.77.1.1:5004 ! cache cache=show.cache pass=false"
        )
        .declaring(.localOutput)
        .declaring([.destination, .cacheFolder], for: "cache")
        .with([.storesPackets, .countsBytes], rules: StageRules(outputName: .fixed("cache")))
    }

    static func output(of input: PortKinds, arguments: StageArguments) -> PortKinds {
        arguments.flag("pass") ? input : .none
    }

    /// A receiver learns the upper bits of the source's numbers from its heartbeat. Packets wait for that so long, and so
    /// many at most; then the receiver's own numbers are used, as for a sender that is not Freshet.
    private static let numberingTimeout = Nanoseconds.seconds(3)
    private static let waitingLimit = 2048
    private static let pollInterval = Nanoseconds.milliseconds(250)

    private let options: CacheOptions
    private let passes: Bool
    private var cache: PacketCache?
    private var stream: StreamIdentity?
    /// What is added to `extendedSequence`; `nil` while unknown.
    private var offset: Int64?
    private var waiting: [(number: Int64, bytes: [UInt8])] = []
    private var numberingDeadline = Instant.zero
    private(set) var nextDeadline: Instant?

    /// Reads the parameters; opens nothing.
    init(arguments: StageArguments) throws(StageError) {
        let options = try CacheOptions(arguments)
        if options.folder.isEmpty { throw .usage("cache needs cache=FOLDER") }
        self.options = options
        passes = arguments.flag("pass")
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        cache = try PacketCache(options, stream: "")
        nextDeadline = context.now
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        while !output.isFull, let packet = input.popFirst() {
            guard packet.info.flags.contains(.hasSequence) else {
                throw .failure("a cache needs RTP packets, and this stream is raw MPEG-TS")
            }
            store(packet, now: context.now)
            if passes { output.append(packet) }
        }
    }

    private mutating func store(_ packet: borrowing Packet, now: Instant) {
        let info = packet.info
        if StreamIdentity(info) != stream {
            settle(offset: 0)
            (stream, offset, numberingDeadline) = (
                StreamIdentity(info), nil, now + CacheStage.numberingTimeout
            )
        }
        if let number = info.sourceSequence { settle(offset: number - info.extendedSequence) }
        if waiting.count >= CacheStage.waitingLimit { settle(offset: 0) }
        guard let offset else { return waiting.append((info.extendedSequence, Array(packet.unsafeBytes))) }
        cache?.store(packet.bytes, epoch: info.ssrc, number: info.extendedSequence + offset)
    }

    /// Fixes the epoch's numbering, unless that has been done, and stores the packets that have waited for it.
    private mutating func settle(offset: Int64) {
        guard self.offset == nil, let stream else { return }
        self.offset = offset
        for (number, bytes) in waiting {
            cache?.store(bytes.span.bytes, epoch: stream.ssrc, number: number + offset)
        }
        waiting = []
    }

    mutating func advance(into output: inout PacketBatch, context: inout StageContext) throws(StageError) {
        if context.now >= numberingDeadline { settle(offset: 0) }
        cache?.refresh(context: &context)
        nextDeadline = context.now + CacheStage.pollInterval
    }

    mutating func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
        -> Bool
    {
        settle(offset: 0)
        nextDeadline = context.now + .milliseconds(10)
        return cache?.close(context: &context) ?? true
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(CacheStage.self, in: $0) }
