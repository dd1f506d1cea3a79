import CFFmpeg
import FreshetCore

/// Keeps the last GOP of a video that ends well before its audio, so that its last picture can stay on the air.
///
/// Only the container tells an end from a pause, after which the video needs its own frames as references.
struct LastPicture {
    /// Players bridge a shorter gap, in microseconds.
    private static let shortestGap: Int64 = 500_000
    /// Containers do not agree on whether the last frame counts.
    private static let tolerance: Int64 = 200_000
    private static let frameLimit = 600

    /// The number of the video's track.
    let number: Int
    /// True once the frames have reached the stated end.
    private(set) var isComplete = false
    private let track: MediaTrack
    private let end: Int64
    private var frames: [Sample] = []

    /// `nil` unless the video of `format` is known to end early.
    init?(of format: MediaFormat) {
        guard let number = format.tracks.firstIndex(where: \.isMovingPicture),
            let end = format.tracks[number].attributes.statedEnd,
            format.tracks.contains(where: {
                $0.isAudio && $0.attributes.statedEnd ?? 0 > end + LastPicture.shortestGap
            })
        else { return nil }
        self.number = number
        self.end = end
        track = format.tracks[number]
    }

    /// Takes the next frame of the video, with its own times.
    mutating func note(_ sample: Sample) throws(StageError) {
        if sample.isKeyframe { frames = [] }
        if frames.count < LastPicture.frameLimit { frames.append(try sample.copy(track.ffmpeg)) }
        let frame = TrackFrame(sample: sample, stream: number, track: track)
        if frame.shownTime + frame.duration + LastPicture.tolerance >= end { isComplete = true }
    }

    /// The last picture as a still video in `codec`; `nil` if none can be decoded.
    func video(codec: AVCodecID?) throws(StageError) -> StillVideo? {
        let ffmpeg = track.ffmpeg
        let decoder = try Decoder(ffmpeg, track, threadCount: 1)
        let last = try DecodedFrame(ffmpeg)
        for sample in frames + [nil] {
            _ = try decoder.decode(sample) { frame in
                ffmpeg.calls.av_frame_unref(last.pointer)
                _ = ffmpeg.calls.av_frame_ref(last.pointer, frame)
            }
        }
        guard last.pointer.pointee.width > 0 else { return nil }
        defer { withExtendedLifetime(last) {} }
        let picture = try StillPicture.convert(
            last.pointer, track.orientation, pixelAspect: track.pixelAspect.value, ffmpeg)
        return try StillVideo(picture, codec: codec, ffmpeg)
    }
}
