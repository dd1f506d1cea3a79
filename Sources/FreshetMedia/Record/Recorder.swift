import CFFmpeg
public import FreshetCore
import FreshetWire
import Glibc

/// Records a stream to files, in the container that the file's name or `format=` asks for.
///
/// A transport stream into `.ts` is written byte for byte, without FFmpeg. Into any other container it is
/// remuxed; samples are muxed directly. A track that the container cannot carry is re-encoded.
/// Every file can be read up to its last half second, whatever ends the process, so MP4 and QuickTime have fragments.
public final class Recorder {
    /// What to record to.
    public struct Options: Sendable {
        /// The file's path; may have strftime's patterns, and `%05d` for the file's number.
        public var path: String
        /// The container; "" takes it from the path.
        public var formatName = ""
        /// Begin a new file at the first keyframe after so long; zero for one file.
        public var segment = Nanoseconds.zero
        /// Begin a new file at the first keyframe after each multiple of ``segment`` by the local clock instead.
        package var alignsSegments = false
        /// Ask for the end after so long; zero for no limit.
        public var duration = Nanoseconds.zero
        /// Which streams, by FFmpeg's stream specifiers joined by ","; "" for all.
        public var streams = ""
        /// Where to list the files as they are completed; "" for nowhere.
        public var indexPath = ""
        /// Fail if the file exists. By default it is kept, and the recording gets the next free name.
        public var noOverwrite: Bool {
            get { policy == .refuse }
            set { policy = newValue ? .refuse : .keep }
        }
        /// What happens to a file that was named exactly, and exists.
        package var policy = OutputReservation.Policy.keep
        /// Which tracks are re-encoded.
        package var transcoding = TranscodeOptions.auto
        /// Which of the listed files are kept.
        package var retention = RetentionLimits()
        /// It is a channel's, which starts again by itself: no name is exact, and no ``policy`` replaces a file.
        package var keepsExisting = false
        /// Which files may be written and deleted.
        package var fileRule = FileRule.unrestricted
        /// Gets each file when it is complete and on the disk, on any thread. Without it, a status line names the file.
        package var onComplete: (@Sendable (RecordedFile) -> Void)?

        /// Gets the gaps of a channel's recording.
        package var gapHistory: GapHistory?
        /// Is called after each write to a file, on any thread.
        package var onWrite: (@Sendable () -> Void)?

        /// The index of the channel that records. Each segment of MPEG-TS is marked with its protection.
        package var rewindIndex: RewindIndex?
        /// Such a segment also gets a sidecar, and is added to that index.
        package var writesSidecars = false

        /// True when MPEG-TS is recorded as it is, in segments.
        package var isRewindable: Bool {
            segment > .zero && streams.isEmpty && transcoding.mode != .all
                && (try? Recorder.container(self).isTransportStream) == true
        }

        var pattern: FileNamePattern { FileNamePattern(path, isSegmented: segment.count > 0) }

        /// A recording to `path`.
        public init(path: String) { self.path = path }
    }

    private enum Mode {
        case undecided
        case stream(StreamRecording)
        case frames(FrameWriter, FFmpeg)
        case remux(RemuxWorker, FrameWriter)
        /// An outage has ended the worker. The next packet starts another.
        case interruptedRemux(FrameWriter)

        var pipe: BytePipe? { if case .remux(let worker, _) = self { worker.pipe } else { nil } }
    }

    /// How often the notices of the disk's threads are fetched while no packet comes.
    private static let reportInterval = Nanoseconds.seconds(1)
    /// A stream that has been silent for so long has ended or paused, and is not in the middle of a frame.
    private static let pauseInterval = Nanoseconds.milliseconds(500)

    private let options: Options
    private let container: MediaContainer
    private let board = NoticeBoard()
    private let files: RecordingFiles
    private let catalog: RecordingCatalog
    private let gaps: GapWatch
    // Unchecked exclusivity: touched by the stage's own thread only.
    @exclusivity(unchecked) private var mode = Mode.undecided
    @exclusivity(unchecked) private var selection: SampleSelection
    @exclusivity(unchecked) private var isComplete = false
    /// `nil` until the recorder is opened.
    @exclusivity(unchecked) private var disk: RecordingDisk?
    @exclusivity(unchecked) private var reportDeadline = Instant.zero
    @exclusivity(unchecked) private var durationTimer: DurationTimer?
    /// Set for a segmented recording of frames or of a transport stream. Other bytes cannot be cut.
    @exclusivity(unchecked) private var outage: OutageTimer?
    @exclusivity(unchecked) private var lastArrival = Instant.zero
    /// An outage has ended the last file.
    @exclusivity(unchecked) private var isInterrupted = false
    /// The first packet of the input has been looked at, and waits for the worker.
    @exclusivity(unchecked) private var isFirstSeen = false
    /// The clock has ended the recording before the stream has reached its duration.
    private var isOverdue = false
    /// The first of the complete files, and how many there are.
    private var written: (path: String, count: Int)?

