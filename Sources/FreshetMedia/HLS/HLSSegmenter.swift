import CFFmpeg
package import FreshetCore

extension LiveOutput {
    /// An output of HLS segments, which begins in the ring's history. Each segment is passed to `deliver`, and then its
    /// cut to the `variants`.
    package static func hls(
        of ring: FrameRing, variants: @escaping () -> [VariantSegmenter],
        deliver: @escaping (HLSSegment) -> Void,
        report: @escaping (String) -> Void
    ) throws(StageError) -> LiveOutput {
        let muxer = SegmentMuxer(try FFmpeg.load())
        let segmenter = HLSSegmenter(report: report) { cut throws(StageError) in
            guard var segment = try muxer.segment(of: cut) else { return }
            segment.arrival = (cut.frames.first { $0.track == 0 } ?? cut.frames.first)?.arrival
            deliver(segment)
            for variant in variants() { variant.append(cut) }
        }
        return LiveOutput(
            of: ring, inThePast: true,
            into: InterleavingWriter(into: KeyframeGate(into: segmenter, keepsStoppedVideo: true))
        ) { !TranscodeOptions.audioIfNeeded.tracks(of: $0, for: .hls).isEmpty }
    }
}

/// Groups the frames of a live stream's main tracks into the cuts of HLS, whatever becomes of those tracks.
///
/// The segments' timestamps also go on at a discontinuity, since some players ignore that tag.
private final class HLSSegmenter: FrameWriter {
    /// A muxer would move earlier times by itself, and by another amount in each variant.
    private static let earliestMicroseconds: Int64 = 1_100_000

    private let report: (String) -> Void
    private let deliver: (SegmentCut) throws(StageError) -> Void
    private lazy var transcoder = Transcoder(
        .audioIfNeeded, for: .hls,
        into: ClosureWriter { [unowned self] event throws(StageError) in try cut(event) })
    private var cutter = SegmentCutter<Sample>()
    private var timeline = Timeline()
    /// The tracks of the segments, the leading one first.
    private var format = MediaFormat([], .init())
    /// How far the timeline has moved the last leading frame.
    private var sourceShift: Int64 = 0
    /// What is added to the timeline's times in the segments, and where the segments end so far.
    private var shift: Int64 = 0
    private var end: Int64?
    private var cutCount = 0

    init(report: @escaping (String) -> Void, deliver: @escaping (SegmentCut) throws(StageError) -> Void) {
        self.report = report
        self.deliver = deliver
    }

    override func take(_ event: FrameEvent) throws(StageError) -> Bool {
        if case .format(let next) = event { timeline.begin(next) }
        if case .frame(let sample) = event, case let placed = timeline.place(sample), sample.track == 0 {
            sourceShift = placed.shift
        }
        return try transcoder.take(event)
    }

    override func advance(to microseconds: Int64) throws(StageError) {
        if format.tracks.count == 1 { try write(cutter.advance(to: microseconds + sourceShift)) }
    }

    override func flush() throws(StageError) { try write(cutter.flush()) }

    override func finish() throws(StageError) {
        try transcoder.finish()
        try write(cutter.finish(isWhole: true))
    }

    private func cut(_ event: FrameEvent) throws(StageError) {
        switch event {
        case .notice(let text): report(text)
        case .format(let next): try begin(next)
        case .frame(let sample):
            try cut(TrackFrame(sample, in: format))
        }
    }

    private func begin(_ next: MediaFormat) throws(StageError) {
        defer { format = next }
        if next.tracks.elementsEqual(format.tracks, by: { $0.isCoded(like: $1) }) { return }
        let keepsVideo = next.tracks[0].isVideo && next.tracks[0] === format.tracks.first
        // New audio has waited for the keyframe that comes next. An encoder that restarts with other audio has sent its
        // keyframe before that change is seen.
        let addsAudio = next.tracks.count > format.tracks.count
        let (cuts, video) =
            keepsVideo && !addsAudio ? cutter.finishAtKeyframe() : (cutter.finish(isWhole: true), [])
        try write(cuts, endingAtKeyframe: keepsVideo && (addsAudio || !video.isEmpty))
        cutter = SegmentCutter()
        format = next
        for frame in video { try write(cutter.take(frame)) }
    }

    private func cut(_ source: TrackFrame) throws(StageError) {
        let sample = source.sample
        var frame = SegmentCutter.Frame(
            payload: sample, time: source.time, duration: source.duration, byteCount: sample.bytes.count,
            isLeading: sample.track == 0, isKeyframe: sample.isKeyframe)
        frame.shift = sourceShift
        frame.followsPause = sample.followsPause && source.track.isVideo
        try write(cutter.take(frame))
        guard cutter.isOverfull else { return }
        throw .failure(
            "a segment has more than \(CutLimits.byteCount >> 20) MiB or \(CutLimits.frameCount) frames; "
                + "check the stream's bit rate and timestamps")
    }

    private func write(_ cuts: [SegmentCutter<Sample>.Cut], endingAtKeyframe: Bool = false) throws(StageError)
    {
        func shown(_ sample: Sample) -> Int64 { format.tracks[0].microseconds(sample.packet.pointee.pts) }
        for cut in cuts {
            let start = cut.times.lowerBound
            // A change of tracks alone moves nothing.
            if cut.isDiscontinuous, end.map({ abs(start + shift - $0) > CutLimits.audioGap / 2 }) ?? true {
                shift = (end ?? max(start, HLSSegmenter.earliestMicroseconds)) - start
            }
            for frame in cut.frames {
                end = max(end ?? .min, frame.time + max(1000, min(frame.duration, CutLimits.gap)) + shift)
            }
            let keyframe = cut.startsWithKeyframe ? cut.frames.first(where: \.isLeading)?.payload : nil
            let last = cut.endsRun ? cut.frames.filter(\.isLeading).map { shown($0.payload) }.max() : nil
            try deliver(
                SegmentCut(
                    index: cutCount, format: format, frames: cut.frames.map(\.payload), times: cut.times,
                    keyframeTime: keyframe.map(shown),
                    presentationEnd: cut.nextKeyframe.map(shown) ?? last.map { $0 + 1000 },
                    sourceShift: cut.shift, shift: shift, isDiscontinuous: cut.isDiscontinuous,
                    endsAtKeyframe: cut.endsRun && endingAtKeyframe))
            cutCount += 1
        }
    }
}
