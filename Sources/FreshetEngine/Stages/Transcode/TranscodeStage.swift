package import FreshetCore
import FreshetMedia

/// `transcode`: re-encodes the tracks that a container cannot carry, or all of them, on a thread of its own.
package struct TranscodeStage: Stage, ~Copyable {
    package static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "transcode",
            summary: "re-encodes the tracks that the container cannot carry, or all of them",
            takes: [.samples, .transportStream], gives: [.samples, .transportStream],
            parameters: parameters(mode: "mode") + [
                StageParameter(
                    "format", .text, default: "ts",
                    "the container that the tracks are for: ts, mkv, mp4, webm, mp3 …"),
                StageParameter(
                    "subtitles-burn", .text, default: "",
                    "with mode=all: draw the DVB subtitles of this language into the video"),
            ],
            example:
                "demux input=talk.webm ! transcode ! packetize ! pace ! udp-send to=rtp://239.77.1.1:5004"
        )
        .with(.transcodes)
    }

    /// The parameters of every stage that transcodes; `mode` is the name of the one that says which tracks.
    static func parameters(mode: String) -> [StageParameter] {
        [
            StageParameter(
                mode, .choice(TranscodeOptions.Mode.allCases.map(\.rawValue)), default: "auto",
                "which tracks to re-encode: auto for those that the container cannot carry, off for none, or all"
            ),
            StageParameter(
                "video-rate", .bitRate, default: "",
                "bit rate of re-encoded video; left out: constant quality, capped by the picture size"),
            StageParameter(
                "audio-rate", .bitRate, default: "", "bit rate of re-encoded audio; left out: 64k a channel"),
            StageParameter(
                "size", .text, default: "",
                "scale re-encoded video to a height such as 720p, or to fit WIDTHxHEIGHT"),
        ]
    }

    /// What those parameters say in `arguments`.
    static func options(_ arguments: StageArguments, mode: String) throws(StageError) -> TranscodeOptions {
        var options = try TranscodeOptions(
            TranscodeOptions.Mode(rawValue: arguments.text(mode)) ?? .auto,
            videoRate: arguments.bitRate("video-rate"), audioRate: arguments.bitRate("audio-rate"))
        guard !arguments.text("size").isEmpty else { return options }
        guard options.mode == .all else { throw .usage("size needs \(mode)=all") }
        options.size = try PictureSize(arguments.text("size"))
        return options
    }

    /// A transport stream that is re-encoded becomes frames.
    package static func output(of input: PortKinds, arguments: StageArguments) -> PortKinds {
        arguments.text("mode") == "all" ? .samples : input
    }

    private let thread: TranscodeThread
    private var retry: Instant?
    private var isAbandoned = false
    private var delivery = Delivery.stored

    package init(arguments: StageArguments) throws(StageError) {
        var options = try TranscodeStage.options(arguments, mode: "mode")
        if case let language = arguments.text("subtitles-burn"), !language.isEmpty {
            guard options.mode == .all else { throw .usage("subtitles-burn needs mode=all") }
            options.burnedLanguage = try Language(language, for: "subtitles-burn")
        }
        thread = try TranscodeThread(options, formatName: arguments.text("format"))
    }

    init(_ thread: TranscodeThread) { self.thread = thread }

    package mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        if isAbandoned { input.removeAll() }
        if !input.isEmpty { delivery = input[0].info.flags.delivery }
        let given = output.count
        defer { delivery.mark(output, from: given) }
        try thread.take(&input, passing: &output, context: &context)
        if try !thread.give(into: &output, context: &context) { context.isReadable = false }
        let isBehind = !input.isEmpty && !output.isFull
        // What a file has read ahead is not encoded after the user has asked to stop.
        if isBehind, context.isStopping, delivery != .realTime { isAbandoned = true }
        retry = isBehind ? context.now + .milliseconds(5) : nil
    }

    package mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        let given = output.count
        defer { delivery.mark(output, from: given) }
        let isDone = try thread.finish(into: &output, context: &context)
        retry = isDone ? nil : context.now + .milliseconds(5)
        return isDone
    }

    package var nextDeadline: Instant? { retry }
    package var pollDescriptor: Int32 { thread.descriptor }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(TranscodeStage.self, in: $0) }
