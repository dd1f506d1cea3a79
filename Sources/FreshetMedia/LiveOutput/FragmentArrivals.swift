package import FreshetCore

/// Tells when the first frame of each fragment of a live MP4 has reached the channel.
///
/// Interleaving may hold a keyframe through a pause of the stream, so the frame that completes a fragment says nothing.
package final class FragmentArrivals {
    /// More keyframes than the muxer ever holds.
    private static let keyframeLimit = 16

    /// Those of the video's keyframes whose fragments are still to come.
    private var keyframes: ArraySlice<Instant> = []
    /// Those of the present fragment's first frame, and of the last frame.
    private var first: Instant?
    private var last = Instant.zero

    /// The arrivals of a stream that has not begun.
    package init() {}

    /// The muxer is given a frame that has come at `arrival`.
    func note(_ arrival: Instant, isVideoKeyframe: Bool) {
        first = first ?? arrival
        last = arrival
        if isVideoKeyframe { keyframes = keyframes.suffix(Self.keyframeLimit - 1) + [arrival] }
    }

    /// The time for the fragment that the muxer delivers now. A player can begin with one that `isStart`.
    package func take(isStart: Bool) -> Instant {
        let frame = exchange(&first, with: last) ?? last
        return isStart ? keyframes.popFirst() ?? frame : frame
    }
}
