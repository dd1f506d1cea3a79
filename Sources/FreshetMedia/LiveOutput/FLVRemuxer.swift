import CFFmpeg
package import FreshetCore

/// Turns a live transport stream into one FLV stream for RTMP, whatever becomes of its tracks.
///
/// FFmpeg's muxer has fixed tracks. So a change of tracks starts a new muxer, and ``FLVJoiner`` joins their output.
package final class FLVRemuxer {
    /// What the user must know.
    package enum Report: Equatable {
        /// A track is left out, or has changed.
        case notice(String)
        /// Nothing is written until the tracks change, for this reason.
        case failure(String)
    }

    /// The muxers' clock starts this far before the first frame, so that no frame has a time of zero or below.
    private static let leadMicroseconds: Int64 = 60_000_000
    /// Once a muxer has this much of the stream, it may have written a frame.
    private static let interleaveMicroseconds: Int64 = 900_000

    private let ffmpeg: FFmpeg
    private let joiner: FLVJoiner
    private let report: (Report) -> Void
    private var format = MediaFormat([], .init())
    /// The demuxer's video track, and the same with the newest parameter sets.
    private var revision: (of: MediaTrack, track: MediaTrack)?
    private var muxer: MediaMuxer?
    /// True from a format that needs a new muxer to its first frame.
    private var needsMuxer = false
    /// True when frames were left out, so that video must restart at a keyframe.
    private var needsKeyframe = false
    private var zeroMicroseconds: Int64?
    /// The decoding times that the muxer has taken, in microseconds.
    private var taken: ClosedRange<Int64>?

    /// A reader that passes the FLV of its stream to `write`, and throws once that returns false. If it `transcodes`,
    /// tracks that FLV cannot carry are re-encoded on the caller's thread.
    package static func makeReader(
        transcodes: Bool, write: @escaping (UnsafeRawBufferPointer) -> Bool,
        report: @escaping (Report) -> Void
    ) throws(StageError) -> LiveFrameReader {
        let remuxer = FLVRemuxer(try FFmpeg.load(), into: ForwardedBytes(write), report: report)
        let writer = ClosureWriter(
            finish: { () throws(StageError) in try remuxer.muxer?.finish() }, remuxer.take)
        let transcoder = Transcoder(
            transcodes ? .auto : .off, for: .flv, into: InterleavingWriter(into: writer))
        // Some servers take only the tracks that a stream begins with.
        return try LiveFrameReader(
            into: transcoder, readsCaptions: false, startTimeoutMicroseconds: 5_000_000)
    }

    private init(_ ffmpeg: FFmpeg, into output: ForwardedBytes, report: @escaping (Report) -> Void) {
        self.ffmpeg = ffmpeg
        self.report = report
        joiner = FLVJoiner(into: output)
    }

    private func take(_ event: FrameEvent) throws(StageError) {
        switch event {
        case .format(let next): try begin(next)
        case .frame(let sample): try write(sample)
        case .notice(let text): report(.notice(text))
        }
    }

    private func begin(_ next: MediaFormat) throws(StageError) {
        var entries = next.entries
        if let revision, let index = entries.firstIndex(where: { $0.track === revision.of }) {
            entries[index].track = revision.track
        }
        format = MediaFormat(entries, next.medium)
        if let muxer, try muxer.follow(format), hasVideoAndAudio(muxer) { return }
        try muxer.take()?.finish()
        needsMuxer = true
    }

    /// The demuxer begins a new track only for a new SPS. A sequence header must also have the current PPS.
    private func followParameterSets(of keyframe: Sample) throws(StageError) {
        let track = format.tracks[keyframe.track]
        guard let reader = VideoHeaders(track.codec, extradata: []) else { return }
        let found = reader.read(keyframe.bytes)
        guard found.signature != nil,
            found.extradata != track.extradata.withUnsafeBytes({ reader.read($0).extradata })
        else { return }
        let revised = try MediaTrack(ffmpeg, track.parameters, track.attributes)
        try ffmpeg.setExtradata(found.extradata, of: revised.parameters)
        let original = revision.flatMap { $0.track === track ? $0.of : nil } ?? track
        revision = (original, revised)
        var entries = format.entries
        entries[keyframe.track].track = revised
        try begin(MediaFormat(entries, format.medium))
    }

    /// True when `muxer` takes one track of each kind that is playing.
    private func hasVideoAndAudio(_ muxer: MediaMuxer) -> Bool {
        let playing = format.entries.enumerated().filter { _, entry in
            entry.track.isPlayed && entry.track.isKnown && !entry.isStopped
        }
        return playing.allSatisfy { _, entry in
            playing.contains { $0.element.track.kind == entry.track.kind && muxer.takes(track: $0.offset) }
        }
    }

    private func write(_ sample: Sample) throws(StageError) {
        let time = format.tracks[sample.track].microseconds(sample.packet.pointee.dts)
        if needsMuxer { openMuxer(at: time) }
        if sample.isKeyframe, muxer?.takes(track: sample.track) == true {
            try followParameterSets(of: sample)
            if needsMuxer { openMuxer(at: time) }
        }
        guard let muxer, muxer.takes(track: sample.track) else { return }
        if format.tracks[sample.track].isVideo {
            if needsKeyframe, !sample.isKeyframe { return }
            needsKeyframe = false
        }
        // The muxer fails on a frame that is older than the first one it has written.
        let range = taken ?? time...time
        if time < range.lowerBound, range.upperBound - range.lowerBound > FLVRemuxer.interleaveMicroseconds {
            return
        }
        taken = min(time, range.lowerBound)...max(time, range.upperBound)
        try muxer.write(sample)
        muxer.flush()
        while !muxer.notices.isEmpty { report(.notice(muxer.notices.removeFirst())) }
    }

    private func openMuxer(at time: Int64) {
        let zero = zeroMicroseconds ?? time - FLVRemuxer.leadMicroseconds
        (zeroMicroseconds, needsMuxer, taken) = (zero, false, nil)
        var options = MediaMuxer.Options(container: .flv, zeroMicroseconds: zero)
        options.advice = MediaMuxer.Options.liveAdvice
        joiner.beginFile()
        do throws(StageError) { muxer = try MediaMuxer(ffmpeg, format, into: joiner, options) } catch {
            needsKeyframe = true
            report(.failure(error.message))
        }
    }
}
