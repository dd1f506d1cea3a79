import CFFmpeg
import FreshetCore

/// Writes coded frames to a recording's files: one, or a new one at the first keyframe after each segment's
/// length.
///
/// Around a cut two files are open: frames decoded before the cut go to the old one, wherever they stand in
/// the stream, until every track is past it or the leading one is two seconds ahead.
final class FrameRecording {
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
        /// Decoding time that this file starts at, in microseconds of the recording's line.
        var start: Int64
        /// Where the last frame ends.
        var end: Int64
    }

    /// How far a track may be behind the leading one, in microseconds, before a file is completed without it.
    private static let longestLag: Int64 = 2_000_000

    /// Things worth telling a person, until they are taken.
    var notices: [String] = []
    /// How many files were completed.
    private(set) var completedCount = 0
    /// True once `durationMicroseconds` of media are written.
    private(set) var isComplete = false
    private let ffmpeg: FFmpeg
    private let options: Options
    private let files: RecordingFiles
    private var format: MediaFormat?
    private var current: Part?
    private var previous: Part?
    /// Decoding time that this format starts at.
    private var first: Int64?
    /// How much was recorded in other formats before, in microseconds.
    private var formerSpan: Int64 = 0
    private var latest: [Int64] = []
    /// Where the source's clock jumps, the recording goes on.
    private var line = TimestampLine(trackCount: 0, mayJump: true)

    /// A recording that has written nothing; its files are made when the first format is known.
    init(_ ffmpeg: FFmpeg, _ options: Options, files: RecordingFiles) {
        self.ffmpeg = ffmpeg
        self.options = options
        self.files = files
    }

    /// What the frames from now on are. A second format begins a new file.
    func begin(_ format: MediaFormat) throws(StageError) {
        if let current {
            let span = position(of: current.end)
            // Lists the files by what was recorded before this format.
            try finish()
            formerSpan = span
            // The tracks that were behind have no more frames for the time before.
            if options.durationMicroseconds > 0, span >= options.durationMicroseconds { isComplete = true }
        }
        self.format = format
        latest = Array(repeating: .min, count: format.tracks.count)
        line = TimestampLine(trackCount: format.tracks.count, mayJump: format.mayJump)
        first = nil
    }

    /// Writes one frame.
    func write(_ sample: consuming Sample) throws(StageError) {
        guard let format, !isComplete else { return }
        let packet = sample.packet
        let track = Int(packet.pointee.stream_index)
        guard track < format.tracks.count else { return }
        let (decode, span) = place(packet, track, format.tracks[track].timeBase)
        var part: Part
        if let current { part = current } else { part = try openFirst(format, decode: decode) }
        let isLeading = track == part.muxer.leadingTrack
        if isLeading, part.start == first, decode < part.start {
            // A frame of another track stood in front of it, which is decoded later.
            part.start = decode
            first = decode
        }
        let excess = position(of: decode) - options.durationMicroseconds
        if options.durationMicroseconds > 0, excess >= 0 {
            // Tracks that are behind still have frames for the time before.
            isComplete = isPast(decode - excess)
            return
        }
        if isLeading, options.segmentMicroseconds > 0, packet.pointee.flags & AV_PKT_FLAG_KEY != 0,
            decode - part.start >= options.segmentMicroseconds
        {
            try complete(&previous)
            previous = part
            part = try open(format, zero: decode)
            part.start = decode
        }
        // What is so much older than both files belongs to one that is complete: the last frames of a track that fell
        // silent come when the stream ends.
        let oldest = (previous ?? part).start
        if decode < oldest - FrameRecording.longestLag, oldest != first { return }
        // The leading track was cut here: even if its clock steps back a little, what comes now is the new file's.
        if var old = previous, decode < part.start, !isLeading {
            old.end = max(old.end, decode + span)
            previous = old
            try put(sample, in: old)
        } else {
            part.end = max(part.end, decode + span)
            try put(sample, in: part)
        }
        current = part
        if previous != nil, isPast(part.start) { try complete(&previous) }
    }

    /// Moves the times of `packet`, a frame of `track` counted in `base`, onto the recording's line; gives its decoding
    /// time there and how long it lasts, in microseconds.
    private func place(
        _ packet: UnsafeMutablePointer<AVPacket>, _ track: Int, _ base: AVRational
    ) -> (decode: Int64, span: Int64) {
        let time = ffmpeg.calls.av_rescale_q(packet.pointee.dts, base, .microseconds)
        let span = ffmpeg.calls.av_rescale_q(max(0, packet.pointee.duration), base, .microseconds)
        let shift = line.shift(track: track, decode: time, span: span)
        ffmpeg.move(packet, in: base, by: shift, .microseconds)
        latest[track] = time + shift
        return (time + shift, span)
    }

    /// Where `time`, of decoding, is in the whole recording.
    private func position(of time: Int64) -> Int64 { formerSpan + time - (first ?? time) }

    /// Hands everything that is complete to the system.
    func flush() {
        previous?.muxer.flush()
        current?.muxer.flush()
    }

    /// Completes the files; fails when there is none.
    func finish() throws(StageError) {
        try complete(&previous)
        try complete(&current)
        if completedCount == 0 { throw .failure("no frame came: \(files.name) was not written") }
    }

    private func put(_ sample: consuming Sample, in part: Part) throws(StageError) {
        do throws(StageError) { try part.muxer.write(sample) } catch { throw part.file.failure ?? error }
        if let failure = part.file.failure { throw failure }
        if !part.muxer.notices.isEmpty {
            notices += part.muxer.notices
            part.muxer.notices.removeAll()
        }
    }

    /// True when every track, or the leading one by two seconds, is past `cut`.
    private func isPast(_ cut: Int64) -> Bool {
        guard let furthest = latest.max() else { return true }
        return furthest - cut > FrameRecording.longestLag || latest.allSatisfy { $0 >= cut }
    }

    private func openFirst(_ format: MediaFormat, decode: Int64) throws(StageError) -> Part {
        first = decode
        // The medium's own start is that of what is shown first; one that is begun in its middle starts there.
        let start = format.pictureMicroseconds
        var part = try open(format, zero: abs(decode - start) < 2_000_000 ? start : decode)
        part.start = decode
        part.end = decode
        if completedCount > 0 { notices.append("the stream is coded anew: it goes on in \(part.file.path)") }
        return part
    }

    private func open(_ format: MediaFormat, zero: Int64) throws(StageError) -> Part {
        let file = try files.next()
        var muxing = MediaMuxer.Options(container: options.container)
        muxing.isOnLine = true
        if options.container.muxerName == "mpegts" {
            muxing.delayMicroseconds = 100_000
            muxing.settings = [("pcr_period", "20")]
        } else {
            muxing.zeroMicroseconds = zero
            muxing.examples = current?.muxer.examples ?? []
        }
        do throws(StageError) {
            let muxer = try MediaMuxer(ffmpeg, format, into: file, muxing)
            if current == nil { notices += muxer.notices }
            muxer.notices.removeAll()
            return Part(file: file, muxer: muxer, start: zero, end: zero)
        } catch {
            file.removeIfUnused()
            throw file.failure ?? error
        }
    }

    private func complete(_ part: inout Part?) throws(StageError) {
        guard let done = part else { return }
        part = nil
        do throws(StageError) { try done.muxer.finish() } catch { throw done.file.failure ?? error }
        if let failure = done.file.failure { throw failure }
        completedCount += 1
        try files.add(
            done.file, startMicroseconds: position(of: done.start),
            durationMicroseconds: done.end - done.start)
    }
}
