internal import FreshetCore
internal import FreshetGateway
internal import FreshetMedia
internal import FreshetNet
internal import FreshetStages
internal import FreshetWire
internal import Synchronization

/// `push`: sends the stream to an SRT or RTMP peer through FFmpeg. See ``PushConnection``.
struct PushStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "push", summary: "sends the stream over SRT or RTMP, and reconnects",
            takes: [.transportStream, .rtp], gives: [.transportStream, .rtp],
            parameters: [
                StageParameter(
                    "to", .text, default: nil,
                    "srt://HOST:PORT, srt://ADDRESS:PORT?mode=listener, or rtmp:// or rtmps:// with HOST/APP/KEY"
                ),
                StageParameter("pass", .flag, default: "false", "pass the packets to the next stage too"),
                StageParameter(
                    "transcode", .choice(["auto", "off"]), default: "auto",
                    "whether tracks that RTMP cannot carry are re-encoded"),
            ] + TLSTrust.parameters,
            example:
                "demux input=media/clip.ts ! packetize ! pace ! push to=srt://192.0.2.7:9000"
        )
        .declaring(.networkOutput)
        .declaring(.destination, for: "to")
        .with([.queuesBytes, .countsBytes], rules: StageRules(outputName: .scheme))
    }

    static func output(of input: PortKinds, arguments: StageArguments) -> PortKinds {
        arguments.flag("pass") ? input : .none
    }

    private static let reportInterval = Nanoseconds.milliseconds(250)
    private static let finishInterval = Nanoseconds.milliseconds(20)
    /// How long the rest of the stream may take to leave.
    private static let drainTimeout = Nanoseconds.seconds(5)
    /// How long an interrupted connection may take to close. Only a name lookup takes longer.
    private static let closeTimeout = Nanoseconds.milliseconds(500)

    private let url: String
    /// Names the peer without the path and the options, which may have keys.
    private let statusLine: String
    private let passes: Bool
    private let transcodes: Bool
    private let trust: TLSTrust
    /// Keeps outputs off the file of the authorities.
    private let files: InputFiles
    private let rule: FileRule
    private let health: StageHealth?
    private var connection: PushConnection?
    private var feed: StreamFeed?
    private var drainDeadline: Instant?
    private var closeDeadline: Instant?
    private(set) var nextDeadline: Instant?

    init(arguments: StageArguments) throws(StageError) {
        health = arguments.health
        rule = arguments.fileRule
        try FFmpegURL.check(arguments.text("to"))
        let parts = try URLParts(URLParts.lowercasingScheme(arguments.text("to")))
        guard let scheme = parts.scheme, URLParts.isPushed(parts.text) else {
            throw .usage("push: to must begin with srt://, rtmp:// or rtmps://, not '\(parts.text)'")
        }
        if URLParts.isRTMPListener(parts.text) {
            throw .usage("push: only a source can listen for RTMP; give the URL of a server")
        }
        if try parts.port(from: 1) == nil, scheme == "srt" { throw parts.error("the port is missing") }
        let trust = try TLSTrust(arguments: arguments)
        url = parts.text
        statusLine =
            (URLParts.isListener(parts.text) ? "waiting for a caller at " : "connecting to ") + parts.origin
        passes = arguments.flag("pass")
        transcodes = arguments.text("transcode") == "auto"
        self.trust = trust
        files = InputFiles(trust.caFile, rule: arguments.fileRule)
    }

    deinit { connection?.stop() }

    mutating func start(context: inout StageContext) throws(StageError) {
        if !trust.caFile.isEmpty { try rule.check(trust.caFile, for: .input) }
        connection = try PushConnection(
            url: url, trust: trust, transcodes: transcodes, random: context.random.split(by: 1))
        health?.report(StageHealth.Status(state: .starting))
        context.reportStatus([statusLine])
        nextDeadline = context.now
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        guard let connection else { return }
        while !output.isFull, let whole = input.popFirst() {
            let isEncrypted = feed == nil && PushStage.isEncrypted(whole)
            var packet = whole.share()
            packet.removeFirst(min(packet.byteCount, Int(packet.info.headerByteCount)))
            if passes { output.append(whole) }
            if feed == nil {
                if isEncrypted { throw DepacketizeStage.missingSecret }
                feed = StreamFeed(
                    first: packet, capacity: 188, continuing: (connection.ring, .transportStream))
                if feed?.ring !== connection.ring { throw .failure("push: the stream is not MPEG-TS") }
            }
            feed?.take(packet)
            connection.byteCount.add(packet.byteCount, ordering: .relaxed)
            context.counters.add(.packetsIn)
            context.counters.add(.bytesIn, packet.byteCount)
        }
    }

    private static func isEncrypted(_ packet: borrowing Packet) -> Bool {
        SignatureExtension(parsing: packet.bytes)?.flags.contains(.isEncrypted) == true
    }

    mutating func advance(into output: inout PacketBatch, context: inout StageContext) throws(StageError) {
        _ = report(context: &context)
        nextDeadline = context.now + PushStage.reportInterval
    }

    private func report(context: inout StageContext) -> PushConnection.Status? {
        guard let status = connection?.takeStatus() else { return nil }
        for notice in status.notices { context.report(.notice(notice)) }
        context.counters[.bytesOut] = status.sentByteCount
        context.counters[.queueDrops] = status.skippedByteCount / 1316
        let state: OutputReport.State =
            switch status.phase {
            case .connecting: .starting
            case .listening: .listening
            case .sending: .running
            case .failed: .failed
            }
        let error = status.failure.map { "cannot send to \(url): \($0)" } ?? ""
        health?.report(StageHealth.Status(state: state, error: error, failureCount: status.failureCount))
        return status
    }

    mutating func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
        -> Bool
    {
        guard let connection, let status = report(context: &context) else { return true }
        let deadline = drainDeadline ?? context.now + PushStage.drainTimeout
        drainDeadline = deadline
        if context.isStopping || context.now >= deadline {
            if closeDeadline == nil, !context.isStopping, !status.hasEnded, status.phase == .sending {
                context.report(
                    .notice("\(url): the end of the stream is left out, because sending it takes too long"))
            }
            connection.interrupt()
            closeDeadline = closeDeadline ?? context.now + PushStage.closeTimeout
        } else {
            connection.close()
        }
        let hasEnded = status.hasEnded || closeDeadline.map { context.now >= $0 } == true
        nextDeadline = hasEnded ? nil : context.now + PushStage.finishInterval
        if hasEnded, status.sentByteCount == 0, feed != nil, !context.isStopping {
            throw .failure("nothing was sent to \(url): \(status.failure ?? "no peer has connected")")
        }
        return hasEnded
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(PushStage.self, in: $0) }
