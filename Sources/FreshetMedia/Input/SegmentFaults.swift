import CFFmpeg
import FreshetCore

/// What libavformat's HLS and DASH demuxers could not fetch. They go on, or end, as if nothing had happened.
struct SegmentFaults {
    /// The frames that were read before a playlist failed are given, while other playlists go on for so many.
    private static let lastFrameCount = 100

    /// True when segments were left out, until the user is told.
    var hasNews = false
    /// How many more frames are read, once a playlist cannot go on.
    private var framesLeft: Int?

    /// Runs `body`, which reads from `context` on this thread. A failed request for a DASH segment is repeated.
    static func watch(_ context: UnsafeMutablePointer<AVFormatContext>, _ body: () -> Int32) -> Int32 {
        cffmpeg_watch_segments(context)
        defer { cffmpeg_watch_segments(nil) }
        return body()
    }

    /// Takes the faults that this thread has met since the last call. If they `areGaps`, `gaps` is told.
    mutating func take(areGaps: Bool, for gaps: StreamGaps?) {
        let faults = cffmpeg_take_segment_faults(~0)
        guard faults != 0, areGaps, !MediaInterrupt.isRequested else { return }
        if faults & CFFMPEG_SEGMENTS_STOPPED != 0 {
            framesLeft = framesLeft ?? Self.lastFrameCount
        } else {
            gaps?.report(.segment, before: .zero)
            hasNews = true
        }
    }

    /// True when the input is to end with a failure, after one more frame or at its end.
    mutating func endsInput(isAtEnd: Bool) -> Bool {
        framesLeft? -= 1
        return framesLeft.map { isAtEnd || $0 < 0 } ?? false
    }
}
