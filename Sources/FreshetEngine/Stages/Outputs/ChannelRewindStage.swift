internal import FreshetCore
internal import FreshetMedia
internal import Synchronization

/// `channel-rewind`: records a channel of `freshet serve` into the service's state folder, for viewers who rewind.
///
/// It pauses once the channel's backup has played for a while, so that a slate does not fill the disk.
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
        .declaring(.retentionLimit, for: "rewind")
        .with(
            [.recordsForRewind, .countsBytes],
            rules: StageRules(
                outputName: .fixed("rewind"),
                check: check))
    }

    /// So much of the backup is recorded.
    private static let backupLimit = Nanoseconds.seconds(180)

    private let index: RewindIndex
    private let folder: RewindFolder
    private let health: StageHealth?
    private var recorder: RecordStage
    private var isPaused = false

    init(arguments: StageArguments) throws(StageError) {
        guard let index = arguments.host?.rewindIndex, let folder = index.folder else {
            throw .usage("channel-rewind works only in a channel of freshet serve")
        }
        let window = arguments.duration("rewind") ?? .zero
        var options = folder.recording(window: window)
        options.writesSidecars = true
        // These segments are not for the log or for hooks.
        options.onComplete = { _ in }
        let recorder = try RecordStage(options, arguments: arguments)
        self.folder = folder
        self.index = index
        health = arguments.health
        self.recorder = recorder
    }

    private static func check(_ arguments: StageArguments) throws(StageError) {
        if arguments.duration("rewind") == .zero { throw .usage("channel-rewind: rewind must not be 0") }
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        try folder.create()
        try recorder.start(context: &context)
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        guard context.now - Self.backupLimit >= index.backupSince else {
            isPaused = false
            return try recorder.process(&input, into: &output, context: &context)
        }
        if !exchange(&isPaused, with: true) {
            try recorder.interrupt()
            context.report(.notice("the backup goes on, so the recording for rewind waits for the source"))
        }
        input.removeAll()
        // It has not stalled.
        health?.writeCount.add(1, ordering: .relaxed)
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
