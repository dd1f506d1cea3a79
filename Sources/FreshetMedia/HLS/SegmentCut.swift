/// The frames of one segment, and where it is cut. All variants have the cuts of the source. Times are in microseconds.
struct SegmentCut {
    /// Counts the cuts of one segmenter.
    var index: Int
    /// The tracks, the leading one first.
    var format: MediaFormat
    /// Variants share them across threads, so they are only copied.
    var frames: [Sample]
    /// The decoding times that it covers.
    var times: Range<Int64>
    /// When the keyframe that it begins with is shown; `nil` if it begins with none.
    var keyframeTime: Int64?
    /// Pictures that are shown before this belong to it; `nil` if it ends within a GOP.
    var presentationEnd: Int64?
    /// What was added to the source's timestamps to get these times, and what is added to these in the segment.
    var sourceShift: Int64
    var shift: Int64
    var isDiscontinuous: Bool
    /// True when only the audio changes behind it, at a keyframe. The pictures in front of that belong to it too.
    var endsAtKeyframe = false

    var startsWithKeyframe: Bool { frames.first { $0.track == 0 }?.isKeyframe == true }
}
