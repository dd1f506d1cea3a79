import CFFmpeg
import FreshetCore

/// Writes coded frames to a recording's files. A new file begins at the first keyframe after each segment's length, and
/// where a track changes or begins in a way that the container cannot follow.
///
/// Around a cut several files are open. Frames decoded before the cut go to the old one, wherever they stand in the stream,
/// until every track is past it or the leading one is two seconds ahead. A video stays in the file that has its last
/// keyframe, so that every picture can be decoded.
final class FrameRecording: FrameWriter {
    /// What to record to.
    struct Options {
        var container: MediaContainer
        var segmentMicroseconds: Int64 = 0
        /// Segments end by the local clock.
        var isAligned = false
        var durationMicroseconds: Int64 = 0
    }

    /// What is known of one track.
    private struct Track {
        /// Its latest decoding time.
        var latest = Int64.min
        /// For video: the file that has its last keyframe, and where it can be decoded from.
        var home: MuxedFile?
        var start = DecodableStart()
    }

    /// How far a track may be behind the leading one, in microseconds, before a file is completed without it.
    static let longestLag: Int64 = 2_000_000
    /// A track that is so far behind has stopped, and is not waited for at a cut.
    private static let stopTimeout: Int64 = 5_000_000
    private static let keyframeTimeout = StreamCutter.keyframeTimeoutMicroseconds
    private static let openFileLimit = 32

    private let ffmpeg: FFmpeg
    private let options: Options
    private let disk: RecordingDisk
    private let board: NoticeBoard
    private var format = MediaFormat([], .init())
    private var timeline = Timeline()
    /// The open files, oldest first. They are completed in this order.
    private var parts: [MuxedFile] = []
    /// The last format that the newest file could carry, once there is one that it cannot.
    private var outdated: MediaFormat?
    /// The first file, also after an outage, until its time of day is known.
    private weak var unsettled: MuxedFile?
    private var tracks: [Track] = []
    /// The recording's first decoding time.
    private var first: Int64?
    /// Subtitles and data that have come before the first video or audio frame.
    private var earlySubtitles: ArraySlice<(sample: Sample, time: Int64)> = []
    private var reported: Set<String> = []
    private var isComplete = false
    private var lastFlush: Int64 = 0
    private var alignment: SegmentAlignment?

    /// A recording to `disk` that has written nothing. It posts its notices on `board`, and marks that when its duration
    /// is reached.
    init(_ ffmpeg: FFmpeg, _ options: Options, disk: RecordingDisk, board: NoticeBoard) {
        self.ffmpeg = ffmpeg
        self.options = options
        self.disk = disk
        self.board = board
        if options.isAligned { alignment = SegmentAlignment(lengthMicroseconds: options.segmentMicroseconds) }
    }

    override func take(_ event: FrameEvent) throws(StageError) -> Bool {
        switch event {
        case .format(let format): try begin(format)
        case .frame(let sample): if !isComplete { try write(sample) }
        case .notice(let text): board.post([text])
        }
        let now = SilenceTimeout.now()
        if now - lastFlush >= GatheredWriter.interval.count {
            lastFlush = now
            for part in parts { part.muxer.flush() }
            backdateFirstFile()
        }
        if isComplete {
            disk.ledger.close()
            board.markComplete()
        }
        return !isComplete
    }

    /// Completes the files. A later frame begins the next one.
    override func finish() throws(StageError) {
        backdateFirstFile()
        while !parts.isEmpty { try completeOldest() }
        outdated = nil
    }

    /// The first frames wait until the stream is probed, and for a keyframe.
    private func backdateFirstFile() {
        guard let part = unsettled else { return }
        disk.backdate(part.file, played: part.end - part.start)
        if parts.count > 1 || part.end - part.start > FrameRecording.stopTimeout { unsettled = nil }
    }

    private func begin(_ next: MediaFormat) throws(StageError) {
        tracks = next.predecessors(in: format.tracks).map { $0.map { tracks[$0] } ?? Track() }
        timeline.begin(next)
        earlySubtitles = []
        for part in parts.dropLast() { part.muxer.bind(next) }
        if let newest = parts.last {
            outdated = try newest.muxer.follow(next) ? nil : outdated ?? format
            report(newest.muxer)
        }
        format = next
        for index in tracks.indices where tracks[index].home?.muxer.takes(track: index) == false {
            tracks[index] = Track(latest: tracks[index].latest)
        }
    }

