import CFFmpeg
package import FreshetCore
import FreshetThreads

/// Makes the HLS segments of a rendition: the source's cuts and audio, with the rendition's video.
///
/// Cuts and video come on two threads, in any order. A cut waits until the video is past it.
package final class VariantSegmenter: @unchecked Sendable {
    // Safe to share: all state is accessed with the condition locked.

    /// Video further ahead of a cut is from before a jump of the source's clock.
    private static let longestLead: Int64 = 30_000_000
    /// Timestamps wrap after so many ticks of 90 kHz. Each reader counts those periods from its own start.
    private static let period: Int64 = 1 << 33

    private let condition = Condition()
    private let timeout: Nanoseconds
    private let deliver: (HLSSegment) -> Void
    private var muxer: SegmentMuxer?
    private var cuts: [(cut: SegmentCut, deadline: Int64)] = []
    private var video: [TrackFrame] = []
    private var videoByteCount = 0
    /// The video of the last segment; `nil` before the first.
    private var track: MediaTrack?
    /// The decoding time of the last picture that was written since a discontinuity, in microseconds.
    private var lastDecodeTime: Int64?
    private var hasVideoEnded = false
    private var failure: StageError?

    /// A segmenter that passes each segment to `deliver`, on either thread.
    /// - Parameter timeout: After so long, a cut is written with the video that there is.
    package init(timeout: Nanoseconds = .seconds(2), deliver: @escaping (HLSSegment) -> Void) {
        self.timeout = timeout
        self.deliver = deliver
    }

    /// The output that takes the video from the rendition's `ring`. It throws what fails on either thread.
    package func makeOutput(of ring: FrameRing) -> LiveOutput {
        var tracks: [MediaTrack] = []
        let writer = ClosureWriter { [self] event throws(StageError) in
            if case .format(let format) = event { tracks = format.tracks }
            guard case .frame(let sample) = event else { return }
            let frame = TrackFrame(sample: sample, stream: sample.track, track: tracks[sample.track])
            if let failure = condition.withLock({ append(frame) }) { throw failure }
        }
        return LiveOutput(of: ring, inThePast: true, into: writer)
    }

    /// No more video comes.
    package func endVideo() {
        condition.withLock {
            hasVideoEnded = true
            writeReady()
        }
    }

    /// Adds the source's next cut.
    func append(_ cut: SegmentCut) {
        var cut = cut
        let hasVideo = cut.format.tracks[0].isVideo
        if hasVideo { cut.frames.removeAll { $0.track == 0 } }
        condition.withLock {
            cuts.append((cut, SilenceTimeout.now() + (hasVideo ? timeout.count : 0)))
            writeReady()
        }
    }

    private func append(_ frame: TrackFrame) -> StageError? {
        if frame.track.isVideo {
            video.append(frame)
            videoByteCount += frame.sample.bytes.count
            if video.count > CutLimits.frameCount || videoByteCount > CutLimits.byteCount {
                removeVideo(video.count / 2)
            }
        }
        writeReady()
        return failure
    }

    private func removeVideo(_ count: Int) {
        videoByteCount -= video.prefix(count).reduce(0) { $0 + $1.sample.bytes.count }
        video.removeFirst(count)
    }

    private func writeReady() {
        while let (cut, deadline) = cuts.first {
            var range = videoRange(of: cut)
            guard range.upperBound < video.count || hasVideoEnded || SilenceTimeout.now() >= deadline else {
                return
            }
            if cut.isDiscontinuous { lastDecodeTime = nil }
            range = firstLatePicture(before: range.lowerBound, of: cut)..<range.upperBound
            let frames = Array(video[range])
            // What is not this cut's may be from after a jump of the clock.
            if !range.isEmpty { removeVideo(range.upperBound) }
            cuts.removeFirst()
            do throws(StageError) { try write(cut, video: frames) } catch { failure = error }
        }
    }

    /// Where the pictures in front of `index` begin that have missed their own cut. Later pictures depend on them.
    /// A transcoder holds the last ones before a pause until the video resumes.
    private func firstLatePicture(before index: Int, of cut: SegmentCut) -> Int {
        guard let lastDecodeTime, cut.keyframeTime == nil else { return index }
        let other = video[..<index].lastIndex { frame in
            let time = frame.track.microseconds(frame.sample.packet.pointee.dts + shift(of: frame, to: cut))
            return time <= lastDecodeTime || time >= cut.times.lowerBound
        }
        return other.map { $0 + 1 } ?? 0
    }

    /// The ticks that take a frame of the rendition to the times of `cut`.
    private func shift(of frame: TrackFrame, to cut: SegmentCut) -> Int64 {
        let period = VariantSegmenter.period
        let shift = frame.track.ffmpeg.calls.av_rescale_q(
            cut.sourceShift, .microseconds, frame.track.timeBase)
        let distance = cut.times.lowerBound * 9 / 100 - frame.sample.packet.pointee.dts - shift
        return shift + (distance + distance.signum() * period / 2) / period * period
    }

    /// The pictures of `cut`. The source's B-frames may follow the keyframe that they are shown before, and a rendition
    /// has them in front of it.
    private func videoRange(of cut: SegmentCut) -> Range<Int> {
        func times(_ frame: TrackFrame) -> (decode: Int64, shown: Int64) {
            let shift = shift(of: frame, to: cut)
            let packet = frame.sample.packet.pointee
            // The source's times are rounded twice.
            return (
                frame.track.microseconds(packet.dts + shift + 9),
                frame.track.microseconds(packet.pts + shift + 9)
            )
        }
        let reach = cut.times.lowerBound..<cut.times.lowerBound + VariantSegmenter.longestLead
        let start =
            video.firstIndex { cut.times.contains(times($0).decode) } ?? video.firstIndex {
                reach.contains(times($0).decode)
            } ?? video.count
        let shownEnd = cut.presentationEnd.map { $0 + (cut.endsAtKeyframe ? CutLimits.gap : 0) }
        var last = reach.lowerBound
        let end = video[start...].firstIndex { frame in
            let (decode, shown) = times(frame)
            defer { last = decode }
            // At a variable frame rate, the last cut of a run may seem to last beyond the next run's keyframe.
            if frame.sample.isKeyframe, shown >= cut.presentationEnd ?? .max { return true }
            return decode < last || (decode >= cut.times.upperBound && shown >= shownEnd ?? .min)
        }
        return start..<(end ?? video.count)
    }

    private func isFirstPicture(_ frame: TrackFrame, of cut: SegmentCut) -> Bool {
        let shown = frame.track.microseconds(frame.sample.packet.pointee.pts + shift(of: frame, to: cut))
        return cut.keyframeTime.map { abs(shown - $0) < 1000 } ?? false
    }

    private func write(_ source: SegmentCut, video: [TrackFrame]) throws(StageError) {
        var cut = source
        if source.format.tracks[0].isVideo {
            let pictures = video.drop { (track == nil || cut.isDiscontinuous) && !$0.sample.isKeyframe }
            // The first segment must be whole, because a player may change to it.
            guard track != nil || pictures.first.map({ isFirstPicture($0, of: cut) }) == true,
                let next = pictures.last?.track ?? track
            else { return }
            track = next
            for frame in pictures {
                next.ffmpeg.move(
                    frame.sample.packet, in: next.timeBase, by: shift(of: frame, to: cut), next.timeBase)
                lastDecodeTime = next.microseconds(frame.sample.packet.pointee.dts)
            }
            cut.format = MediaFormat(
                [.init(track: next)] + source.format.entries.dropFirst(), source.format.medium)
            cut.frames += pictures.map(\.sample)
        }
        let muxer = muxer ?? SegmentMuxer(cut.format.tracks[0].ffmpeg)
        self.muxer = muxer
        if let segment = try muxer.segment(of: cut) { deliver(segment) }
    }
}
