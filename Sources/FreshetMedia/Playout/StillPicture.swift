import CFFmpeg
import FreshetCore

/// A picture file that is not yet read.
struct StillPicture {
    /// The most bytes of a file, and the most pixels of its picture.
    private static let byteLimit = 256 << 20
    private static let pixelLimit: Int64 = 210_000_000
    /// Every player decodes video of this size.
    private static let frame = (width: 1920.0, height: 1080.0)

    let name: String
    /// `nil` for a picture on a server.
    let version: FileVersion?
    private let codec: AVCodecID
    private let bytes: MediaBytes

    /// The picture in `bytes`, which begin with `head`; `nil` for any other content, and for an animation.
    init?(_ bytes: MediaBytes, head: [UInt8], name: String, path: String) {
        let isMotionJPEG = [".mjpeg", ".mjpg"].contains(where: path.lowercased().hasSuffix)
        if head.starts(with: [0xFF, 0xD8, 0xFF]), !isMotionJPEG {
            codec = AV_CODEC_ID_MJPEG
        } else if head.starts(with: [0x89] + "PNG\r\n".utf8), !head.contains("acTL".utf8) {
            codec = AV_CODEC_ID_PNG
        } else if head.starts(with: "RIFF".utf8), head.dropFirst(8).starts(with: "WEBP".utf8) {
            codec = AV_CODEC_ID_WEBP
        } else if head.starts(with: "BM".utf8), path.lowercased().hasSuffix(".bmp") {
            codec = AV_CODEC_ID_BMP
        } else if head.starts(with: "II*\0".utf8) || head.starts(with: "MM\0*".utf8) {
            codec = AV_CODEC_ID_TIFF
        } else {
            return nil
        }
        self.name = name
        self.bytes = ReplayedBytes(head, then: bytes)
        version = FileVersion(path: path)
    }

    /// Reads the picture, and gives it upright, no larger than HD, on black, as YUV 4:2:0 of ITU-R BT.709.
    func decode(_ ffmpeg: FFmpeg) throws(StageError) -> DecodedFrame {
        guard let content = try bytes.readAll(upTo: StillPicture.byteLimit) else {
            throw .failure(
                "\(name) is too large for a picture: the limit is \(StillPicture.byteLimit >> 20) MB")
        }
        let track = try MediaTrack(ffmpeg, nil, .init(timeBase: StillVideo.period))
        track.parameters.pointee.codec_type = AVMEDIA_TYPE_VIDEO
        track.parameters.pointee.codec_id = codec
        let decoder = try Decoder(ffmpeg, track, threadCount: 1)
        decoder.context.pointee.max_pixels = StillPicture.pixelLimit
        let result = try DecodedFrame(ffmpeg)
        for sample in [try Sample(ffmpeg, bytes: content[...]), nil] {
            _ = try decoder.decode(sample) { frame throws(StageError) in
                let graph = try FilterGraph(ffmpeg, StillPicture.filters(for: frame.pointee))
                frame.pointee.pts = 0
                for input in [frame, nil] {
                    try graph.filter(input) { scaled, _ in
                        ffmpeg.calls.av_frame_unref(result.pointer)
                        _ = ffmpeg.calls.av_frame_ref(result.pointer, scaled)
                    }
                }
            }
        }
        guard result.pointer.pointee.width > 0 else {
            throw .failure(
                "\(name) is a picture that is damaged, or has over \(StillPicture.pixelLimit / 1_000_000) megapixels"
            )
        }
        return result
    }

    private static func filters(for picture: AVFrame) -> [String] {
        let turns = orientation(of: picture)
        let isTransposed = turns.first?.hasPrefix("transpose") == true
        let factor = min(
            1, (isTransposed ? frame.height : frame.width) / Double(picture.width),
            (isTransposed ? frame.width : frame.height) / Double(picture.height))
        // 4:2:0 needs even sizes.
        func scaled(_ length: Int32) -> Int { max(16, Int(Double(length) * factor + 0.5) & ~1) }
        return [
            "buffer=video_size=\(picture.width)x\(picture.height):pix_fmt=\(picture.format):time_base=1/1",
            "scale=\(scaled(picture.width)):\(scaled(picture.height))", "format=gbrap",
            "premultiply=inplace=1",
        ] + turns + ["scale=out_color_matrix=bt709:out_range=tv", "format=yuv420p", "buffersink"]
    }

    /// The filters that apply the display matrix, which the decoder makes of the Exif orientation. The matrix (a b, c d)
    /// takes the pixel at x and y to a x + c y and b x + d y.
    private static func orientation(of picture: AVFrame) -> [String] {
        let sideData = (0..<Int(picture.nb_side_data)).compactMap { picture.side_data[$0]?.pointee }
        guard let found = sideData.first(where: { $0.type == AV_FRAME_DATA_DISPLAYMATRIX && $0.size >= 36 })
        else {
            return []
        }
        let matrix = UnsafeRawPointer(found.data).assumingMemoryBound(to: Int32.self)
        let isTransposed = matrix[0].magnitude < matrix[1].magnitude
        let horizontal = matrix[isTransposed ? 3 : 0]
        let vertical = matrix[isTransposed ? 1 : 4]
        return (isTransposed ? ["transpose=cclock_flip"] : []) + (horizontal < 0 ? ["hflip"] : [])
            + (vertical < 0 ? ["vflip"] : [])
    }
}
