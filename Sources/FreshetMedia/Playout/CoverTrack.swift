import CFFmpeg
import FreshetCore

/// Shows a ``StillVideo`` for as long as a piece of music plays. Times are ticks of 27 MHz on the list's clock.
struct CoverTrack {
    private static let frameTicks = MediaTime.ticksPerSecond / Int64(StillVideo.frameCount)
    /// A longer pause of the music is not filled.
    private static let longestFill = ClockFiller.longestGapMicroseconds * 27

    let video: StillVideo
    /// When the first frame is shown, and how many have been given.
    private var start: Int64
    private var count: Int64 = 0

    init(_ video: StillVideo, start: Int64) {
        self.video = video
        self.start = start
    }

    /// The frames that end by `time`. None ends after the music, so that an album has no gaps.
    mutating func frames(upTo time: Int64) throws(StageError) -> [Sample] {
        if time - start - count * CoverTrack.frameTicks > CoverTrack.longestFill {
            start = time
            count = 0
        }
        var frames: [Sample] = []
        while start + (count + 1) * CoverTrack.frameTicks <= time {
            let frame = try video.frame(at: count)
            video.track.ffmpeg.move(frame.packet, in: video.track.timeBase, by: start, .ticks27M)
            frames.append(frame)
            count += 1
        }
        return frames
    }
}
