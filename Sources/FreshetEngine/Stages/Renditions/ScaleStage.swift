internal import FreshetCore
internal import FreshetMedia
internal import FreshetWire

/// `scale`: makes the renditions of a transport stream. It never holds its input up.
struct ScaleStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "scale",
            summary: "makes scaled copies of a stream that comes in real time; rendition takes one of them",
            takes: .transportStream, gives: .transportStream,
            parameters: [
                StageParameter(
                    "renditions", .text, default: nil, "heights and bit rates, such as 720p:2M,360p:600k")
            ],
            example: "demux input=a.ts ! packetize ! pace ! depacketize ! scale renditions=360p:600k ! stdout"
        )
        .with(.scales)
    }

    private let plans: [RenditionPlan]
    private var thread: ScaleThread?
    private(set) var nextDeadline: Instant?

    init(arguments: StageArguments) throws(StageError) {
        plans = try RenditionPlan.list(arguments.text("renditions"))
    }

    mutating func start(context: inout StageContext) throws(StageError) { thread = try ScaleThread(plans) }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        thread?.take(&input, context: &context)
        if thread?.give(into: &output, context: &context) != true { context.isReadable = false }
    }

    mutating func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
        -> Bool
    {
        nextDeadline = context.now + .milliseconds(5)
        return thread?.finish(into: &output, context: &context) ?? true
    }

    var pollDescriptor: Int32 { thread?.descriptor ?? -1 }
}

/// `rendition`: passes one of the streams that `scale` gives.
struct RenditionStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "rendition", summary: "after scale: passes one of its renditions", takes: .transportStream,
            gives: .transportStream,
            parameters: [
                StageParameter(
                    "name", .text, default: nil, "an entry of scale's renditions, such as 360p:600k")
            ],
            example:
                "demux input=a.ts ! packetize ! pace ! depacketize ! scale renditions=720p:2M,360p:600k ! "
                + "rendition name=360p:600k ! stdout")
    }

    private let height: Int

    init(arguments: StageArguments) throws(StageError) {
        height = try RenditionPlan(arguments.text("name")).rendition.height ?? 0
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        while !output.isFull, let packet = input.popFirst() {
            if packet.info.ssrc == height { output.append(packet) }
        }
    }
}

@section("freshet_stages") @used
private let scaleRegistration: StageRegistration = { register(ScaleStage.self, in: $0) }
@section("freshet_stages") @used
private let renditionRegistration: StageRegistration = { register(RenditionStage.self, in: $0) }