    /// A recorder that has written nothing. Fails when `format=` is unknown, or a file may not be written.
    public init(_ options: Options) throws(StageError) {
        self.options = options
        selection = SampleSelection(options.streams)
        gaps = GapWatch(history: options.gapHistory)
        container = try Recorder.container(options)
        files = try RecordingFiles(options) { [board] in board.post([$0]) }
        catalog = try RecordingCatalog(options, isExact: files.isExact) { [board] in board.post([$0]) }
        catalog.onComplete = { [board, onComplete = options.onComplete] file in
            onComplete?(file)
            board.post(file)
        }
        if let onComplete = options.onComplete { catalog.onRecovered = onComplete }
        if options.duration > .zero {
            // A channel would only start again.
            durationTimer = DurationTimer(duration: options.duration, waitsForStream: options.keepsExisting)
        }
    }

    /// Throws for a path or a format that no recorder takes.
    package static func check(_ options: Options) throws(StageError) { _ = try container(options) }

    private static func container(_ options: Options) throws(StageError) -> MediaContainer {
        if options.path.isEmpty { throw .usage("record needs the path of a file") }
        if options.path == "-" {
            throw .usage("record writes files; to send a stream on to another program use watch … --out -")
        }
        if options.path.contains("://") {
            throw .usage(
                "\(options.path) is not the path of a file; watch … --out sends a stream on to rtp://, rist:// and "
                    + "udp://, and serves it at http://ADDRESS:PORT")
        }
        if options.formatName.isEmpty {
            if let fileExtension = MediaContainer.foreignExtension(of: options.path) {
                throw .usage(
                    "\(options.path): .\(fileExtension) is not written here; format= takes "
                        + MediaContainer.names.joined(separator: ", "))
            }
            return MediaContainer.ofFile(options.path) ?? .transportStream
        } else {
            return try MediaContainer(named: options.formatName)
        }
    }

    /// Opens and locks the files whose names are known, so that a second recorder is refused before a packet comes.
    public func open() throws(StageError) {
        _ = try openDisk()
        // A channel's recording is retried. On a full disk it must not seem to work until its first write.
        guard options.keepsExisting, (try? files.checkSpace()) == nil else { return }
        // Retention may free some space.
        while !hasDiskCaughtUp {}
        try files.checkSpace()
    }

    /// The pipeline has run without it until now.
    package func skipEarlierGaps(of gaps: StreamGaps?) { self.gaps.skipReports(of: gaps) }

    /// Keeps the files by other `limits` from now on.
    package func setRetention(_ limits: RetentionLimits) throws(StageError) {
        try openDisk().setRetention(limits)
    }

    private func openDisk() throws(StageError) -> RecordingDisk {
        if let disk { return disk }
        let opened = try RecordingDisk(files, catalog, ledger: gaps.ledger) { [board] in board.post([$0]) }
        disk = opened
        return opened
    }

