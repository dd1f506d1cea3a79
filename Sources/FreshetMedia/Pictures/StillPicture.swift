import CFFmpeg
import FreshetCore

/// A picture that is not yet decoded.
struct StillPicture {
    /// The most bytes of a file, and the most pixels of its picture.
    static let byteLimit = 256 << 20
    private static let pixelLimit: Int64 = 210_000_000
    /// The luma of a plain card: dark grey, which tells it from a screen without a signal.
    private static let cardLuma: UInt8 = 40

    let name: String
    /// `nil` for a picture on a server.
    let version: FileVersion?
    private let format: PictureFormat
    private let bytes: MediaBytes

    /// The picture of `format` in `bytes`, which come from the file at `path`.
    init(_ format: PictureFormat, bytes: MediaBytes, name: String, path: String) {
        self.format = format
        self.bytes = bytes
        self.name = name
        version = FileVersion(path: path)
    }

    /// The cover art with `content` in the music at `location`; `nil` if it is in no format that is shown.
    init?(coverArt content: [UInt8], of location: String) {
        guard let format = PictureFormat(head: content, path: "") else { return nil }
        self.init(
            format, bytes: ReplayedBytes(content, then: MediaBytes()), name: "the cover of \(location)",
            path: location)
    }

    /// The even size that a picture is sent in: its own, or as much as fits into HD, which every player decodes.
    static func size(width: Double, height: Double) -> (width: Int32, height: Int32) {
        let factor = min(1, Double(VideoShape.usual.width) / width, Double(VideoShape.usual.height) / height)
        func scaled(_ length: Double) -> Int32 { max(16, Int32(length * factor + 0.5) & ~1) }
        return (scaled(width), scaled(height))
    }

    /// A picture of one dark colour.
    static func card(_ size: (width: Int32, height: Int32), _ ffmpeg: FFmpeg) throws(StageError)
        -> DecodedFrame
    {
        let card = try DecodedFrame(
            ffmpeg, width: size.width, height: size.height, format: AV_PIX_FMT_YUV420P)
        let frame = card.pointer.pointee
        frame.data.0?.update(repeating: cardLuma, count: Int(frame.linesize.0 * size.height))
        frame.data.1?.update(repeating: 128, count: Int(frame.linesize.1 * size.height / 2))
        frame.data.2?.update(repeating: 128, count: Int(frame.linesize.2 * size.height / 2))
        return card
    }

    /// Reads the picture, and gives it upright, no larger than HD, on black, as YUV 4:2:0 of ITU-R BT.709.
    func decode(_ ffmpeg: FFmpeg) throws(StageError) -> DecodedFrame {
        guard let content = try bytes.readAll(upTo: StillPicture.byteLimit) else {
            throw .failure(
                "\(name) is too large for a picture: the limit is \(StillPicture.byteLimit >> 20) MB")
        }
        var result: DecodedFrame?
        switch format {
        case .heif:
            let frame = try HEIFDecoder.decode(
                content, name: name, pixelLimit: StillPicture.pixelLimit, ffmpeg)
            result = try StillPicture.convert(frame.pointer, .upright, ffmpeg)
            withExtendedLifetime(frame) {}
        case .coded(let codec):
            let track = try MediaTrack(ffmpeg, nil, .init(timeBase: StillVideo.period))
            track.parameters.pointee.codec_type = AVMEDIA_TYPE_VIDEO
            track.parameters.pointee.codec_id = codec
            let decoder = try Decoder(ffmpeg, track, threadCount: 1)
            decoder.context.pointee.max_pixels = StillPicture.pixelLimit
            let stated = Exif.orientation(in: content, codec: codec)
            for sample in [try Sample(ffmpeg, bytes: content[...]), nil] {
                _ = try decoder.decode(sample) { frame throws(StageError) in
                    result = try StillPicture.convert(
                        frame, stated ?? StillPicture.orientation(of: frame.pointee), ffmpeg)
                }
            }
        }
        guard let result, result.pointer.pointee.width > 0 else {
            throw .failure(
                "\(name) is a picture that is damaged, or has over \(StillPicture.pixelLimit / 1_000_000) megapixels"
            )
        }
        return result
    }

    /// Takes the contents of `frame`, and gives them as ``decode(_:)`` does.
    static func convert(
        _ frame: UnsafeMutablePointer<AVFrame>, _ orientation: Orientation, pixelAspect: Double = 1,
        _ ffmpeg: FFmpeg
    ) throws(StageError) -> DecodedFrame {
        let result = try DecodedFrame(ffmpeg)
        let graph = try FilterGraph(
            ffmpeg, filters(for: frame.pointee, orientation, pixelAspect: pixelAspect))
        frame.pointee.pts = 0
        for input in [frame, nil] {
            try graph.filter(input) { scaled, _ in
                ffmpeg.calls.av_frame_unref(result.pointer)
                _ = ffmpeg.calls.av_frame_ref(result.pointer, scaled)
            }
        }
        return result
    }

    private static func filters(for picture: AVFrame, _ orientation: Orientation, pixelAspect: Double)
        -> [String]
    {
        let isTransposed = orientation.isTransposed
        let stored = (width: Double(picture.width) * pixelAspect, height: Double(picture.height))
        let shown =
            isTransposed
            ? size(width: stored.height, height: stored.width)
            : size(width: stored.width, height: stored.height)
        return [
            "buffer=video_size=\(picture.width)x\(picture.height):pix_fmt=\(picture.format):time_base=1/1",
            isTransposed ? "scale=\(shown.height):\(shown.width)" : "scale=\(shown.width):\(shown.height)",
            "format=gbrap", "premultiply=inplace=1",
        ] + orientation.filters + [
            "scale=out_color_matrix=bt709:out_range=tv", "format=yuv420p", "buffersink",
        ]
    }

    /// By the display matrix, which the JPEG decoder makes of the Exif orientation.
    private static func orientation(of picture: AVFrame) -> Orientation {
        let sideData = (0..<Int(picture.nb_side_data)).compactMap { picture.side_data[$0]?.pointee }
        guard let matrix = sideData.first(where: { $0.type == AV_FRAME_DATA_DISPLAYMATRIX }) else {
            return .upright
        }
        return Orientation(displayMatrix: UnsafeRawBufferPointer(start: matrix.data, count: matrix.size))
    }
}
