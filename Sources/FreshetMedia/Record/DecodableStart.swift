import CFFmpeg

/// Finds the pictures at the start of a video that nobody can decode: those before its first keyframe, and those of an open
/// GOP that are shown before that keyframe. Browsers refuse a file that begins with such pictures.
struct DecodableStart {
    private enum State {
        /// No keyframe has come since this decoding time, in microseconds.
        case waiting(since: Int64?)
        /// The first keyframe is shown at this time, and the pictures before that need an earlier GOP.
        case leading(before: Int64)
        case open
    }

    private var state = State.waiting(since: nil)

    /// True from a first keyframe that begins an open GOP until the first picture that is shown after it.
    var isAtOpenGOP: Bool { if case .leading = state { true } else { false } }

    /// True when `frame`, the video's next one, can be decoded. So can all after a keyframe was awaited for too long.
    mutating func admits(_ frame: TrackFrame) -> Bool {
        let shown = frame.sample.packet.pointee.pts
        switch state {
        case .open: return true
        case .waiting where frame.sample.isKeyframe:
            let headers = VideoHeaders(frame.track.codec, extradata: frame.track.extradata)?.read(
                frame.sample.bytes)
            let isOpenGOP = headers.map { !$0.restartsOrder && !$0.isClosedGOP } ?? false
            state = isOpenGOP ? .leading(before: shown) : .open
            return true
        case .waiting(let since):
            state = .waiting(since: since ?? frame.time)
            guard frame.time - (since ?? frame.time) >= StreamCutter.keyframeTimeoutMicroseconds else {
                return false
            }
        case .leading(let keyframe):
            if shown < keyframe, !frame.sample.isKeyframe { return false }
        }
        state = .open
        return true
    }
}
