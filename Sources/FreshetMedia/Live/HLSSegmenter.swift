import CFFmpeg
package import FreshetCore

/// Turns a live transport stream into the segments of HLS, without re-encoding, whatever becomes of its tracks.
///
/// A segment has at most one video and one audio track, both of the first program.
package final class HLSSegmenter {
    private let ffmpeg: FFmpeg
    private let deliver: (HLSSegment) -> Void
    private var report: ((String) -> Void)?
    private let muxer: SegmentMuxer
    private var cutter = SegmentCutter<Sample>()
    private var timeline = Timeline()
    /// The demuxer's format, and the PIDs that the PMT named when tracks were last chosen from it.
    private var format = MediaFormat([], .init())
    private var pids: [UInt16] = []
    /// The tracks of the segments, the leading one first.
    private var tracks: [MediaTrack] = []
    /// How far the timeline has moved the last leading frame.
    private var leadShift: Int64?

    /// A segmenter that passes each segment to `deliver`, and tells `report` once when it leaves tracks out.
    package init(
        deliver: @escaping (HLSSegment) -> Void, report: @escaping (String) -> Void
    ) throws(StageError) {
        ffmpeg = try FFmpeg.load()
        self.deliver = deliver
        self.report = report
        muxer = SegmentMuxer(ffmpeg)
    }

    /// Runs on the caller's thread until `ends` have no more to give, and delivers all that has come. Another call
    /// goes on after a discontinuity. Throws what FFmpeg cannot read or write.
    package func run(_ ends: LiveRemuxerEnds) throws(StageError) {
        let input = PlayedStreams(ends)
        var reading = Demuxer.Options(url: "the stream")
        // Nothing but its own end interrupts it.
        reading.isLocal = true
        do throws(StageError) {
            let demuxer = try TransportStreamDemuxer(ffmpeg, reading, bytes: input)
            while let event = try demuxer.next() { try take(event, from: input) }
        } catch {
            // A stream that ends before its first frame is no failure.
            if !input.isAtEnd {
                try write(cutter.finish())
                throw error
            }
        }
        try write(cutter.finish(isWhole: input.endsWithWholeFrame))
    }

    private func take(_ event: FrameEvent, from input: PlayedStreams) throws(StageError) {
        switch event {
        case .format(let next):
            format = next
            timeline.begin(next)
            try chooseTracks(of: input)
        case .frame(let sample):
            // Where the PMT replaces a stream, a new format follows the last frames of the old one.
            if pids != input.pids,
                pids.allSatisfy(input.pids.contains) || input.pids.allSatisfy(pids.contains)
            {
                try chooseTracks(of: input)
            }
            try take(sample)
        // The segmenter joins the stream in the middle, so the demuxer's notices of cut frames mean nothing.
        case .notice: break
        }
    }

    /// Takes the video, and the audio that most players decode. A track that has left the PMT is given up at once,
    /// because players would wait for it.
    private func chooseTracks(of input: PlayedStreams) throws(StageError) {
        pids = input.pids
        let playing = format.entries.filter { !$0.isStopped }.map(\.track).filter {
            $0.isKnown && pids.contains(UInt16(truncatingIfNeeded: $0.attributes.identifier))
        }
        let audio = playing.filter { $0.isAudio && MediaContainer.hls.carries($0) }
        let best =
            audio.first { track in tracks.contains { $0 === track } }
            ?? audio.first { $0.aacFraming != nil } ?? audio.first
        let chosen = [playing.first(where: \.isVideo), best].compactMap { $0 }
        if chosen.isEmpty, let refused = playing.first {
            throw .failure("HLS cannot carry \(refused.name); \(LiveRemuxer.advice)")
        }
        if !chosen.isEmpty, input.hasOthers || chosen.count < playing.count {
            let names = chosen.map(\.name).joined(separator: " and ")
            report.take()?("HLS has only the \(names); stream.ts has the other tracks too")
        }
        if chosen.elementsEqual(tracks, by: ===) { return }
        // An encoder that restarts with other audio has sent its keyframe before that change is seen.
        let keepsVideo = chosen.first?.isVideo == true && chosen.first === tracks.first
        let (cuts, video) = keepsVideo ? cutter.finishAtKeyframe() : (cutter.finish(), [])
        try write(cuts)
        (cutter, tracks) = (SegmentCutter(), chosen)
        if !chosen.isEmpty { try muxer.begin(MediaFormat(chosen.map { .init(track: $0) }, format.medium)) }
        for frame in video { try write(cutter.take(frame)) }
    }

    private func take(_ sample: Sample) throws(StageError) {
        let track = format.tracks[sample.track]
        guard let index = tracks.firstIndex(where: { $0 === track }) else { return }
        let placed = timeline.place(sample)
        sample.track = index
        var frame = SegmentCutter.Frame(
            payload: sample, time: placed.decode, duration: placed.span, byteCount: sample.bytes.count,
            isLeading: index == 0, isKeyframe: sample.isKeyframe || track.isAudio)
        if frame.isLeading {
            frame.followsJump = placed.shift != leadShift
            leadShift = placed.shift
        }
        try write(cutter.take(frame))
        if cutter.isOverfull {
            cutter = SegmentCutter()
            throw .failure(
                "a segment has more than \(CutLimits.byteCount >> 20) MiB or \(CutLimits.frameCount) frames; "
                    + "check the stream's bit rate and timestamps")
        }
    }

    private func write(_ cuts: [SegmentCutter<Sample>.Cut]) throws(StageError) {
        for cut in cuts {
            if let segment = try muxer.segment(of: cut) { deliver(segment) }
        }
    }
}
