internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet

/// `failover`: plays a backup source while the stream from upstream is away.
///
/// In a channel the backup can change while the stage runs. Until it has had one, the stream passes untouched.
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
                + "! udp-send to=rtp://239.77.1.1:5004"
        )
        .declaring(.source, for: "backup")
        .declaring(.changeable, for: "backup", "after", "ca-file", "insecure")
        .with([.opensMedia, .playsBackup])
    }

    private struct Backup {
        let options: MediaInput.Options
        let timeout: Nanoseconds
        /// Keeps outputs off the backup's files.
        let files: InputFiles
        let notices: [String]

        init(_ arguments: StageArguments, rule: FileRule) throws(StageError) {
            let location = arguments.text("backup")
            guard location != "-", !URLParts.hasSigner(location), URLParts.scheme(of: location) != "freshet",
                !SAPSource.isOne(location)
            else { throw .usage("the backup must be a file or a URL that FFmpeg opens, not '\(location)'") }
            try FFmpegURL.check(location)
            let timeout = arguments.duration("after") ?? .zero
            guard timeout >= .milliseconds(100) else { throw .usage("backup-after must be 100ms or more") }
            var options = MediaInput.Options(location: location)
            options.fileRule = rule
            options.trust = try TLSTrust(arguments: arguments)
            options.isDemuxed = true
            options.isBackup = true
            if !location.contains("://") { options.rounds = nil }
            if URLParts.isListener(location) { options.timeout = .zero }
            // A listener's URL is checked now, though its thread makes it.
            var checked = options
            _ = try RTMPListener.attach(to: &checked)
            notices = FFmpegURL.translateStreamOptions(in: &options)
            self.options = options
            self.timeout = timeout
            files = InputFiles(location, rule: rule)
        }

        /// A file is played from its start each time. Any other backup stays open, so that it can take over at once.
        var isFile: Bool { options.rounds == nil }

    }

    /// How soon a full demuxer is asked again.
    private static let retryInterval = Nanoseconds.milliseconds(5)
    /// How long the end waits for the backup's thread, which a name lookup can hold.
    private static let stopTimeout = Nanoseconds.seconds(1)

    /// The last frames of the source reach a recorder within so long.
    private static let recorderDelay = Nanoseconds.seconds(2)

    private let host: RunHost?
    private var hasPlayedSource = false
    private var backup: Backup?
    private var check: BackupCheck?
    private var wakeup: Wakeup?
    private var past = FailoverSwitch.Past()
    private var failover: FailoverSwitch?
    private var scrambling: ScramblingWatch?
    private var thread: BackupThread?
    private var finishLimit: Instant?
    private(set) var nextDeadline: Instant?

    init(arguments: StageArguments) throws(StageError) {
        host = arguments.host
        backup =
            arguments.text("backup").isEmpty && arguments.host != nil
            ? nil : try Backup(arguments, rule: arguments.fileRule)
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        // A command has a user who can correct the name.
        if host == nil, backup?.isFile == true { try backup?.options.checkFile() }
        do { wakeup = try Wakeup() } catch { throw .failure(error.message) }
        try use(backup, context: &context)
    }

    private mutating func use(_ next: Backup?, context: inout StageContext) throws(StageError) {
        if next?.options.location != backup?.options.location || next?.options.trust != backup?.options.trust
        {
            failover?.closeFeed()
            thread = nil
            check = nil
        }
        backup = next
        guard let next else {
            context.counters[.onBackup] = 0
            context.problem = nil
            return
        }
        for notice in next.notices where thread == nil { context.report(.notice(notice)) }
        if next.isFile, check == nil { check = BackupCheck(next.options) }
        if failover == nil {
            failover = try FailoverSwitch(
                timeout: next.timeout, after: past, wakeup: pollDescriptor, now: context.now)
        }
        failover?.setTimeout(next.timeout)
        try updateBackup(context: &context)
    }

    private mutating func pass(_ input: inout PacketBatch, into output: inout PacketBatch) {
        while !output.isFull, let packet = input.popFirst() {
            past.note(packet)
            output.append(packet)
        }
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        if let changed = context.takeChangedArguments() {
            let next =
                changed.text("backup").isEmpty
                ? nil : try Backup(changed, rule: host?.fileRule ?? .unrestricted)
            try use(next, context: &context)
        }
        let count = output.count
        defer { if output.count > count { noteSide(context: &context) } }
        guard let failover else { return pass(&input, into: &output) }
        if failover.needsBackup(at: context.now), let silence = host?.publishPoint?.partialFrameSilence {
            failover.notePacket(at: context.now - silence)
        }
        // What the source has read ahead is not played after the user has asked to stop.
        if context.isStopping, !input.isEmpty, !input[0].info.flags.delivery.isFromNetwork {
            input.removeAll()
        }
        watchScrambling(of: &input, context: &context)
        failover.take(&input, context: &context)
        if !failover.give(into: &output, context: &context) { context.isReadable = false }
        try updateBackup(context: &context)
        // A frame that waits for its time has a deadline of its own.
        if !input.isEmpty, !output.isFull, !failover.holdsFrame {
            nextDeadline = context.now + FailoverStage.retryInterval
        }
    }

    /// Tells the channel's recording whether the frames that it has just given are the backup's.
    private mutating func noteSide(context: inout StageContext) {
        guard let index = host?.rewindIndex else { return }
        if context.counters[.onBackup] == 0 {
            hasPlayedSource = true
            index.backupSince = .distantFuture
        } else if index.backupSince == .distantFuture {
            index.backupSince = context.now + (hasPlayedSource ? Self.recorderDelay : .zero)
        }
    }

    /// A scrambled source counts as away.
    private mutating func watchScrambling(of input: inout PacketBatch, context: inout StageContext) {
        if scrambling == nil { scrambling = ScramblingWatch() }
        let wasScrambled = scrambling?.isScrambled == true
        scrambling?.take(input, at: context.now)
        let isScrambled = scrambling?.isScrambled == true
        if isScrambled { input.removeAll() }
        guard isScrambled != wasScrambled else { return }
        host?.isSourceScrambled = isScrambled
        if isScrambled { context.report(.notice("cannot play the source: it is scrambled")) }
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

    var pollDescriptor: Int32 { wakeup?.number ?? -1 }

    private mutating func updateBackup(context: inout StageContext) throws(StageError) {
        guard let failover else { return }
        if let backup, !backup.isFile || failover.needsBackup(at: context.now) {
            if thread == nil { thread = try BackupThread(backup.options, into: failover.makeFeed()) }
        } else if thread.take() != nil {
            failover.closeFeed()
        }
        check?.advance(context: &context)
        context.problem = check?.problem ?? failover.backupProblem
        nextDeadline = earliest(failover.deadline(at: context.now), check?.deadline)
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(FailoverStage.self, in: $0) }
