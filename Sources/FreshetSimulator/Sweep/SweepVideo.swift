import FreshetCore

/// When the source of the fault sweep sends its packets: evenly, or with a large keyframe every two seconds. The mean rate
/// is the same.
struct SweepVideo {
    private static let gopPacketCount: Int64 = 200
    /// A keyframe leaves within a frame's time, or else as `smooth` spreads a live stream's.
    private static let frameTime = Nanoseconds.milliseconds(40)
    private static let longestSpread = Nanoseconds.milliseconds(680)

    /// The packets of a keyframe; 0 for an even stream.
    private var keyframeCount: Int64 = 0
    /// The time in which they are sent.
    private var spread = Nanoseconds.zero

    /// An even stream.
    init() {}

    /// Draws a stream. Without smoothing its keyframes overflow any limited uplink, so that needs `hasWideLinks`.
    init(hasWideLinks: Bool, random: inout PRNG) {
        keyframeCount = [0, 0, 0, 0, 50, 100][Int(random.below(6))]
        let smoothed = min(SweepPlan.interval * keyframeCount * 4 / 5, SweepVideo.longestSpread)
        spread = hasWideLinks && random.chance(1, in: 2) ? SweepVideo.frameTime : smoothed
    }

    /// The time from packet `number` to the next.
    func interval(after number: Int64) -> Nanoseconds {
        guard keyframeCount > 0 else { return SweepPlan.interval }
        if number % SweepVideo.gopPacketCount < keyframeCount { return spread / keyframeCount }
        let rest = SweepPlan.interval * SweepVideo.gopPacketCount - spread
        return rest / (SweepVideo.gopPacketCount - keyframeCount)
    }

    /// By how many packets the stream runs ahead of its mean rate at most.
    var excessCount: Int {
        keyframeCount > 0 ? Int(keyframeCount - spread.count / SweepPlan.interval.count) : 0
    }

    /// The rate during a keyframe, in percent of the mean.
    var peakPercent: Int {
        keyframeCount > 0 ? Int((SweepPlan.interval * keyframeCount).count * 100 / spread.count) : 100
    }

    /// For the description of the plan.
    var words: String {
        keyframeCount > 0 ? " keyframes of \(keyframeCount) packets in \(spread.count / 1_000_000) ms" : ""
    }
}
