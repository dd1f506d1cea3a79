package import FreshetCore

/// Detects whether a source interleaves its tracks by decoding time, as encoders do. A muxer then need not wait for the
/// other tracks before it writes a frame.
package struct FrameOrder: Sendable {
    /// A frame may be this much older than one before it. PCRs that are added between frames then still rise.
    private static let tolerance = Nanoseconds.milliseconds(20)
    /// A longer step back is a new timeline.
    private static let jumpLimit = Nanoseconds.seconds(2)
    /// A step forward counts for no more than this, because it may lead to a track that is ahead.
    private static let stepLimit = Nanoseconds.milliseconds(250)

    /// True when the frames have been in order for long enough.
    package private(set) var isInterleaved = false
    private var newest: MediaTime?
    private var orderedInterval = Nanoseconds.zero
    /// How long frames must be in order. It grows whenever that trust was wrong.
    private var probation = Nanoseconds.seconds(1)

    /// The order of a source that has sent nothing.
    package init() {}

    /// Takes the decoding time of the next frame.
    package mutating func take(_ time: MediaTime) {
        let back = newest?.since(time) ?? .zero
        if newest == nil || back > FrameOrder.tolerance {
            if isInterleaved, back < FrameOrder.jumpLimit { probation = min(probation * 8, .seconds(3600)) }
            orderedInterval = .zero
            newest = time
        } else if back < .zero {
            orderedInterval = orderedInterval + min(.zero - back, FrameOrder.stepLimit)
            newest = time
        }
        isInterleaved = orderedInterval >= probation
    }
}
