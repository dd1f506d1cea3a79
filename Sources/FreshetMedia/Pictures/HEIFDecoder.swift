import CFFmpeg
import CHEIF
import FreshetCore

/// Decodes HEIC and AVIF by libheif, which also joins the tiles that phones cut their photos into.
enum HEIFDecoder {
    /// The main picture of the file `name` with `content`, upright.
    static func decode(_ content: [UInt8], name: String, pixelLimit: Int64, _ ffmpeg: FFmpeg)
        throws(StageError)
        -> DecodedFrame
    {
        var picture = cheif_picture()
        var message = [CChar](repeating: 0, count: 512)
        guard cheif_decode(content, content.count, pixelLimit, &picture, &message, message.count) == 0 else {
            throw .failure("cannot show \(name): \(String(terminated: message))")
        }
        defer { cheif_release(&picture) }
        let frame = try DecodedFrame(
            ffmpeg, width: picture.width, height: picture.height, format: AV_PIX_FMT_RGBA)
        let target = frame.pointer.pointee
        for row in 0..<Int(picture.height) {
            target.data.0?.advanced(by: row * Int(target.linesize.0))
                .update(from: picture.pixels + row * Int(picture.stride), count: 4 * Int(picture.width))
        }
        return frame
    }
}
