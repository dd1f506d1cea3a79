public import FreshetCore
import FreshetMedia
import FreshetNet

/// `demux`: opens a medium (a file, standard input, a server, a device) and gives its transport stream
/// untouched, or its coded frames.
public struct DemuxStage: Stage, ~Copyable {
    /// Name, parameters, ports and help.
    public static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "demux", summary: "opens whatever FFmpeg opens; a transport stream passes bit for bit",
            takes: .none,
            gives: [.samples, .transportStream],
            parameters: [
                StageParameter(
                    list: "input", default: nil,
                    "a path, - for standard input, a URL, a folder or a playlist (.m3u, .pls, concat); several play in turn"
                ),
                StageParameter(
                    "format", .text, default: "",
                    "the input format or device, instead of detecting it (lavfi, v4l2, alsa, mpegts)"
                ),
                StageParameter(
                    "streams", .text, default: "",
                    "which streams: all, or specifiers such as v:0,a:1, or p:N for one program; "
                        + "left out: all, and of an adaptive stream the best rendition"),
                StageParameter("loop", .text, default: "1", "how many times to play it, or forever")
                    .accepting(true, false),
                StageParameter(
                    "seek", .seconds, default: "", "start at the keyframe at or before this time of the input"
                ).asPosition(),
                StageParameter(
                    "start", .duration, default: "0", "the same as seek, but a bare number is milliseconds"),
                StageParameter(
                    "excerpt", .text, default: "",
                    "the same as seek, or a time of day in a recording, such as 20:15 or 2030-05-17T20:15"),
                StageParameter(
                    "duration", .seconds, default: "",
                    "end after so long, over all passes; left out: at the end"),
                StageParameter(
                    "timeout", .seconds, default: "",
                    "how long the source may be silent; 0 for ever; left out: 10 s for a server, 8 s with reconnect, "
                        + "for ever for a pipe"
                ),
                StageParameter(
                    "reconnect", .flag, default: "false",
                    "wait for a live source, and reopen it when it ends or fails"),
                StageParameter(
                    "live", .choice(["auto", "on", "off"]), default: "auto",
                    "whether the source keeps to real time, so that no backlog is kept and wrong timestamps are "
                        + "corrected; auto: by its protocol"),
                StageParameter(
                    "fill-tracks", .flag, default: "true",
                    "give all entries of a playlist the same tracks, for transcode to match; false: add only silence"
                ),
                StageParameter(
                    "subtitles", .text, default: "off",
                    "which become DVB subtitles: auto for the film's own and the files beside it, a FILE, or off"
                ),
                StageParameter(
                    "mapped", .flag, default: "false",
                    "deprecated: the file is read the same way with or without it"),
            ] + TLSTrust.parameters + RequestHeaders.parameters + [
                StageParameter(
                    "options", .text, default: "",
                    "FFmpeg's options for protocol and container: name=value,name=value"
                )
            ],
            mayBlock: true,
            example: "demux input=media/clip.mp4 loop=forever ! packetize ! stats ! pace ! udp-send to=…"
        )
        .declaring(.source, for: "input")
        .declaring(.headers, for: "header")
        .declaring(.followsOutputs, for: "reconnect")
        .with([.opensMedia, .readsAhead])
    }

    private var medium: ReturningInput
    /// Keeps outputs off the files that will be read.
    private let files: [InputFiles]
    private let mayWait: Bool
    /// What is reported at the start.
    private let notices: [String]
    /// Packets that it has given are not yet taken.
    private var hasPendingOutput = false
    private var isAtEnd = false
    private var isIdle = false
    /// Until then, what a live source had delivered when it was stopped is still read.
    private var drainEnd: Instant?

    /// A stage with the given parameters; opens nothing.
    public init(arguments: StageArguments) throws(StageError) {
        try self.init(arguments: arguments, socket: nil)
    }

    /// The same for a `udp://` input whose `socket` is open already.
    init(arguments: StageArguments, socket: Int32?) throws(StageError) {
        var options = MediaInput.Options(location: arguments.text("input"))
        let locations = arguments.list("input")
        if locations.contains(where: URLParts.hasSigner) {
            throw .usage(
                "demux cannot check signer=; receive a signed stream with freshet watch, record or relay")
        }
        if let announced = locations.first(where: SAPSource.isOne) {
            throw .usage(
                "only a command line can look up '\(announced)'; give the URL that freshet list shows")
        }
        options.fileRule = arguments.fileRule
        options.publishPoint = arguments.host?.publishPoint
        options.furtherLocations = Array(locations.dropFirst())
        for location in locations { try FFmpegURL.check(location) }
        let listener = try RTMPListener.attach(to: &options)
        options.trust = try TLSTrust(arguments: arguments)
        options.headers = try RequestHeaders(arguments: arguments)
        options.formatName = arguments.text("format")
        options.streams = arguments.text("streams")
        options.makeFilter = ProgramSelection.maker(for: options.streams)
        options.rounds = try DemuxStage.rounds(arguments.text("loop"))
        options.isLive = ["on": true, "off": false][arguments.text("live")]
        options.fillsTracks = arguments.flag("fill-tracks")
        options.subtitles = SubtitleChoice(arguments.text("subtitles"))
        options.start = try DemuxStage.start(arguments)
        if case let text = arguments.text("excerpt"), !text.isEmpty {
            guard options.start == .zero else { throw .usage("demux: give seek or excerpt, not both") }
            _ = try ExcerptStart(text)
            options.excerptStart = text
        }
        options.duration = arguments.duration("duration").flatMap { $0 > .zero ? $0 : nil }
        options.timeout = arguments.duration("timeout") ?? options.timeout
        for pair in arguments.text("options").split(separator: ",") {
            guard let equals = pair.firstIndex(of: "=") else {
                // A list is one value: protocol_whitelist=file,rtp,udp.
                if let last = options.settings.indices.last {
                    options.settings[last].value += "," + pair
                    continue
                }
                throw .usage("demux: options must be name=value pairs joined by commas, not '\(pair)'")
            }
            options.settings.append((String(pair[..<equals]), String(pair[pair.index(after: equals)...])))
        }
        if !arguments.text("user-agent").isEmpty,
            options.settings.contains(where: { $0.name == "user_agent" })
        {
            throw .usage("the User-Agent is given twice; give it as user-agent only")
        }
        let returns = arguments.flag("reconnect")
        if returns, locations.allSatisfy({ $0 == "-" || MediaInput.isMediaFile($0) }) {
            throw .usage(
                "demux: reconnect is for live sources, not \(options.location); loop plays a file again")
        }
        options.socket = socket
        notices = socket == nil ? FFmpegURL.translateStreamOptions(in: &options) : []
        mayWait = DemuxStage.waiting(arguments: arguments) == .long
        files = (locations + [options.caFile, options.subtitles.path ?? ""]).map {
            InputFiles($0, rule: arguments.fileRule)
        }
        medium = ReturningInput(
            options, returns: returns, isHosted: arguments.host != nil, listener: listener)
    }

    /// A local file keeps nobody waiting for long.
    public static func waiting(arguments: StageArguments) -> StageWaiting {
        arguments.list("input").allSatisfy(MediaInput.isMediaFile) ? .briefly : .long
    }

    private static func start(_ arguments: StageArguments) throws(StageError) -> Nanoseconds {
        let start = arguments.duration("start") ?? .zero
        guard let seek = arguments.duration("seek") else { return start }
        guard start == .zero else { throw .usage("demux: give seek or start, not both") }
        return seek
    }

    private static func rounds(_ text: String) throws(StageError) -> Int? {
        switch text {
        case "forever", "true", "yes", "on": return nil
        case "false", "no", "off": return 1
        default:
            guard let count = Int(text), count > 0 else {
                throw .usage("demux: loop must be a number of times from 1, or forever, not '\(text)'")
            }
            return count
        }
    }

    /// Opens the medium; waits for a server.
    public mutating func start(context: inout StageContext) throws(StageError) {
        for notice in notices { context.report(.notice(notice)) }
        try medium.open(context: &context)
    }

    /// Reads as much as is there at once; waits for a source that gives nothing.
    public mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        if isAtEnd { return }
        if let changed = context.takeChangedArguments() { medium.returns = changed.flag("reconnect") }
        // They would stay here while a read waits, which after a publisher's last frame may be for ever.
        hasPendingOutput = mayWait && !output.isEmpty
        if hasPendingOutput { return }
        let hasMore = try medium.read(into: &output, context: &context)
        if context.refusesSamples, !output.isEmpty, output[0].unsafeAttachment != nil {
            output.removeAll()
            throw .usage("demux: the input is not a transport stream; \(context.samplesAdvice)")
        }
        isIdle = medium.isIdle
        if !hasMore || context.isStopping {
            isAtEnd = !hasMore
            isIdle = false
            context.finishSource()
        }
    }

    /// Gives the frames that FFmpeg still holds of a live source that was stopped.
    public mutating func finish(into output: inout PacketBatch, context: inout StageContext)
        throws(StageError) -> Bool
    {
        let end = drainEnd ?? context.now + .milliseconds(500)
        drainEnd = end
        while !isAtEnd, medium.isFromNetwork, MediaInterrupt.isRequested, MonotonicClock.now < end {
            isIdle = output.isFull || context.pool.freeCount == 0
            if isIdle { return false }
            isAtEnd = (try? medium.read(into: &output, context: &context)) != true
        }
        (isAtEnd, isIdle) = (true, false)
        return true
    }

    /// At once, while a pipe gives nothing: so the loop sees to its other work between two waits.
    public var nextDeadline: Instant? { hasPendingOutput ? nil : isIdle ? .zero : medium.deadline }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(DemuxStage.self, in: $0) }
