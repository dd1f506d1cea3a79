internal import FreshetCore
internal import FreshetMedia

/// `select`: demuxes MPEG-TS on a thread of its own, and gives the frames of some tracks.
struct SelectStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "select", summary: "takes tracks out of MPEG-TS, as coded frames",
            takes: .transportStream, gives: .samples,
            parameters: [
                StageParameter("streams", .text, default: nil, "which streams, as specifiers such as v:0,a:1")
            ],
            example:
                "udp-receive url=udp://127.0.0.1:5004 ! select streams=a:0 ! packetize ! udp-send to=rtp://239.77.1.1:5004"
        )
    }

    /// It re-encodes nothing.
    private var body: TranscodeStage

    init(arguments: StageArguments) throws(StageError) {
        let options = try TranscodeOptions(.off, videoRate: nil, audioRate: nil)
        body = TranscodeStage(
            try TranscodeThread(options, formatName: "ts", selecting: arguments.text("streams")))
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        try body.process(&input, into: &output, context: &context)
    }

    mutating func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
        -> Bool
    {
        try body.finish(into: &output, context: &context)
    }

    var nextDeadline: Instant? { body.nextDeadline }
    var pollDescriptor: Int32 { body.pollDescriptor }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(SelectStage.self, in: $0) }