    /// Takes packets of `input`; leaves what it has no space for.
    public func take(_ input: inout PacketBatch, context: inout StageContext) throws(StageError) {
        if !input.isEmpty, !isComplete {
            gaps.begin(with: input[0], followsOutage: exchange(&isInterrupted, with: false), context: context)
        }
        if case .stream(let recording) = mode { take(&input, to: recording, context: &context) }
        while var packet = input.popFirst() {
            if isComplete { continue }
            if case .undecided = mode {
                try decide(packet)
                durationTimer?.begin(now: context.now)
                durationTimer?.isSegmented = context.gaps?.timing == .segmented
            }
            if case .interruptedRemux(let writer) = mode {
                gaps.noteNewDemuxer()
                try remux(to: writer, isTransportStream: true)
            }
            let byteCount = packet.byteCount
            outage?.note(packet, now: context.now)
            switch mode {
            case .undecided, .interruptedRemux:
                break
            case .stream(let recording):
                gaps.take(packet)
                recording.write(packet, now: context.now)
                isComplete = recording.isComplete
            case .frames(let writer, let ffmpeg):
                if let event = FrameEvent.take(from: &packet, ffmpeg),
                    let kept = try selection.apply(to: event, ffmpeg)
                {
                    gaps.take(kept, arrival: packet.info.arrival)
                    isComplete = try !writer.take(kept)
                }
            case .remux(let worker, _):
                if !exchange(&isFirstSeen, with: false) { gaps.take(packet, pipe: worker.pipe) }
                if try !worker.write(&packet, waiting: 20) {
                    isFirstSeen = true
                    context.counters.add(.bytesIn, byteCount - packet.byteCount)
                    input.prepend(packet)
                    report(context: &context)
                    return
                }
            }
            context.counters.add(.packetsIn)
            context.counters.add(.bytesIn, byteCount)
            lastArrival = context.now
        }
        try flushIfDue(now: context.now)
        report(context: &context)
    }

    private func take(
        _ input: inout PacketBatch, to recording: StreamRecording, context: inout StageContext
    ) {
        while !isComplete, let packet = input.popFirst() {
            outage?.note(packet, now: context.now)
            gaps.take(packet)
            recording.write(packet, now: context.now)
            isComplete = recording.isComplete
            context.counters.add(.packetsIn)
            context.counters.add(.bytesIn, packet.byteCount)
        }
    }

    /// When ``flushIfDue(now:)`` is wanted.
    public var nextDeadline: Instant? {
        earliest(outage?.deadline, earliest(durationTimer?.deadline, disk == nil ? nil : reportDeadline))
    }

    /// Throws if the disk has failed, and ends a segment whose input has stopped.
    public func flushIfDue(now: Instant) throws(StageError) {
        try disk?.check()
        if outage?.hasExpired(now: now) == true { try interrupt() }
    }

    /// Completes the segment, as at an outage. A later packet begins the next one.
    package func interrupt() throws(StageError) {
        while try !completeFiles() {}
        isInterrupted = true
        if case .remux(_, let writer) = mode { mode = .interruptedRemux(writer) }
    }

    /// Completes the files; false when the worker needs more time: call again.
    public func finish(context: inout StageContext) throws(StageError) -> Bool {
        defer { report(context: &context) }
        outage = nil
        let isCutShort = context.isStopping && context.now - lastArrival < Recorder.pauseInterval
        gaps.finish(isOverdue: isOverdue, pipe: mode.pipe, context: context)
        guard try completeFiles(isCutShort: isCutShort) else { return false }
        disk?.enterLastGaps()
        guard hasDiskCaughtUp else { return false }
        try disk?.check()
        if case .undecided = mode { throw .failure("nothing came: \(options.path) was not written") }
        guard disk?.hasBegun == true else { throw .failure("no frame came: \(options.path) was not written") }
        report(context: &context)
        if !options.keepsExisting, let verdict = verdict(context.gaps) { context.gaps?.add(verdict) }
        return true
    }

    private func verdict(_ stream: StreamGaps?) -> StreamGaps.Verdict? {
        guard let (path, count) = written else { return nil }
        let tally = gaps.ledger.tally
        let name = count == 1 ? path : "the recording in \(count) files from \(path) on"
        let line =
            tally.count == 0 && stream?.mayLackBeginning == true
            ? "\(name) may lack its beginning; nothing else is missing"
            : tally.verdict(on: name, namesLast: count == 1 || tally.recent.last?.time != nil)
        return StreamGaps.Verdict(line: line, isWhole: tally.count == 0)
    }

    /// True when the disk has done all that it was given, after waiting a little for that.
    var hasDiskCaughtUp: Bool { disk?.isDone(waiting: .milliseconds(100)) ?? true }

    /// Writes what demuxer and encoders still hold, and completes the open files; false when the worker needs more time.
    private func completeFiles(isCutShort: Bool = false) throws(StageError) -> Bool {
        switch mode {
        case .undecided, .interruptedRemux: break
        case .stream(let recording): recording.finish()
        case .frames(let writer, _): try writer.finish()
        case .remux(let worker, _): return try worker.finish(waiting: 100, isCutShort: isCutShort)
        }
        return true
    }

