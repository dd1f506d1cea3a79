/// Groups the frames of a leading track, and of the audio beside it, into segments that fit the target duration of HLS.
///
/// It holds the longest possible segment before it chooses the end: a keyframe if there is one, else any frame. At the
/// start and after each discontinuity, frames are dropped up to the next keyframe. So is the last leading frame
/// before one: the source may have stopped inside it, and Chromium gives up at half a frame. Times are in microseconds.
struct SegmentCutter<Payload> {
    /// A coded frame.
    struct Frame {
        var payload: Payload
        /// The decoding time, and the duration.
        var time: Int64
        var duration: Int64
        var byteCount: Int
        /// True for video, and for audio without video.
        var isLeading: Bool
        var isKeyframe: Bool
        /// True when the source's clock has jumped before this frame, and `time` hides that.
        var followsJump = false
    }

    /// The frames of one segment.
    struct Cut {
        var frames: [Frame]
        var times: Range<Int64>
        var isDiscontinuous: Bool

        var startsWithKeyframe: Bool { frames.first(where: \.isLeading)?.isKeyframe == true }
    }

    /// The audio beside the video. It shows whether a pause of the video is an outage.
    private struct Audio {
        var last: Int64?
        var lastGap: Range<Int64>?
        /// How much has come since the last video frame.
        var sinceVideo: Int64 = 0

        mutating func take(_ time: Int64) {
            if let last, time > last {
                if time - last > CutLimits.audioGap {
                    lastGap = last..<time
                } else {
                    sinceVideo += time - last
                }
            }
            last = time
        }

        func covers(_ pause: Range<Int64>) -> Bool {
            guard let last, lastGap?.overlaps(pause) != true else { return false }
            return pause.upperBound - last <= CutLimits.gap
        }
    }

    private var held: [Frame] = []
    private var heldByteCount = 0
    /// The time of the keyframe after the last discontinuity, and where the next segment starts; `nil` while that
    /// keyframe is awaited.
    private var run: (first: Int64, next: Int64)?
    private var isDiscontinuous = true
    /// The last leading frame.
    private var lead: (time: Int64, duration: Int64) = (0, 0)
    private var audio = Audio()

    /// True when it holds more than a segment may have.
    var isOverfull: Bool { heldByteCount > CutLimits.byteCount || held.count > CutLimits.frameCount }

    /// Takes the next frame, and returns the segments that it completes.
    mutating func take(_ frame: Frame) -> [Cut] {
        guard frame.isLeading else { return takeAudio(frame) }
        let ended = run != nil && isBreak(before: frame) ? endRun(before: frame.time, isWhole: false) : []
        var frame = frame
        if run == nil {
            guard frame.isKeyframe else { return ended }
            (run, isDiscontinuous) = ((frame.time, frame.time), true)
            _ = remove { $0.time < frame.time }
        } else {
            frame.time = max(frame.time, lead.time)
        }
        hold(frame)
        lead = (frame.time, min(frame.duration, CutLimits.gap))
        audio.sinceVideo = 0
        return ended + cut(upTo: frame.time)
    }

    /// Returns the segments of all that is held; with the last leading frame only if that `isWhole`.
    mutating func finish(isWhole: Bool = false) -> [Cut] { endRun(before: nil, isWhole: isWhole) }

    /// The same, but if a keyframe has just come, the video from there on is returned for the next cutter.
    mutating func finishAtKeyframe() -> (cuts: [Cut], video: [Frame]) {
        guard let keyframe = held.last(where: { $0.isLeading && $0.isKeyframe }),
            lead.time - keyframe.time <= CutLimits.gap
        else { return (finish(), []) }
        let video = remove { $0.time >= keyframe.time }.filter(\.isLeading)
        (lead, audio.sinceVideo) = ((keyframe.time, 0), 0)
        return (finish(isWhole: true), video)
    }

    private mutating func takeAudio(_ frame: Frame) -> [Cut] {
        audio.take(frame.time)
        guard let run else {
            _ = remove { abs($0.time - frame.time) > CutLimits.audioLead }
            hold(frame)
            return []
        }
        if frame.time >= run.first { hold(frame) }
        // Segments go on while the video pauses.
        return cut(upTo: lead.time + max(0, audio.sinceVideo - CutLimits.audioLead))
    }

    private func isBreak(before frame: Frame) -> Bool {
        // The wrap of the 33-bit clock looks like a jump too, but is not worth the frames up to the next keyframe.
        if frame.followsJump, frame.isKeyframe { return true }
        let step = frame.time - lead.time
        if step < -CutLimits.stepBack { return true }
        guard audio.last != nil else { return step > CutLimits.loneGap }
        return step > CutLimits.gap && !audio.covers(lead.time..<frame.time)
    }

