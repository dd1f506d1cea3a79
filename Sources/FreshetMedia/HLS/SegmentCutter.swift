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
        /// What was added to the source's time. It changes where the source's clock has jumped.
        var shift: Int64 = 0
        /// True when the gap before it is known to be no outage.
        var followsPause = false
    }

    /// The frames of one segment.
    struct Cut {
        var frames: [Frame]
        var times: Range<Int64>
        var isDiscontinuous: Bool
        /// The shift of its leading frames.
        var shift: Int64
        /// The keyframe that the next cut begins with.
        var nextKeyframe: Payload?
        /// True when nothing continues it.
        var endsRun = false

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
    private var shift: Int64 = 0
    private var audio = Audio()
    /// The last PCR, and how far it has run since the last leading frame.
    private var pause: (clock: Int64, duration: Int64)?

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
        shift = frame.shift
        audio.sinceVideo = 0
        pause = nil
        return ended + cut(upTo: frame.time)
    }

    /// The PCR of a stream with one track has reached `clock`. Returns the segments that pass while the track pauses.
    mutating func advance(to clock: Int64) -> [Cut] {
        let step = clock - (pause?.clock ?? clock)
        let duration = (pause?.duration ?? 0) + ((0...CutLimits.gap).contains(step) ? step : 0)
        pause = (clock, duration)
        return cut(upTo: lead.time + max(0, duration - CutLimits.gap))
    }

    /// The stream has stalled. Returns the segments of what is held; the next frame shows whether it was an outage.
    mutating func flush() -> [Cut] {
        guard let (first, next) = run, lead.time >= next else { return [] }
        let cuts = finish(isWhole: true)
        run = (first, cuts.last?.times.upperBound ?? next)
        return cuts
    }

    /// Returns the segments of all that is held; with the last leading frame only if that `isWhole`.
    mutating func finish(isWhole: Bool = false) -> [Cut] { endRun(before: nil, isWhole: isWhole) }

    /// The same, but if a keyframe has just come, the video from there on is returned for the next cutter.
    mutating func finishAtKeyframe() -> (cuts: [Cut], video: [Frame]) {
        guard let keyframe = held.last(where: { $0.isLeading && $0.isKeyframe }),
            lead.time - keyframe.time <= (keyframe.time == run?.first ? CutLimits.gap : CutLimits.audioGap)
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
        if frame.shift != shift { return true }
        let step = frame.time - lead.time
        if step < -CutLimits.stepBack { return true }
        guard audio.last != nil else {
            return step > (frame.followsPause ? CutLimits.longestPause : CutLimits.loneGap)
        }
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
        if !cuts.isEmpty { cuts[cuts.count - 1].endsRun = true }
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
        if frames.isEmpty, isDiscontinuous || audio.last != nil { return nil }
        let next = held.first(where: \.isLeading).flatMap {
            $0.isKeyframe && $0.time == times.upperBound ? $0.payload : nil
        }
        defer { isDiscontinuous = false }
        return Cut(
            frames: frames, times: times, isDiscontinuous: isDiscontinuous, shift: shift, nextKeyframe: next)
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
    /// The same where the PCR has run on.
    static let longestPause = ClockFiller.longestGapMicroseconds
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
