public import FreshetCore
internal import FreshetNet
internal import Synchronization

/// `http-serve`: lets browsers and players watch the line by a URL.
public struct HTTPServeStage: Stage, ~Copyable {
    /// Name, parameters, ports and help.
    public static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "http-serve",
            summary: "serves the stream over HTTP: a player page, /stream.ts, /stream.mp4 and HLS",
            takes: [.transportStream, .bytes], gives: .none,
            parameters: [
                StageParameter(
                    "listen", .text, default: "http://127.0.0.1:8080",
                    "http:// or https://ADDRESS:PORT to listen on; * is all addresses, port 0 any free port"),
                StageParameter(
                    "tls-certificate", .text, default: "", "the certificate chain for https://, a PEM file"),
                StageParameter("tls-key", .text, default: "", "the certificate's private key, a PEM file"),
                StageParameter(
                    "clients", .integer(1...4096), default: "64",
                    "maximum number of clients; more get status 503"),
                StageParameter(
                    "cache", .integer(1 << 18...1 << 30), default: "8388608",
                    "cache size in bytes; new and slow clients start at its latest keyframe"
                ),
                StageParameter(
                    "mp4", .flag, default: "on",
                    "remux to fragmented MP4 for the page and /stream.mp4, while they have clients"),
                StageParameter(
                    "peers", .flag, default: "false", "pages on one network forward the stream to each other"),
            ],
            example:
                "multicast-receive url=rtp://239.77.1.1:5004 ! jitter ! depacketize ! http-serve listen=http://*:8080"
        )
    }

    /// Clients are woken when so many bytes are new, or the first of them is so old.
    private static let wakeByteCount = 64 * 1024
    private static let wakeInterval = Nanoseconds.milliseconds(10)
    /// How long clients may take to have the rest: without any progress, in all, and when the user wants to end.
    private static let stallSpan = Nanoseconds.seconds(2)
    private static let drainSpan = Nanoseconds.seconds(30)
    private static let stopSpan = Nanoseconds.seconds(1)
    /// Connections beside those that watch: the page, the counters, HLS, refusals.
    private static let spareConnectionCount = 32

    private let place: ListenAddress
    private let tlsFiles: TLSFiles?
    private let clientLimit: Int
    private let board: StreamBoard
    private let servesMP4: Bool
    private let hasPeers: Bool
    private var server: HTTPService?
    private var stun: STUNResponder?
    private var closing: BackgroundJob<Void>?
    private var feed: StreamFeed?
    private var waitingByteCount = 0
    private var wakeDeadline: Instant?
    private var drainStart: Instant?
    private var lastProgress = Instant.zero
    private var lastSentByteCount = 0

    /// A stage with the given parameters; opens nothing.
    public init(arguments: StageArguments) throws(StageError) {
        if arguments.flag("peers"), !arguments.flag("mp4") {
            throw .usage("http-serve: peers needs the page, which mp4=off disables")
        }
        let place = try ListenAddress(arguments.text("listen"))
        tlsFiles = try TLSFiles(arguments, isSecure: place.isSecure)
        self.place = place
        clientLimit = arguments.integer("clients") ?? 64
        board = StreamBoard(ringByteCount: arguments.integer("cache") ?? 8 << 20, waker: ServerWaker())
        servesMP4 = arguments.flag("mp4")
        hasPeers = arguments.flag("peers")
    }

    /// Serves from now on.
    public mutating func start(context: inout StageContext) throws(StageError) {
        let opened = try HTTPService(
            at: place, identity: try tlsFiles?.read(),
            connectionLimit: clientLimit + HTTPServeStage.spareConnectionCount, waker: board.waker,
            handler: WatchHandler(board, clientLimit: clientLimit, servesMP4: servesMP4, hasPeers: hasPeers))
        server = opened
        context.report(.notice("watch at \(place.summary(port: opened.port))"))
        guard hasPeers else { return }
        if !place.isSecure, !place.isLoopback { context.report(.notice(PeerSettings.plainHTTPWarning)) }
        do { stun = try STUNResponder(beside: place, port: opened.port) } catch {
            context.report(.notice(error.message))
        }
    }

    /// Takes everything that comes, whatever clients do.
    public mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        guard server != nil, !input.isEmpty else { return }
        var byteCount = 0
        while let packet = input.popFirst() {
            if feed == nil { feed = board.feed(first: packet) }
            feed?.take(packet)
            byteCount += packet.byteCount
            context.counters.add(.packetsIn)
        }
        context.counters.add(.bytesIn, byteCount)
        board.byteCount.add(byteCount, ordering: .relaxed)
        board.notePackets(at: context.now)
        waitingByteCount += byteCount
        if waitingByteCount >= HTTPServeStage.wakeByteCount {
            wake(context: &context)
        } else if wakeDeadline == nil {
            wakeDeadline = context.now + HTTPServeStage.wakeInterval
        }
    }

    /// Wakes the clients for what has come since they last were.
    public mutating func advance(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        if waitingByteCount > 0 { wake(context: &context) } else { wakeDeadline = nil }
    }

    private mutating func wake(context: inout StageContext) {
        waitingByteCount = 0
        wakeDeadline = nil
        board.wakeClients()
        count(context: &context)
    }

    private mutating func count(context: inout StageContext) {
        let missing = feed?.missingCount ?? 0
        board.missingCount.store(missing, ordering: .relaxed)
        context.counters[.continuityErrors] = missing
        context.counters[.bytesOut] = board.sentByteCount.load(ordering: .relaxed)
        context.counters[.queueDrops] = board.skippedByteCount.load(ordering: .relaxed) / 188
        board.peakVideoRate.store(feed?.peakRate.bitsPerSecond ?? 0, ordering: .relaxed)
        while let notice = board.takeNotice() { context.report(.notice(notice)) }
    }

    /// Ends the stream; false while clients still take the rest of it.
    public mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        guard let service = server else { return hasClosed(now: context.now) }
        if drainStart == nil {
            drainStart = context.now
            lastProgress = context.now
            board.setOpen(false)
            feed?.ring.close()
            board.waker.wake()
            board.waker.wakeWebSockets()
        }
        count(context: &context)
        let sent = board.sentByteCount.load(ordering: .relaxed)
        if sent != lastSentByteCount {
            lastSentByteCount = sent
            lastProgress = context.now
        }
        let drained = context.now - (drainStart ?? context.now)
        let limit = context.isStopping ? HTTPServeStage.stopSpan : HTTPServeStage.drainSpan
        let isReading =
            board.clientCount.load(ordering: .relaxed) > 0
            && context.now - lastProgress < HTTPServeStage.stallSpan
        let hasPlayers = context.now.nanoseconds < board.hlsDeadline.load(ordering: .relaxed)
        if drained < limit, isReading || hasPlayers {
            wakeDeadline = context.now + HTTPServeStage.wakeInterval
            return false
        }
        (server, stun, closing) = (nil, nil, BackgroundJob(name: "freshet-stop") { service.stop() })
        return hasClosed(now: context.now)
    }

    private mutating func hasClosed(now: Instant) -> Bool {
        wakeDeadline = closing?.isDone == false ? now + HTTPServeStage.wakeInterval : nil
        return wakeDeadline == nil
    }

    /// When clients are to be woken, or looked after at the end.
    public var nextDeadline: Instant? { wakeDeadline }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(HTTPServeStage.self, in: $0) }
