internal import FreshetCore
internal import FreshetMedia

/// `channel-rewind`: records a channel of `freshet serve` into the service's state folder, for viewers who rewind.
struct ChannelRewindStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "channel-rewind",
            summary: "records a channel of freshet serve into the state folder, for viewers who rewind",
            takes: [.transportStream], gives: .none,
            parameters: [StageParameter("rewind", .seconds, default: nil, "how far back viewers can go")],
            mayBlock: true, batchInterval: RecordStage.descriptor.batchInterval,
            example:
                "multicast-receive url=rtp://239.77.1.1:5004 ! reorder ! depacketize ! channel-rewind rewind=2h"
        )
        .declaring(.localOutput)
        .with(
            [.recordsForRewind, .countsBytes], rules: StageRules(outputName: .fixed("rewind"), check: check))
    }

    private let folder: RewindFolder
    private let window: Nanoseconds
    private var recorder: RecordStage

    init(arguments: StageArguments) throws(StageError) {
        guard let folder = arguments.host?.rewindIndex?.folder else {
            throw .usage("channel-rewind works only in a channel of freshet serve")
        }
        let window = arguments.duration("rewind") ?? .zero
        var options = folder.recording(window: window)
        options.writesSidecars = true
        // These segments are not for the log or for hooks.
        options.onComplete = { _ in }
        let recorder = try RecordStage(options, arguments: arguments)
        self.folder = folder
        self.window = window
        self.recorder = recorder
    }

    private static func check(_ arguments: StageArguments) throws(StageError) {
        if arguments.duration("rewind") == .zero { throw .usage("channel-rewind: rewind must not be 0") }
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        try folder.create(window: window)
        try recorder.start(context: &context)
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        try recorder.process(&input, into: &output, context: &context)
    }

    mutating func advance(into output: inout PacketBatch, context: inout StageContext) throws(StageError) {
        try recorder.advance(into: &output, context: &context)
    }

    mutating func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
        -> Bool
    {
        try recorder.finish(into: &output, context: &context)
    }

    var nextDeadline: Instant? { recorder.nextDeadline }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(ChannelRewindStage.self, in: $0) }
