import CFFmpeg
import FreshetCore

/// Writes coded frames to a recording's files. A new file begins at the first keyframe after each segment's length, and
/// where a track changes or begins in a way that the container cannot follow.
///
/// Around a cut two files are open. Frames decoded before the cut go to the old one, wherever they stand in the stream,
/// until every track is past it or the leading one is two seconds ahead. Video that has not changed stays in the old file
/// until its next keyframe, so that every frame can be decoded.
final class FrameRecording: FrameWriter {
    /// What to record to.
    struct Options {
        var container: MediaContainer
        var segmentMicroseconds: Int64 = 0
        var durationMicroseconds: Int64 = 0
    }

    /// A file being written.
    private struct Part {
        var file: FileOutput
        var muxer: MediaMuxer
        /// Decoding time that this file starts at, in microseconds of the recording's timeline.
        var start: Int64
        /// Where the last frame ends.
        var end: Int64
    }

    /// How far a track may be behind the leading one, in microseconds, before a file is completed without it.
    private static let longestLag: Int64 = 2_000_000
    /// How long the old file waits for a keyframe; video with intra refresh has none.
    private static let longestKeyframeWait: Int64 = 30_000_000
    /// And through how many further changes of the format.
    private static let interveningLimit = 8

    private let ffmpeg: FFmpeg
    private let options: Options
    private let files: RecordingFiles
    private let board: NoticeBoard
    private var format = MediaFormat([], .init())
    private var timeline = Timeline()
    private var current: Part?
    private var previous: Part?
    /// Files between those two, which have ended while the previous one awaited a keyframe. They are listed after it.
    private var intervening: [Part] = []
    /// The last format that the current file could carry, once there is one that it cannot.
    private var outdated: MediaFormat?
    /// Video tracks that are still written to the previous file.
    private var awaitsKeyframe: Set<Int> = []
    /// The recording's first decoding time, and the latest one of each track.
    private var first: Int64?
    private var latest: [Int64] = []
    /// Subtitles and data that have come before the first picture or sound.
    private var earlySubtitles: ArraySlice<(sample: Sample, time: Int64)> = []
    private var isComplete = false
    private var lastFlush: Int64 = 0

