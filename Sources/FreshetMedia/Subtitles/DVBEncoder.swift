import CFFmpeg
import FreshetCore

/// Makes the display sets of one track of DVB subtitles (ETSI EN 300 743), with libavcodec's encoder.
final class DVBEncoder {
    /// A PES packet holds 64 KB, with its header and the text.
    private static let byteLimit = 60_000
    /// FFmpeg's decoder refuses a larger region.
    private static let regionPixelLimit = 1_310_720
    /// Where `page_state` is: behind the display definition, and the page composition's header and time-out.
    private static let pageStateOffset = 18

    /// The size of the pictures. It never changes, because FFmpeg's decoder keeps the first one.
    let width: Int
    let height: Int
    private let ffmpeg: FFmpeg
    private let context: UnsafeMutablePointer<AVCodecContext>
    private var regions: [SubtitlePicture.Bitmap] = []

    init(_ ffmpeg: FFmpeg, width: Int32, height: Int32) throws(StageError) {
        guard let codec = ffmpeg.calls.avcodec_find_encoder_by_name("dvbsub"),
            let context = ffmpeg.calls.avcodec_alloc_context3(codec)
        else { throw .failure("this FFmpeg lacks the encoder dvbsub; use --subtitles off") }
        self.ffmpeg = ffmpeg
        self.context = context
        self.width = Int(width)
        self.height = Int(height)
        // Without a size, there is no display definition, and a player assumes 720x576.
        context.pointee.width = width
        context.pointee.height = height
        context.pointee.time_base = .microseconds
        let code = ffmpeg.calls.avcodec_open2(context, codec, nil)
        if code < 0 { throw .failure("cannot encode DVB subtitles: \(ffmpeg.explain(code))") }
    }

    deinit {
        var context: UnsafeMutablePointer<AVCodecContext>? = context
        ffmpeg.calls.avcodec_free_context(&context)
    }

    /// The display set that shows `picture`, or nothing. A picture with too many bytes is made smaller.
    func show(_ picture: SubtitlePicture?) -> [UInt8] {
        var share = 1.0
        while true {
            regions = picture?.scaled(width: width, height: height, share: share).regions ?? []
            if regions.allSatisfy({ $0.pixels.count <= DVBEncoder.regionPixelLimit }), let bytes = encode() {
                return bytes
            }
            if regions.isEmpty { return [] }
            share *= 0.7
        }
    }

    /// The same picture again, as an acquisition point, so that a decoder which shows it does not blink.
    func showAgain() -> [UInt8] {
        guard var bytes = encode() else { return [] }
        bytes[DVBEncoder.pageStateOffset] = bytes[DVBEncoder.pageStateOffset] & 0xF3 | 0x04
        return bytes
    }

    private func encode() -> [UInt8]? {
        let rectangles = regions.map(DVBEncoder.makeRectangle)
        defer {
            for rectangle in rectangles {
                rectangle.pointee.data.0?.deallocate()
                rectangle.pointee.data.1?.deallocate()
                rectangle.deallocate()
            }
        }
        var pointers = rectangles.map(Optional.init)
        // The encoder wants space for the worst case.
        let capacity = 4096 + regions.reduce(0) { $0 + $1.pixels.count + 4 * $1.height + 256 }
        var output = [UInt8](repeating: 0, count: capacity)
        let count = pointers.withUnsafeMutableBufferPointer { pointers in
            var subtitle = AVSubtitle()
            subtitle.num_rects = UInt32(pointers.count)
            subtitle.rects = pointers.baseAddress
            return Int(ffmpeg.calls.avcodec_encode_subtitle(context, &output, Int32(capacity), &subtitle))
        }
        return (DVBEncoder.pageStateOffset + 1...DVBEncoder.byteLimit).contains(count)
            ? Array(output[..<count]) : nil
    }

    private static func makeRectangle(of region: SubtitlePicture.Bitmap) -> UnsafeMutablePointer<
        AVSubtitleRect
    > {
        func copy(_ bytes: UnsafeRawBufferPointer) -> UnsafeMutablePointer<UInt8>? {
            let copy = UnsafeMutableRawBufferPointer.allocate(byteCount: bytes.count, alignment: 16)
            copy.copyMemory(from: bytes)
            return copy.bindMemory(to: UInt8.self).baseAddress
        }
        var rectangle = AVSubtitleRect()
        rectangle.type = SUBTITLE_BITMAP
        rectangle.x = Int32(region.x)
        rectangle.y = Int32(region.y)
        rectangle.w = Int32(region.width)
        rectangle.h = Int32(region.height)
        rectangle.nb_colors = Int32(SubtitlePicture.colorCount)
        rectangle.linesize.0 = Int32(region.width)
        rectangle.data.0 = region.pixels.withUnsafeBytes(copy)
        rectangle.data.1 = region.palette.withUnsafeBytes(copy)
        let pointer = UnsafeMutablePointer<AVSubtitleRect>.allocate(capacity: 1)
        pointer.initialize(to: rectangle)
        return pointer
    }
}
