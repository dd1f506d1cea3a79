package import FreshetCore

/// Tells when the frames that leave a demuxer have reached the channel.
///
/// A demuxer holds the last frames before a pause until the stream goes on. Those keep a time from before the pause, and so
/// does every frame up to the first keyframe that has come after it. A keyframe also keeps its time through a shorter gap.
package struct ArrivalStamps {
    /// Without a frame for so long, a stream has stopped.
    package static let pause = Nanoseconds.seconds(3)
    private static let shortestGap = Nanoseconds.milliseconds(300)

    private var latest = Instant.zero
    /// When the last gap has ended.
    private var gapEnd = Instant.zero
    /// When the keyframes have come that the demuxer may still hold.
    private var keyframes: ArraySlice<Instant> = []
    /// The last pause, until a keyframe from after it has left the demuxer.
    private var lastPause: Range<Instant>?

    /// The demuxer is given bytes that have come at `time`, in which so many keyframes begin.
    mutating func note(_ time: Instant, keyframeCount: Int) {
        if latest != .zero, time - latest >= Self.pause {
            lastPause = (lastPause?.lowerBound ?? latest)..<time
        } else if let end = lastPause?.upperBound, time - end > FrameRing.longestHistory {
            lastPause = nil
        }
        if time - latest >= Self.shortestGap { gapEnd = time }
        // The demuxer drops a damaged keyframe.
        if lastPause == nil { keyframes = keyframes.drop { latest - $0 > Self.pause } }
        latest = time
        keyframes += repeatElement(time, count: keyframeCount)
    }

    /// The time for the next frame that leaves the demuxer.
    func time(isKeyframe: Bool) -> Instant {
        guard isKeyframe else { return lastPause?.lowerBound ?? latest }
        guard let keyframe = keyframes.first, lastPause != nil || keyframe < gapEnd else { return latest }
        return keyframe
    }

    /// A keyframe has left the demuxer.
    mutating func removeKeyframe() {
        let time = keyframes.popFirst() ?? latest
        if let end = lastPause?.upperBound, time >= end { lastPause = nil }
    }
}