    /// A recording to `files` that has written nothing. It posts its notices on `board`, and marks that when its duration
    /// is reached.
    init(_ ffmpeg: FFmpeg, _ options: Options, files: RecordingFiles, board: NoticeBoard) {
        self.ffmpeg = ffmpeg
        self.options = options
        self.files = files
        self.board = board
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
            previous?.muxer.flush()
            current?.muxer.flush()
        }
        if isComplete { board.markComplete() }
        return !isComplete
    }

    /// Completes the files. A later frame begins the next one.
    override func finish() throws(StageError) {
        try complete(&previous)
        try complete(&current)
        (outdated, awaitsKeyframe) = (nil, [])
    }

    private func begin(_ next: MediaFormat) throws(StageError) {
        let predecessors = next.predecessors(in: format.tracks)
        latest = predecessors.map { $0.map { latest[$0] } ?? .min }
        awaitsKeyframe = Set(
            predecessors.indices.filter { predecessors[$0].map(awaitsKeyframe.contains) == true })
        timeline.begin(next)
        earlySubtitles = []
        previous?.muxer.bind(next)
        if let current {
            outdated = try current.muxer.follow(next) ? nil : outdated ?? format
            report(current.muxer)
        }
        format = next
    }

    private func write(_ sample: Sample) throws(StageError) {
        let track = sample.track
        let placement = timeline.place(sample)
        let decode = placement.decode
        guard format.tracks[track].movesClock || !format.tracks.contains(where: \.movesClock) else {
            return try write(subtitle: sample, at: decode)
        }
        latest[track] = decode
        let excess = decode - (first ?? decode) - options.durationMicroseconds
        if options.durationMicroseconds > 0, excess >= 0 {
            // Tracks that are behind still have frames for the time before.
            isComplete = isPast(decode - excess)
            return
        }
        var part: Part
        if let current, outdated == nil { part = current } else { part = try openForFormat(at: placement) }
        let isLeading = track == part.muxer.leadingTrack
        if isLeading, part.start == first, decode < part.start {
            // A frame of another track stood in front of it, which is decoded later.
            part.start = decode
            first = decode
        }
        if sample.isKeyframe || decode - part.start > FrameRecording.longestKeyframeWait {
            awaitsKeyframe.remove(track)
        }
        if isLeading, options.segmentMicroseconds > 0, sample.isKeyframe,
            decode - part.start >= options.segmentMicroseconds
        {
            try complete(&previous)
            previous = part
            part = try open(
                at: decode,
                .init(container: options.container, zeroMicroseconds: decode, examples: part.muxer.examples))
            part.muxer.notices.removeAll()
        }
        current = part
        while let early = earlySubtitles.popFirst() { try write(subtitle: early.sample, at: early.time) }
        // What is so much older than both files belongs to one that is complete: the last frames of a track that fell
        // silent come when the stream ends.
        let oldest = (previous ?? part).start
        if decode < oldest - FrameRecording.longestLag, oldest != first { return }
        // The leading track was cut here: even if its clock steps back a little, what comes now is the new file's.
        let isOld = awaitsKeyframe.contains(track) || (decode < part.start && !isLeading)
        if isOld, previous?.muxer.takes(track: track) == true {
            try put(sample, until: decode + placement.span, in: &previous)
        } else {
            try put(sample, until: decode + placement.span, in: &current)
        }
        if previous != nil, awaitsKeyframe.isEmpty, isPast(part.start) { try complete(&previous) }
    }

    /// Subtitles and data neither begin nor end a file.
    private func write(subtitle sample: Sample, at time: Int64) throws(StageError) {
        guard let start = current?.start, outdated == nil else {
            earlySubtitles = earlySubtitles.suffix(255) + [(sample, time)]
            return
        }
        if options.durationMicroseconds > 0, time - (first ?? time) >= options.durationMicroseconds { return }
        if time < start, previous?.muxer.takes(track: sample.track) == true {
            try put(sample, until: .min, in: &previous)
        } else {
            try put(sample, until: .min, in: &current)
        }
    }

    private func put(_ sample: Sample, until end: Int64, in part: inout Part?) throws(StageError) {
        guard let target = part else { return }
        part?.end = max(target.end, end)
        do throws(StageError) { try target.muxer.write(sample) } catch { throw target.file.failure ?? error }
        if let failure = target.file.failure { throw failure }
        report(target.muxer)
    }

    private func report(_ muxer: MediaMuxer) {
        if muxer.notices.isEmpty { return }
        board.post(muxer.notices)
        muxer.notices.removeAll()
    }

    /// True when every track, or the leading one by two seconds, is past `cut`.
    private func isPast(_ cut: Int64) -> Bool {
        guard let furthest = latest.max() else { return true }
        return furthest - cut > FrameRecording.longestLag
            || zip(format.tracks, latest).allSatisfy { !$0.movesClock || $1 >= cut }
    }

    /// Opens the first file, or the one for a format that the current file cannot carry.
    private func openForFormat(at placement: Timeline.Placement) throws(StageError) -> Part {
        // A medium starts with what is shown first; one that is joined in its middle starts there.
        let start = format.medium.startMicroseconds + placement.shift
        let isAtStart = abs(placement.decode - start) < 2_000_000
        let muxing = MediaMuxer.Options(
            container: options.container, zeroMicroseconds: isAtStart ? start : placement.decode,
            marksPriming: isAtStart)
        awaitsKeyframe = awaitsKeyframe.filter { previous?.muxer.takes(track: $0) == true }
        if awaitsKeyframe.isEmpty || intervening.count >= FrameRecording.interveningLimit {
            try complete(&previous)
        }
        let part = try open(at: placement.decode, muxing)
        first = first ?? placement.decode
        guard let old = current, let outdated else { return part }
        if previous == nil {
            previous = old
            awaitsKeyframe = Set(
                format.tracks.indices.filter { format.tracks[$0].isVideo && old.muxer.takes(track: $0) })
        } else {
            intervening.append(old)
        }
        board.post(["\(format.changes(since: outdated)); the recording continues in \(part.file.path)"])
        self.outdated = nil
        return part
    }

    private func open(at start: Int64, _ muxing: MediaMuxer.Options) throws(StageError) -> Part {
        let file = try files.next()
        do throws(StageError) {
            return Part(
                file: file, muxer: try MediaMuxer(ffmpeg, format, into: file, muxing), start: start,
                end: start)
        } catch {
            file.removeIfUnused()
            throw file.failure ?? error
        }
    }

    private func complete(_ part: inout Part?) throws(StageError) {
        guard let done = part else { return }
        part = nil
        for each in [done] + exchange(&intervening, with: []) { try close(each) }
    }

    private func close(_ done: Part) throws(StageError) {
        do throws(StageError) { try done.muxer.finish() } catch { throw done.file.failure ?? error }
        if let failure = done.file.failure { throw failure }
        try files.add(
            done.file, startMicroseconds: done.start - (first ?? done.start),
            durationMicroseconds: done.end - done.start)
    }
}
