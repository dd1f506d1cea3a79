internal import FreshetCore
internal import FreshetGateway
internal import FreshetMedia
internal import FreshetWire

/// `channel-serve`: gives the stream to the HTTP clients of a channel of `freshet serve`.
struct ChannelServeStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "channel-serve",
            summary: "gives the stream to the HTTP clients of a channel of freshet serve",
            takes: [.transportStream, .bytes], gives: .none,
            parameters: [
                StageParameter(
                    "rendition", .text, default: "", "the entry of scale's renditions that the stream is")
            ], mayRunLate: true,
            example: "multicast-receive url=rtp://239.77.1.1:5004 ! reorder ! depacketize ! channel-serve"
        )
        .declaring(.localOutput)
        .with(
            [.servesHTTP, .servesChannel, .countsBytes, .neverFails],
            rules: StageRules(outputName: .fixed("http"), destination: { SentRendition.tree(of: "", $0) }))
    }

    private let board: StreamBoard
    private var writer: StreamWriter

    init(arguments: StageArguments) throws(StageError) {
        guard let host = arguments.host else {
            throw .usage("channel-serve works only in a channel of freshet serve; use http-serve here")
        }
        let name = arguments.text("rendition")
        let plan = name.isEmpty ? nil : try RenditionPlan(name)
        board = plan.map { host.board.makeBoard(of: $0.rendition) } ?? host.board
        writer = StreamWriter(to: board, peakVideoRate: plan?.bitRate)
    }

    /// Takes everything that comes, whatever clients do.
    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        if input.isEmpty { return }
        writer.write(&input, context: &context)
        context.needsLowDelay = board.pageCount(of: .source) > 0
        board.wakeClients()
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(ChannelServeStage.self, in: $0) }
