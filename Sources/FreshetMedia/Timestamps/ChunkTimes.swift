/// Gives each video frame a duration before the next one is known, and a decoding time that follows the last without a
/// gap. At a gap, Media Source Extensions would drop all frames up to the next keyframe.
///
/// A frame after a gap begins early, and lasts until its true end. Times are in any one unit.
struct VideoTimes {
    /// The intervals between the last frames. Their median is the next one's.
    private var intervals: [Int64]
    /// The median of `intervals` when the last frame was placed.
    private var interval: Int64 = 0
    private var lastTime: Int64?
    private var end: Int64?
    /// When the frames so far have all been shown.
    private var shownEnd = Int64.min
    private let longest: Int64

    /// Times for frames that are `interval` apart at first, and never expected to last more than `longest`.
    init(interval: Int64, longest: Int64) { (intervals, self.longest) = ([interval], longest) }

    /// Where the frame that the source decodes at `time` is put.
    mutating func place(_ time: Int64) -> (time: Int64, duration: Int64) {
        if let lastTime, time > lastTime { intervals = intervals.suffix(4) + [min(time - lastTime, longest)] }
        lastTime = time
        interval = intervals.sorted()[(intervals.count - 1) / 2]
        let start = end ?? time
        let duration = max(time + interval - start, interval / 4, 1)
        end = start + duration
        return (start, duration)
    }

    /// When the frame that was just placed is shown. The source shows it at `time`, and it was moved by `shift`.
    ///
    /// A gap in the decoding times need not be one between the pictures, as where B-frames end. A keyframe that moved
    /// into the pictures before it would make Chromium freeze until the next one.
    mutating func show(at time: Int64, movedBy shift: Int64, isKeyframe: Bool) -> Int64 {
        let shown = isKeyframe ? max(time + shift, min(time, shownEnd)) : time + shift
        shownEnd = max(shownEnd, shown + interval)
        return shown
    }
}

/// Puts audio frames end to end, and keeps them in step with their source's times. Browsers play by the count of samples,
/// so a missing frame would move the audio against the video for good.
struct AudioTimes {
    /// What to do with a frame.
    enum Placement: Equatable {
        /// Write it `count` times from `time` on: never when it is surplus, and repeatedly to fill a short gap.
        case following(time: Int64, count: Int)
        /// Write it at its own time, behind a gap.
        case afterGap
    }

    private let sampleRate: Int64
    private var end: Int64?

    /// Times that count samples at `sampleRate`.
    init(sampleRate: Int64) { self.sampleRate = sampleRate }

    /// Places the frame that the source plays at `time`.
    mutating func place(_ time: Int64, duration: Int64) -> Placement {
        guard let start = end, time - start <= sampleRate / 4 else {
            end = time + duration
            return .afterGap
        }
        // Timestamps may be 30 ms off without a loss.
        let tolerance = max(duration, sampleRate * 3 / 100)
        let count =
            start - time > tolerance ? 0 : time - start > tolerance ? 1 + (time - start) / duration : 1
        end = start + count * duration
        return .following(time: start, count: Int(count))
    }
}
