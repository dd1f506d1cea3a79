internal import FreshetCore
internal import FreshetMedia

/// When the frames of a stream have come, which tells a running stream from one that has stopped.
struct FrameArrivals {
    /// When the last frame has begun.
    private(set) var latest = Instant.zero
    /// Since when frames have come without a pause.
    private(set) var runningSince = Instant.zero

    /// A frame begins at `now`.
    mutating func note(at now: Instant) {
        if now - latest >= ArrivalStamps.pause { runningSince = now }
        latest = now
    }

    /// From when on a viewer whose earliest time is `earliest` may start. That is the `keyframe` before it if the stream
    /// has run from there through that time. It is `nil` until a frame or a pause tells that.
    func earliestStart(since earliest: Instant, keyframe: Instant?, now: Instant) -> Instant? {
        guard latest >= earliest else { return now - latest < ArrivalStamps.pause ? nil : earliest }
        guard let keyframe, keyframe >= runningSince, earliest - keyframe <= FrameRing.longestHistory else {
            return earliest
        }
        return keyframe
    }
}
