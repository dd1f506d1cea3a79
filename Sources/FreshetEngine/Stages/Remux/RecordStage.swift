public import FreshetCore
package import FreshetMedia
internal import FreshetNet
internal import Synchronization

/// `record`: writes the stream to a file that can be played, or to several.
public struct RecordStage: Stage, ~Copyable {
    /// Name, parameters, ports and help.
    public static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "record",
            summary: "records to .ts bit for bit, or to .mkv, .mp4 and others; re-encodes only what it must",
            takes: [.transportStream, .samples, .bytes], gives: .none,
            parameters: [
                StageParameter(
                    "output", .text, default: nil,
                    "the file; may contain strftime fields (%Y-%m-%d) and %05d for the segment number"),
                StageParameter(
                    "format", .text, default: "",
                    "the container, where the file's name says nothing: ts, mkv, mp4, fragmented-mp4, mov, "
                        + "webm, mp3, mp2, aac, ac3, ogg"),
                StageParameter(
                    "segment", .seconds, default: "0",
                    "begin a new file at the first keyframe after so long; 0 for one file"),
                StageParameter(
                    "segment-align", .flag, default: "false",
                    "begin it after each multiple of segment by the local clock, such as on the hour"),
                StageParameter(
                    "index", .text, default: "",
                    "write a list of the files: CSV if its name ends in .csv, else JSON lines"),
                StageParameter(
                    "keep", .seconds, default: "0",
                    "delete the index's files when they are this old, such as 7d; 0: never"),
                StageParameter(
                    "keep-size", .text, default: "",
                    "delete the index's oldest files when all have more than this size, such as 50GB"),
                StageParameter("duration", .seconds, default: "0", "end after so long; 0 for no limit"),
                StageParameter(
                    "streams", .text, default: "",
                    "which streams, as specifiers such as v:0,a:1; left out: all"),
                StageParameter(
                    "rewind", .seconds, default: "0",
                    "in a channel: let viewers go back so far in these segments of MPEG-TS; 0: not at all"),
            ] + OutputReservation.Policy.parameters + TranscodeStage.parameters(mode: "transcode"),
            mayBlock: true, batchInterval: .milliseconds(200),
            example:
                "multicast-receive url=rtp://239.77.1.1:5004 ! reorder ! depacketize ! record output=show.mkv"
        )
        .declaring(.localOutput)
        .declaring(.destination, for: "output")
        .declaring(.retentionLimit, for: "keep", "keep-size", "rewind")
        .declaring(.changeable, for: "keep", "keep-size")
        .with(
            [.records, .countsBytes],
            rules: StageRules(check: check))
    }

    private let recorder: Recorder
    private let isInChannel: Bool
    private var retry: Instant?

    /// A stage with the given parameters; reserves its files and changes nothing on disk.
    public init(arguments: StageArguments) throws(StageError) {
        var options = try RecordStage.options(arguments)
        // A channel restarts by itself, and must not replace what it recorded before.
        if let host = arguments.host {
            options.keepsExisting = true
            options.fileRule = host.fileRule
            options.gapHistory = host.gapHistory
            options.onComplete = { host.add($0) }
        } else if options.writesSidecars {
            throw .usage("record: rewind works only in a channel of freshet serve")
        }
        try self.init(options, arguments: arguments)
    }

    /// A stage that records by `options`, and reports to the channel of `arguments`.
    init(_ options: Recorder.Options, arguments: StageArguments) throws(StageError) {
        var options = options
        if let health = arguments.health {
            options.onWrite = { health.writeCount.add(1, ordering: .relaxed) }
        }
        options.rewindIndex = arguments.host?.rewindIndex
        isInChannel = arguments.host != nil
        recorder = try Recorder(options)
    }

    /// Throws for wrong parameters, without a look at the disk.
    static func check(_ arguments: StageArguments) throws(StageError) {
        try Recorder.check(options(arguments))
    }

    /// The retention of a channel's stage with `arguments`, for while it does not run; `nil` if it has none.
    package static func idleRetention(of arguments: StageArguments, rule: FileRule) -> IdleRetention? {
        guard var options = try? options(arguments) else { return nil }
        options.fileRule = rule
        return IdleRetention(options)
    }

    /// What a stage with `arguments` records.
    package static func options(_ arguments: StageArguments) throws(StageError) -> Recorder.Options {
        var options = Recorder.Options(path: arguments.text("output"))
        options.formatName = arguments.text("format")
        options.segment = arguments.duration("segment") ?? .zero
        options.alignsSegments = arguments.flag("segment-align")
        if options.alignsSegments, options.segment == .zero {
            throw .usage("record: segment-align needs segment")
        }
        options.duration = arguments.duration("duration") ?? .zero
        options.indexPath = arguments.text("index")
        options.streams = arguments.text("streams")
        options.policy = try .init(arguments)
        options.transcoding = try TranscodeStage.options(arguments, mode: "transcode")
        options.retention.age = arguments.duration("keep") ?? .zero
        if arguments.has("keep-size") {
            options.retention.byteCount = try ByteSize.read(
                arguments.text("keep-size"), name: "record: keep-size")
        }
        if options.retention.isSet, options.indexPath.isEmpty || options.segment == .zero {
            throw .usage("record: keep and keep-size need segment and index; only listed files are deleted")
        }
        options.writesSidecars = arguments.duration("rewind") ?? .zero > .zero
        if options.writesSidecars, !options.isRewindable {
            throw .usage("record: rewind needs segment and MPEG-TS, without streams and transcode=all")
        }
        return options
    }

    /// Opens and locks the files whose names are known.
    public mutating func start(context: inout StageContext) throws(StageError) {
        if isInChannel { recorder.skipEarlierGaps(of: context.gaps) }
        try recorder.open()
    }

    /// Writes what comes; leaves what a slow disk has no space for.
    public mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        try takeChanges(from: &context)
        try recorder.take(&input, context: &context)
        // The worker has had no space for it: nothing else may come that would bring it back here.
        retry = input.isEmpty ? nil : context.now + .milliseconds(5)
    }

    /// Ends what time alone ends, and reports what the disk has done.
    public mutating func advance(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        try takeChanges(from: &context)
        try recorder.flushIfDue(now: context.now)
        recorder.report(context: &context)
    }

    private func takeChanges(from context: inout StageContext) throws(StageError) {
        guard let changed = context.takeChangedArguments() else { return }
        try recorder.setRetention(RecordStage.options(changed).retention)
    }

    /// Completes the segment. A later packet begins the next one.
    func interrupt() throws(StageError) { try recorder.interrupt() }

    /// Completes the files; may take several calls.
    public mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        let isDone = try recorder.finish(context: &context)
        retry = isDone ? nil : context.now + .milliseconds(5)
        return isDone
    }

    /// When something is due without new input: soon, while the worker is not at its end.
    public var nextDeadline: Instant? { earliest(retry, recorder.nextDeadline) }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(RecordStage.self, in: $0) }
