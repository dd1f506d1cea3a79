import CFFmpeg
import FreshetCore

/// One second of video that shows a picture: a keyframe, and frames that repeat it. The second is encoded once, and played
/// as often as needed, so a late viewer waits no longer for a keyframe.
struct StillVideo {
    /// Decoders hold several frames back, so players take fewer frames a second for late ones.
    static let frameCount = 25
    static let period = AVRational(num: 1, den: Int32(frameCount))
    /// A larger keyframe is encoded again, more coarsely.
    private static let keyframeByteLimit = 350_000

    let track: MediaTrack
    private let frames: [Sample]

    var byteCount: Int { frames.reduce(0) { $0 + $1.bytes.count + InterleaveLimits.frameOverhead } }

    /// Encodes `picture` in `codec` if FFmpeg can, or else as any transcoded video.
    init(_ picture: DecodedFrame, codec: AVCodecID?, _ ffmpeg: FFmpeg) throws(StageError) {
        let rate = AVRational(num: StillVideo.period.den, den: 1)
        let source = try MediaTrack(ffmpeg, nil, .init(timeBase: StillVideo.period, frameRate: rate))
        source.parameters.pointee.codec_type = AVMEDIA_TYPE_VIDEO
        source.parameters.pointee.width = picture.pointer.pointee.width
        source.parameters.pointee.height = picture.pointer.pointee.height
        source.parameters.pointee.sample_aspect_ratio = AVRational(num: 1, den: 1)
        source.parameters.pointee.color_space = AVCOL_SPC_BT709
        source.parameters.pointee.color_primaries = AVCOL_PRI_BT709
        source.parameters.pointee.color_trc = AVCOL_TRC_BT709
        source.attributes.list = codec.map { .video(codec: $0, shape: nil) }
        var encoding = try Encoding(for: source, in: .transportStream, .auto)
        encoding.coarseness = 0
        var encoder = try Encoder(encoding, of: source)
        var frames: [Sample] = []
        var index = 0
        let input = try DecodedFrame(ffmpeg)
        while index < StillVideo.frameCount {
            guard ffmpeg.calls.av_frame_ref(input.pointer, picture.pointer) >= 0 else {
                throw .failure("out of memory for a frame")
            }
            input.pointer.pointee.best_effort_timestamp = Int64(index)
            try encoder.encode(input.pointer, of: source, ready: &frames)
            index += 1
            guard let keyframe = frames.first, keyframe.bytes.count > StillVideo.keyframeByteLimit,
                let coarseness = encoding.coarseness, coarseness < Encoding.coarsenessLimit
            else { continue }
            encoding.coarseness = coarseness + 1
            encoder = try Encoder(encoding, of: source)
            frames = []
            index = 0
        }
        try encoder.finish(ready: &frames)
        guard frames.count == StillVideo.frameCount else {
            throw .failure("\(encoding.encoder) has left frames out")
        }
        track = encoder.track
        // MPEG-2's encoder counts whole frames, but a picture may begin at any time.
        track.attributes.timeBase = AVRational(num: 1, den: 90_000)
        track.attributes.list = nil
        self.frames = frames
    }

    /// The frame with that number, which is shown so many periods after zero.
    func frame(at index: Int64) throws(StageError) -> Sample {
        let ffmpeg = track.ffmpeg
        let frame = try frames[Int(index) % StillVideo.frameCount].copy(ffmpeg)
        frame.packet.pointee.pts = ffmpeg.calls.av_rescale_q(index, StillVideo.period, track.timeBase)
        frame.packet.pointee.dts = frame.packet.pointee.pts
        frame.packet.pointee.duration = ffmpeg.calls.av_rescale_q(1, StillVideo.period, track.timeBase)
        return frame
    }
}

/// Plays a ``StillVideo`` for a time.
final class StillReader: FrameReader {
    private let video: StillVideo
    private let count: Int64
    private var index: Int64?

    init(_ video: StillVideo, microseconds: Int64) {
        self.video = video
        count = max(1, video.track.ffmpeg.calls.av_rescale_q(microseconds, .microseconds, StillVideo.period))
    }

    override func next() throws(StageError) -> FrameEvent? {
        guard let index else {
            index = 0
            return .format(MediaFormat([.init(track: video.track)], .init(isStored: true)))
        }
        guard index < count else { return nil }
        self.index = index + 1
        return .frame(try video.frame(at: index))
    }
}

/// Keeps the encoded pictures of a loop for its next pass, as far as they fit.
struct StillCache {
    private struct Key: Hashable {
        let version: FileVersion
        let codec: UInt32?
    }

    private static let byteLimit = 32 << 20

    private var videos = PassMemory<Key, StillVideo>()
    private var byteCount = 0
    private var card: (key: [Int32], video: StillVideo)?

    /// The video of `picture` in `codec`. It is kept only if the input `isLooped`.
    mutating func video(of picture: StillPicture, codec: AVCodecID?, isLooped: Bool) throws(StageError)
        -> StillVideo
    {
        let key = picture.version.map { Key(version: $0, codec: codec?.rawValue) }
        if let key, let known = videos.recall(key) { return known }
        let ffmpeg = try FFmpeg.load()
        let video = try StillVideo(picture.decode(ffmpeg), codec: codec, ffmpeg)
        if let key, isLooped, byteCount + video.byteCount <= StillCache.byteLimit {
            videos.remember(video, for: key)
            byteCount += video.byteCount
        }
        return video
    }

    /// A plain card in `codec` that fills a screen as video of `shape` does.
    mutating func card(like shape: VideoShape, codec: AVCodecID?) throws(StageError) -> StillVideo {
        let size = StillPicture.size(
            width: Double(shape.height) * shape.displayAspect, height: Double(shape.height))
        let key = [size.width, size.height, Int32(codec?.rawValue ?? 0)]
        if let card, card.key == key { return card.video }
        let ffmpeg = try FFmpeg.load()
        let video = try StillVideo(StillPicture.card(size, ffmpeg), codec: codec, ffmpeg)
        card = (key, video)
        return video
    }

    mutating func beginPass() {
        for video in videos.beginPass() { byteCount -= video.byteCount }
    }
}
