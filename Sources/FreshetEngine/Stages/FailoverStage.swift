internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet

/// `failover`: plays a backup source while the stream from upstream is away.
struct FailoverStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "failover", summary: "plays a backup source while the stream is away",
            takes: [.samples, .transportStream], gives: .samples,
            parameters: [
                StageParameter(
                    "backup", .text, default: nil, "a file, which is repeated, or a URL that FFmpeg opens"),
                StageParameter("after", .duration, default: "1s", "how long the stream may be silent"),
            ] + TLSTrust.parameters,
            example:
                "demux input=rtsp://192.0.2.7/ reconnect=true ! failover backup=slate.mp4 ! packetize ! pace "
                + "! udp-send to=rtp://239.77.1.1:5004")
    }

    /// How soon a full demuxer is asked again.
    private static let retryInterval = Nanoseconds.milliseconds(5)
    /// How long the end waits for the backup's thread, which a name lookup can hold.
    private static let stopTimeout = Nanoseconds.seconds(1)

    private let options: MediaInput.Options
    private let timeout: Nanoseconds
    /// Keeps outputs off the backup's files.
    private let files: InputFiles
    private var failover: FailoverSwitch?
    private var thread: BackupThread?
    private var finishLimit: Instant?
    private(set) var nextDeadline: Instant?

    init(arguments: StageArguments) throws(StageError) {
        let location = arguments.text("backup")
        guard location != "-", !URLParts.hasSigner(location), URLParts.scheme(of: location) != "freshet",
            !SAPSource.isOne(location)
        else { throw .usage("the backup must be a file or a URL that FFmpeg opens, not '\(location)'") }
        try FFmpegURL.check(location)
        let timeout = arguments.duration("after") ?? .zero
        guard timeout >= .milliseconds(100) else { throw .usage("backup-after must be 100ms or more") }
        var options = MediaInput.Options(location: location)
        options.fileRule = .current
        options.trust = try TLSTrust(arguments: arguments)
        options.isDemuxed = true
        if !location.contains("://") { options.rounds = nil }
        if URLParts.isListener(location) { options.timeout = .zero }
        // A listener's URL is checked now, though its thread makes it.
        var checked = options
        _ = try RTMPListener.attach(to: &checked)
        (self.options, self.timeout) = (options, timeout)
        files = InputFiles(location, rule: .current)
    }

    /// A file is played from its start each time. Any other backup stays open, so that it can take over at once.
    private var isFile: Bool { options.rounds == nil }

    mutating func start(context: inout StageContext) throws(StageError) {
        if isFile { try options.checkFile() }
        failover = try FailoverSwitch(timeout: timeout, now: context.now)
        try updateBackup(now: context.now)
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        guard let failover else { return }
        // What the source has read ahead is not played after the user has asked to stop.
        if context.isStopping, !input.isEmpty, !input[0].info.flags.delivery.isFromNetwork {
            input.removeAll()
        }
        failover.take(&input, context: &context)
        if !failover.give(into: &output, context: &context) { context.isReadable = false }
        try updateBackup(now: context.now)
        // A frame that waits for its time has a deadline of its own.
        if !input.isEmpty, !output.isFull, !failover.holdsFrame {
            nextDeadline = context.now + FailoverStage.retryInterval
        }
    }

    mutating func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
        -> Bool
    {
        thread?.stop()
        let limit = finishLimit ?? context.now + FailoverStage.stopTimeout
        finishLimit = limit
        let hasGivenAll = failover?.finish(into: &output, context: &context) ?? true
        let isDone = hasGivenAll && (thread?.hasEnded != false || context.now >= limit)
        nextDeadline = isDone ? nil : context.now + FailoverStage.retryInterval
        return isDone
    }

    var pollDescriptor: Int32 { failover?.descriptor ?? -1 }

    private mutating func updateBackup(now: Instant) throws(StageError) {
        guard let failover else { return }
        if isFile, !failover.needsBackup(at: now) {
            if thread != nil { failover.closeFeed() }
            thread = nil
        } else if thread == nil {
            thread = try BackupThread(options, into: failover.makeFeed())
        }
        nextDeadline = failover.deadline(at: now)
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(FailoverStage.self, in: $0) }