    private func write(_ sample: Sample) throws(StageError) {
        let track = sample.track
        let placement = timeline.place(sample)
        let decode = placement.decode
        guard format.tracks[track].movesClock || !format.tracks.contains(where: \.movesClock) else {
            return try write(subtitle: sample, at: decode)
        }
        tracks[track].latest = decode
        guard isDecodable(sample) else { return }
        if let newest = parts.last { disk.enterGaps(in: newest.file, at: newest.end - newest.start) }
        let excess = decode - (first ?? decode) - options.durationMicroseconds
        if options.durationMicroseconds > 0, excess >= 0 {
            // Tracks that are behind still have frames for the time before.
            isComplete = isPast(decode - excess)
            return
        }
        var part: MuxedFile
        if let newest = parts.last, outdated == nil {
            part = newest
        } else {
            part = try openForFormat(at: placement)
        }
        let isLeading = track == leadingTrack(of: part)
        if isLeading, part.start == first, decode < part.start {
            // A frame of another track stood in front of it, which is decoded later.
            part.start = decode
            first = decode
        }
        let hasBegun = tracks[track].home != nil || !format.tracks[track].isVideo
        if isLeading, hasBegun, endsBefore(sample, at: decode, part) {
            part = try cut(after: part, at: decode)
            tracks[track].home = nil
        }
        while let early = earlySubtitles.popFirst() { try write(subtitle: early.sample, at: early.time) }
        // What is so much older than all files belongs to one that is complete: the last frames of a track that fell
        // silent come when the stream ends.
        if decode < parts[0].start - FrameRecording.longestLag, parts[0].start != first { return }
        if format.tracks[track].isVideo {
            if sample.isKeyframe || tracks[track].home == nil { tracks[track].home = part }
            part = tracks[track].home ?? part
        } else if !isLeading {
            // What the leading track brings is the new file's, even if its clock steps back a little.
            part = self.part(at: decode, for: track) ?? part
        }
        try put(sample, until: decode + placement.duration, in: part)
        try completeEndedParts()
    }

    /// True when `part` is to end before `sample` of its leading track.
    private func endsBefore(_ sample: Sample, at decode: Int64, _ part: MuxedFile) -> Bool {
        let size = part.byteCount + Int64(sample.bytes.count)
        part.isFull = size >= disk.sizeLimit.soft && part.frameByteCount > 0
        if part.isFull, size >= disk.sizeLimit.hard { return true }
        if alignment?.hasPassed() == true || part.isFull { part.cutRequest = part.cutRequest ?? decode }
        let hasLength = options.segmentMicroseconds > 0 && !options.isAligned
        let due = min(part.cutRequest ?? .max, hasLength ? part.start + options.segmentMicroseconds : .max)
        // A file ends with its last frame, so it would lose the length of a still screen before the cut.
        if decode >= due, part.stillEnd == nil, decode - part.end > 1_000_000, mayBeStill {
            part.stillEnd = decode
        }
        let earliest = max(due, part.stillEnd.map { $0 + 1 } ?? due)
        return decode - (sample.isKeyframe ? 0 : FrameRecording.keyframeTimeout) >= earliest
    }

    /// Without audio, a picture lasts until the next one, however late that is.
    private var mayBeStill: Bool { !format.tracks.contains(where: \.isAudio) }

    /// False for a picture that is left out, since it cannot be decoded.
    private func isDecodable(_ sample: Sample) -> Bool {
        let frame = TrackFrame(sample, in: format)
        guard frame.track.isVideo, !options.container.isAudioOnly else { return true }
        let isAdmitted = tracks[sample.track].start.admits(frame)
        if !isAdmitted { reportOnce("pictures that need an earlier keyframe than the file has are left out") }
        if tracks[sample.track].start.isAtOpenGOP, frame.track.codec == AV_CODEC_ID_H264,
            !options.container.isTransportStream
        {
            reportOnce(
                "the video has open GOPs, which Chromium may refuse to play; --transcode all closes them")
        }
        return isAdmitted
    }

    private func reportOnce(_ notice: String) { if reported.insert(notice).inserted { board.post([notice]) } }

    /// Subtitles and data neither begin nor end a file.
    private func write(subtitle sample: Sample, at time: Int64) throws(StageError) {
        guard !parts.isEmpty, outdated == nil else {
            earlySubtitles = earlySubtitles.suffix(255) + [(sample, time)]
            return
        }
        if options.durationMicroseconds > 0, time - (first ?? time) >= options.durationMicroseconds { return }
        if let part = part(at: time, for: sample.track) { try put(sample, until: .min, in: part) }
    }

    /// The file for a frame of `track` at `time`, among those that take the track.
    private func part(at time: Int64, for track: Int) -> MuxedFile? {
        let due = parts.lastIndex { $0.start <= time } ?? 0
        return parts[due...].first { $0.muxer.takes(track: track) }
    }

    private func put(_ sample: Sample, until end: Int64, in part: MuxedFile) throws(StageError) {
        if part.muxer.takes(track: sample.track) { part.end = max(part.end, end) }
        part.frameByteCount += Int64(sample.bytes.count)
        try part.muxer.write(sample)
        report(part.muxer)
    }

