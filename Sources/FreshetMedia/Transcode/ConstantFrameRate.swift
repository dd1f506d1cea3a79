import CFFmpeg
import FreshetCore

/// Repeats and drops pictures, so that one comes in each period of a frame rate. Times are in microseconds.
///
/// libavfilter's `fps` would lose a picture whenever the filters are made anew, which is at each entry of a playlist.
struct ConstantFrameRate {
    /// A longer pause stays one.
    private static let longestFill: Int64 = 10_000_000

    private let period: AVRational
    private let ffmpeg: FFmpeg
    private let last: DecodedFrame
    /// When the first picture since a pause is shown, and the periods since.
    private var start: Int64?
    private var count: Int64 = 0

    init(period: AVRational, _ ffmpeg: FFmpeg) throws(StageError) {
        self.period = period
        self.ffmpeg = ffmpeg
        last = try DecodedFrame(ffmpeg)
    }

    /// Takes `frame`, which is shown at `time`, and calls `body` with each picture that is due up to it, and its time.
    mutating func take(
        _ frame: UnsafeMutablePointer<AVFrame>, at time: Int64,
        _ body: (UnsafeMutablePointer<AVFrame>, Int64) throws(StageError) -> Void
    ) throws(StageError) {
        if start == nil || time - next > ConstantFrameRate.longestFill {
            start = time
            count = 0
        }
        // Over half a period, so that rounded times do not make a picture drop and the next one repeat.
        let tolerance = ffmpeg.calls.av_rescale_q(1, period, .microseconds) * 6 / 10
        while time - next > tolerance {
            try body(last.pointer, next)
            count += 1
        }
        ffmpeg.calls.av_frame_unref(last.pointer)
        guard ffmpeg.calls.av_frame_ref(last.pointer, frame) >= 0 else {
            throw .failure("out of memory for a frame")
        }
        guard next - time <= tolerance else { return }
        try body(frame, next)
        count += 1
    }

    private var next: Int64 { (start ?? 0) + ffmpeg.calls.av_rescale_q(count, period, .microseconds) }
}
