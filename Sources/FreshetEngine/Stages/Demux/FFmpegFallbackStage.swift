internal import FreshetCore
internal import FreshetMedia

/// `ffmpeg-fallback`: passes a received stream on. If the receiver ends with an ``InputHandover`` instead, this stage
/// reads that input as `demux` does, while the engine waits for it to finish.
struct FFmpegFallbackStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        let shared = ["streams", "duration", "timeout", "reconnect", "live"]
        return StageDescriptor(
            name: "ffmpeg-fallback",
            summary:
                "passes a received stream on, or opens its URL with FFmpeg if the receiver cannot read it",
            takes: [.samples, .transportStream], gives: [.samples, .transportStream],
            parameters: [StageParameter("input", .text, default: nil, "the receiver's URL")]
                + DemuxStage.descriptor.parameters.filter { shared.contains($0.name) },
            mayBlock: true,
            example:
                "udp-receive url=udp://127.0.0.1:5004 ! ffmpeg-fallback input=udp://127.0.0.1:5004 ! record output=a.mkv"
        )
        .with(.takesOverInput)
    }

    static func output(of input: PortKinds, arguments: StageArguments) -> PortKinds { descriptor.gives }

    private let arguments: StageArguments
    private var demux: DemuxStage?

    init(arguments: StageArguments) throws(StageError) {
        self.arguments = try StageArguments(descriptor: DemuxStage.descriptor, texts: arguments.givenTexts)
            .hosted(by: arguments.host)
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        while !output.isFull, let packet = input.popFirst() { output.append(packet) }
        if !context.isSourceFinished { try demux?.process(&input, into: &output, context: &context) }
    }

    mutating func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
        -> Bool
    {
        if context.isSourceFinished || context.isStopping {
            return try demux?.finish(into: &output, context: &context) ?? true
        }
        guard demux == nil else { return false }
        switch context.handover?.input {
        case nil: return true
        case .url: demux = try DemuxStage(arguments: arguments)
        case .socket(let number): demux = try DemuxStage(arguments: arguments, socket: number)
        }
        try demux?.start(context: &context)
        var nothing = PacketBatch(capacity: 1)
        try process(&nothing, into: &output, context: &context)
        return false
    }

    /// The engine calls only a pipeline's first stage again without a deadline.
    var nextDeadline: Instant? { demux.peek { $0.nextDeadline ?? .zero } }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(FFmpegFallbackStage.self, in: $0) }