    /// Cuts what belongs to the run. Audio from the time `next` on stays for the next run.
    private mutating func endRun(before next: Int64?, isWhole: Bool) -> [Cut] {
        if !isWhole, let last = held.lastIndex(where: \.isLeading) {
            heldByteCount -= held.remove(at: last).byteCount
            lead.duration = 0
        }
        let end = lead.time + (audio.sinceVideo > CutLimits.audioLead ? audio.sinceVideo : lead.duration)
        var cuts = cut(upTo: end, isEnd: true)
        guard let start = run?.next else { return cuts }
        let audioEnd = min(next ?? .max, end + CutLimits.gap)
        let frames = remove { $0.isLeading || $0.time < audioEnd }
        if end - start >= 1000, let last = segment(of: frames, start..<end) { cuts.append(last) }
        run = nil
        return cuts
    }

    private mutating func cut(upTo clock: Int64, isEnd: Bool = false) -> [Cut] {
        var cuts: [Cut] = []
        while let start = run?.next, clock - start > CutLimits.longest {
            let keyframe = keyframeEnd(after: start)
            // Any other end depends on whether a keyframe follows soon.
            guard keyframe != nil || isEnd || clock - start >= CutLimits.target + CutLimits.shortest else {
                break
            }
            let end = keyframe ?? otherEnd(after: start)
            let frames = remove { $0.time < end }
            if let next = segment(of: frames, start..<end) { cuts.append(next) }
            run?.next = end
        }
        return cuts
    }

    /// The times of the held leading frames in `durations` after `start`.
    private func ends(after start: Int64, _ durations: ClosedRange<Int64>, atKeyframes: Bool) -> [Int64] {
        held.filter { $0.isLeading && ($0.isKeyframe || !atKeyframes) && durations.contains($0.time - start) }
            .map(\.time)
    }

    /// The first keyframe from the target duration on, or else the last one before that.
    private func keyframeEnd(after start: Int64) -> Int64? {
        ends(after: start, CutLimits.full, atKeyframes: true).first
            ?? ends(after: start, CutLimits.shortest...CutLimits.target, atKeyframes: true).last
    }

    /// The frame at the target duration, or an earlier one, so that the next segment can end at the next keyframe.
    private func otherEnd(after start: Int64) -> Int64 {
        let end = ends(after: start, CutLimits.full, atKeyframes: false).first ?? start + CutLimits.target
        let late = ends(
            after: start, CutLimits.longest...CutLimits.longest + CutLimits.shortest, atKeyframes: true)
        return min(end, late.first.map { $0 - CutLimits.shortest } ?? end)
    }

    private mutating func segment(of frames: [Frame], _ times: Range<Int64>) -> Cut? {
        if frames.isEmpty { return nil }
        defer { isDiscontinuous = false }
        return Cut(frames: frames, times: times, isDiscontinuous: isDiscontinuous)
    }

    private mutating func hold(_ frame: Frame) {
        held.append(frame)
        heldByteCount += frame.byteCount
    }

    private mutating func remove(where isRemoved: (Frame) -> Bool) -> [Frame] {
        let removed = held.filter(isRemoved)
        held.removeAll(where: isRemoved)
        heldByteCount -= removed.reduce(0) { $0 + $1.byteCount }
        return removed
    }
}

/// The limits of a ``SegmentCutter``. Times are in microseconds.
enum CutLimits {
    static let target = Int64(HLSSegment.targetMilliseconds) * 1000
    /// The longest duration that is rounded to the target.
    static let longest = target + 490_000
    /// Only a discontinuity makes a segment shorter (RFC 8216 §6.2.1).
    static let shortest = target / 2
    /// Durations from the target on, by times that were rounded from another unit.
    static let full = (target - 10)...longest
    /// A longer step of the video is an outage, unless the audio has gone on.
    static let gap: Int64 = 1_000_000
    /// The same for a track that is alone. Silent video may have few frames.
    static let loneGap = target
    /// A longer step of the audio means that it has not gone on.
    static let audioGap: Int64 = 500_000
    /// A longer step back is a restart of the source.
    static let stepBack: Int64 = 100_000
    /// How far audio may arrive ahead of the video.
    static let audioLead: Int64 = 2_000_000
    /// The most that is held: about 100 Mbit/s.
    static let byteCount = 32 << 20
    static let frameCount = 8192
}