    private func report(_ muxer: MediaMuxer) {
        if muxer.notices.isEmpty { return }
        board.post(muxer.notices)
        muxer.notices.removeAll()
    }

    private var furthest: Int64 { tracks.lazy.map(\.latest).max() ?? .min }

    /// True for a track that has brought nothing for a while, or nothing since `part` began.
    private func hasStopped(_ track: Int, in part: MuxedFile) -> Bool {
        let latest = tracks[track].latest == .min ? part.start : tracks[track].latest
        return latest + FrameRecording.stopTimeout < furthest
    }

    /// The track that segments are cut by: the first video that has not stopped, or else the first other such track.
    private func leadingTrack(of part: MuxedFile) -> Int {
        let usual = part.muxer.leadingTrack
        guard hasStopped(usual, in: part) else { return usual }
        let running = tracks.indices.filter {
            format.tracks[$0].movesClock && part.muxer.takes(track: $0) && !hasStopped($0, in: part)
        }
        return running.first { format.tracks[$0].isVideo } ?? running.first ?? usual
    }

    /// True when every track, or the leading one by two seconds, is past `cut`.
    private func isPast(_ cut: Int64) -> Bool {
        furthest > cut + FrameRecording.longestLag
            || zip(format.tracks, tracks).allSatisfy { !$0.movesClock || $1.latest >= cut }
    }

    /// Opens the next segment. Older ones than `part` are completed, unless a running video is still written to them.
    private func cut(after part: MuxedFile, at decode: Int64) throws(StageError) -> MuxedFile {
        // The last picture is shown until the cut.
        if mayBeStill { part.end = max(part.end, decode) }
        try completeBeforeCut()
        let next = try open(
            at: decode,
            .init(container: options.container, zeroMicroseconds: decode, examples: part.muxer.examples),
            reason: part.isFull ? disk.sizeLimit.reason : nil)
        next.muxer.notices.removeAll()
        return next
    }

    private func completeBeforeCut() throws(StageError) {
        while parts.count > 1 {
            let isAwaited = tracks.indices.contains {
                tracks[$0].home === parts[0] && !hasStopped($0, in: parts[0])
            }
            guard !isAwaited || parts.count >= FrameRecording.openFileLimit else { return }
            try completeOldest()
        }
    }

    /// Opens the first file, or the one for a format that the newest file cannot carry.
    private func openForFormat(at placement: Timeline.Placement) throws(StageError) -> MuxedFile {
        // A medium starts with what is shown first; one that is joined in its middle starts there.
        let start = format.medium.startMicroseconds + placement.shift
        let isAtStart = abs(placement.decode - start) < 2_000_000
        let muxing = MediaMuxer.Options(
            container: options.container, zeroMicroseconds: isAtStart ? start : placement.decode,
            marksPriming: isAtStart)
        try completeBeforeCut()
        let changes = outdated.take().map(format.changes(since:))
        let part = try open(at: placement.decode, muxing, reason: changes)
        first = first ?? placement.decode
        return part
    }

    private func open(at start: Int64, _ muxing: MediaMuxer.Options, reason: String?)
        throws(StageError) -> MuxedFile
    {
        let file = disk.makeFile(after: parts.last.map { start - $0.start }, reason: reason)
        disk.enterGaps(in: file, at: 0)
        var muxing = muxing
        if options.container.isHybrid, file.canSeek { muxing.settings = MediaContainer.hybridSettings }
        _ = alignment?.hasPassed()
        let part = try MuxedFile(ffmpeg, format, in: file, muxing, start: start)
        if parts.isEmpty { unsettled = part }
        parts.append(part)
        return part
    }

    /// Completes the files that get no more frames.
    private func completeEndedParts() throws(StageError) {
        while parts.count > 1, isPast(parts[1].start) {
            let isAwaited = tracks.contains { $0.home === parts[0] }
            guard !isAwaited || furthest - parts[1].start > FrameRecording.keyframeTimeout else { return }
            try completeOldest(hasTimedOut: isAwaited)
        }
    }

    /// A video that is still written to the file waits for its next keyframe, unless it `hasTimedOut` and runs without any.
    private func completeOldest(hasTimedOut: Bool = false) throws(StageError) {
        let done = parts.removeFirst()
        for index in tracks.indices where tracks[index].home === done {
            tracks[index].home = nil
            if !hasTimedOut || hasStopped(index, in: done) { tracks[index].start = DecodableStart() }
        }
        done.muxer.flush()
        done.file.holdRewrites()
        try done.muxer.finish()
        disk.complete(
            done.file, startMicroseconds: done.start - (first ?? done.start),
            durationMicroseconds: done.end - done.start)
        // Later frames would otherwise take the last space on a disk from the end of this file.
        for part in parts { part.file.endBlock() }
    }
}
