public import FreshetCore
internal import FreshetGateway
internal import FreshetNet

/// `http-serve`: lets browsers and players watch the stream by a URL.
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
        .declaring(.localOutput)
        .declaring([.destination, .tcpPort], for: "listen")
        .with(
            [.servesHTTP, .countsBytes],
            rules: StageRules(
                outputName: .fixed("http"), warnings: { arguments, _ in TLSFiles.problems(arguments) }))
    }

    /// Clients are woken when so many bytes are new, or the first of them is so old.
    private static let wakeByteCount = 64 * 1024
    private static let wakeInterval = Nanoseconds.milliseconds(10)
    /// How long clients may take to have the rest: without any progress, in all, and when the user wants to end.
    private static let stallTimeout = Nanoseconds.seconds(2)
    private static let drainTimeout = Nanoseconds.seconds(30)
    private static let stopTimeout = Nanoseconds.seconds(1)
    /// The server has a loop for so many of its `clients`.
    private static let clientsPerLoop = 256

    private let endpoint: ListenAddress
    private let tlsFiles: TLSFiles?
    private let clientLimit: Int
    private let board: StreamBoard
    private let servesMP4: Bool
    private let hasPeers: Bool
    private var server: HTTPService?
    private var stun: STUNResponder?
    private var closing: BackgroundJob<Void>?
    private var writer: StreamWriter
    private var warnings = ServerWarnings()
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
        let endpoint = try ListenAddress(arguments.text("listen"))
        tlsFiles = try TLSFiles(arguments, isSecure: endpoint.isSecure)
        self.endpoint = endpoint
        clientLimit = arguments.integer("clients") ?? 64
        board = StreamBoard(ringByteCount: arguments.integer("cache") ?? 8 << 20)
        writer = StreamWriter(to: board)
        servesMP4 = arguments.flag("mp4")
        hasPeers = arguments.flag("peers")
    }

    /// Serves from now on.
    public mutating func start(context: inout StageContext) throws(StageError) {
        let policy = HTTPServer.Policy(
            connectionLimit: HTTPService.connectionLimit(forClients: clientLimit),
            identity: try tlsFiles?.read())
        let opened = try HTTPService(
            at: endpoint, policy: policy, handle: board.server,
            loopCount: min(HTTPService.defaultLoopCount, 1 + clientLimit / HTTPServeStage.clientsPerLoop),
            handler: WatchHandler(board, clientLimit: clientLimit, servesMP4: servesMP4, hasPeers: hasPeers))
        server = opened
        context.report(.notice("watch at \(endpoint.summary(port: opened.port))"))
        guard hasPeers else { return }
        if !endpoint.isSecure, !endpoint.isLoopback { context.report(.notice(PeerSettings.plainHTTPWarning)) }
        do { stun = try STUNResponder(beside: endpoint, port: opened.port) } catch {
            context.report(.notice(error.message))
        }
    }

    /// Takes everything that comes, whatever clients do.
    public mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        guard server != nil, !input.isEmpty else { return }
        let former = context.counters[.bytesIn]
        writer.write(&input, context: &context)
        waitingByteCount += context.counters[.bytesIn] - former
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
        let counts = board.counts
        context.counters[.bytesOut] = counts.sentBytes
        context.counters[.queueDrops] = counts.skippedBytes / 188
        while let notice = board.takeNotice() ?? warnings.next(of: board.server, at: context.now) {
            context.report(.notice(notice))
        }
    }

    /// Ends the stream; false while clients still take the rest of it.
    public mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        guard let service = server else { return hasClosed(now: context.now) }
        if drainStart == nil {
            drainStart = context.now
            lastProgress = context.now
            writer.close()
        }
        count(context: &context)
        let sent = context.counters[.bytesOut]
        if sent != lastSentByteCount {
            lastSentByteCount = sent
            lastProgress = context.now
        }
        let drained = context.now - (drainStart ?? context.now)
        let limit = context.isStopping ? HTTPServeStage.stopTimeout : HTTPServeStage.drainTimeout
        let isReading =
            board.counts.clients > 0 && context.now - lastProgress < HTTPServeStage.stallTimeout
        if drained < limit, isReading || board.hasHLSPlayers(at: context.now) {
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
