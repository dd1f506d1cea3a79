import CFFmpeg
import FreshetCore

/// Lets an MP4 in fragments begin although some of its tracks are silent, and keeps the times of a track that has paused.
///
/// libavformat writes the header when every track has had a frame, and keeps all frames in memory until then. Where
/// that takes longer than two seconds, the header is asked for. It describes AC-3 and E-AC-3 by a frame: a silent track
/// of these is given one of an earlier file, at a time before zero, where players leave it out.
struct FragmentStart {
    /// How much may be in memory only, in microseconds.
    private static let bufferedMicrosecondLimit: Int64 = 2_000_000
    /// A track that is so far behind may have had a fragment end without its next frame being known.
    private static let longestLag: Int64 = 500_000

    /// The first frame of each stream that is described by one: for the next file of the same streams.
    private(set) var examples: [Sample?]
    /// True until every track has had a frame, or the header was asked for.
    private var isOwed = true
    private let ffmpeg: FFmpeg
    private let context: UnsafeMutablePointer<AVFormatContext>
    private var isSilent: [Bool]
    /// Decoding times of the earliest and the latest frame, in microseconds.
    private var first = Int64.max
    private var latest = Int64.min
    private var lastTimes: [Int64]
    /// The shortest time between two pictures so far.
    private var shortestStep = Int64.max

    /// For the muxer of `context`, whose streams are known; `examples` are of the file before, or empty.
    init(_ ffmpeg: FFmpeg, _ context: UnsafeMutablePointer<AVFormatContext>, examples: [Sample?]) {
        self.ffmpeg = ffmpeg
        self.context = context
        let count = Int(context.pointee.nb_streams)
        isSilent = Array(repeating: true, count: count)
        lastTimes = Array(repeating: 0, count: count)
        self.examples = examples.count == count ? examples : Array(repeating: nil, count: count)
    }

    /// Looks at a frame that goes to the muxer next.
    mutating func note(_ packet: UnsafeMutablePointer<AVPacket>) {
        let index = Int(packet.pointee.stream_index)
        guard let stream = context.pointee.streams[index] else { return }
        let time = ffmpeg.calls.av_rescale_q(packet.pointee.dts, stream.pointee.time_base, .microseconds)
        first = min(first, time)
        latest = max(latest, time)
        // The muxer checks a frame's time before it looks at the flag, so the frames of the other tracks must set that.
        let isAnyLagging = lastTimes.indices.contains {
            !isSilent[$0] && latest - lastTimes[$0] > FragmentStart.longestLag
        }
        let last = exchange(&lastTimes[index], with: time)
        if isOwed, !isSilent[index], stream.pointee.codecpar.pointee.codec_type == AVMEDIA_TYPE_VIDEO {
            // The muxer gives wrong times to pictures that begin before the guessed end of the first fragment.
            shortestStep = min(shortestStep, time - last)
            let longest = ffmpeg.calls.av_rescale_q(shortestStep, .microseconds, stream.pointee.time_base)
            packet.pointee.duration = min(packet.pointee.duration, longest)
        }
        guard isSilent[index] else {
            if !isOwed, isAnyLagging { keepNextTimes() }
            return
        }
        isSilent[index] = false
        if needsExample(index), examples[index] == nil { examples[index] = Sample(ffmpeg, copying: packet) }
        if isOwed {
            isOwed = isSilent.contains(true)
        } else {
            // The header does not say when this track begins; its first fragment must. Nor has it an edit list for the
            // track, which the muxer would rely on to take the delay of B-frames off.
            _ = ffmpeg.calls.av_opt_set(context.pointee.priv_data, "use_editlist", "0", 0)
            keepNextTimes()
        }
    }

    /// Without this, the muxer moves a track's first frame in a fragment to where its last one was expected to end.
    private func keepNextTimes() {
        _ = ffmpeg.calls.av_opt_set(context.pointee.priv_data, "movflags", "+frag_discont", 0)
    }

    /// True when the header has to be asked for, at the file's end or before.
    func isDue(atEnd: Bool) -> Bool {
        guard isOwed, first <= latest, atEnd || latest - first >= FragmentStart.bufferedMicrosecondLimit
        else { return false }
        return isSilent.indices.allSatisfy { !isSilent[$0] || !needsExample($0) || examples[$0] != nil }
    }

    /// Has the header written, and the frames that waited for it; an error code where that fails.
    mutating func write() -> Int32 {
        isOwed = false
        // What waits for its order goes first: the header says where each track begins.
        var code = ffmpeg.calls.av_interleaved_write_frame(context, nil)
        for index in isSilent.indices where isSilent[index] && code >= 0 {
            guard let example = examples[index]?.packet else { continue }
            example.pointee.stream_index = Int32(index)
            example.pointee.dts = -max(1, example.pointee.duration)
            example.pointee.pts = example.pointee.dts
            code = ffmpeg.calls.av_write_frame(context, example)
        }
        // The first of these calls writes the header, the second the fragment.
        for _ in 0..<2 where code >= 0 { code = ffmpeg.calls.av_write_frame(context, nil) }
        keepNextTimes()
        return code
    }

    private func needsExample(_ index: Int) -> Bool {
        let codec = context.pointee.streams[index]?.pointee.codecpar.pointee.codec_id
        return codec == AV_CODEC_ID_AC3 || codec == AV_CODEC_ID_EAC3
    }
}