    /// Reports the notices that have gathered, and asks for the end when the recording is complete.
    public func report(context: inout StageContext) {
        for file in board.takeFiles() {
            if options.onComplete == nil { context.reportStatus(["wrote \(file.summary)"]) }
            outage?.beginSegment(now: context.now)
            written = (written?.path ?? file.path, (written?.count ?? 0) + 1)
        }
        reportDeadline = context.now + Recorder.reportInterval
        // A file of MPEG-TS keeps the times of the stream, but any other would lose the pause at its end.
        if case .stream = mode {} else { outage?.mayStandStill = gaps.mayStandStill(context.gaps) }
        let packetCount = context.counters[.packetsIn]
        if durationTimer?.hasExpired(
            packetCount: packetCount, progress: disk?.progress ?? 0, now: context.now) == true,
            !isComplete
        {
            (isComplete, isOverdue) = (true, true)
            board.post(["the duration is over by the clock, and the stream brings no more"])
        }
        let (notices, isWorkComplete) = board.take()
        for notice in notices { context.report(.notice(notice)) }
        if isWorkComplete { isComplete = true }
        if isComplete { context.requestStop() }
    }

    /// True when `bytes` begin with an RTP header, and MPEG-TS follows.
    private static func isRTP(_ bytes: RawSpan) -> Bool {
        guard let header = RTPHeader(parsing: bytes), header.payloadByteCount >= TSPacket.byteCount else {
            return false
        }
        return header.hasTransportStreamType && bytes.uint8(at: header.headerByteCount) == TSPacket.syncByte
    }

    private func decide(_ first: borrowing Packet) throws(StageError) {
        if Recorder.isRTP(first.bytes) {
            throw .usage(
                "record gets RTP packets with their headers; put reorder ! depacketize behind their source")
        }
        let disk = try openDisk()
        if options.segment.count > 0, first.unsafeAttachment != nil || isTransportStream(first.bytes) {
            outage = OutageTimer(segment: options.segment)
        }
        if first.unsafeAttachment != nil {
            if options.writesSidecars { throw .usage("record: rewind needs MPEG-TS; put remux in front") }
            let ffmpeg = try FFmpeg.load()
            mode = .frames(writer(ffmpeg, to: disk), ffmpeg)
            return
        }
        if container.isTransportStream, options.streams.isEmpty, options.transcoding.mode != .all {
            if let notice = options.transcoding.unusedRates(encoded: []) { board.post([notice]) }
            var plain = StreamRecording.Options()
            plain.segmentMicroseconds = options.segment.count / 1000
            plain.isAligned = options.alignsSegments
            plain.durationNanoseconds = options.duration.count
            plain.isListed = !options.indexPath.isEmpty
            if let index = options.rewindIndex, options.isRewindable {
                plain.sidecars = SidecarRecorder(
                    for: index, writesSidecars: options.writesSidecars, rule: options.fileRule)
            }
            mode = .stream(StreamRecording(plain, disk: disk))
            return
        }
        try remux(to: writer(try FFmpeg.load(), to: disk), isTransportStream: isTransportStream(first.bytes))
    }

    private func remux(to writer: FrameWriter, isTransportStream: Bool) throws(StageError) {
        // The worker opens the file only when it has probed the stream.
        if outage != nil { disk?.nextSeconds = time(nil) }
        let worker = try RemuxWorker(
            FFmpeg.load(), name: "the stream", isTransportStream: isTransportStream, streams: options.streams,
            writer: writer, board: outage == nil ? nil : board)
        mode = .remux(worker, writer)
        gaps.noteRemuxing()
    }

    private func writer(_ ffmpeg: FFmpeg, to disk: RecordingDisk) -> FrameWriter {
        var frames = FrameRecording.Options(container: container)
        frames.segmentMicroseconds = options.segment.count / 1000
        frames.isAligned = options.alignsSegments
        frames.durationMicroseconds = options.duration.count / 1000
        let recording = FrameRecording(ffmpeg, frames, disk: disk, board: board)
        let transcoder = Transcoder(options.transcoding, for: container, into: recording)
        if container.isAudioOnly { return transcoder }
        let audio: KeyframeStart.EarlyAudio = container.isMP4 ? .keptUnderKeyframe : .kept
        let start = KeyframeStart(into: transcoder, earlyAudio: options.duration > .zero ? .leftOut : audio)
        let ledger = gaps.ledger
        start.onLoss = { ledger.add(.init(cause: .outage, length: $0), behind: nil) }
        return start
    }
}
