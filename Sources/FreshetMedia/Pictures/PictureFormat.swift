import CFFmpeg
import FreshetCore

/// The format of a file that holds one picture.
enum PictureFormat {
    /// One that libavcodec decodes.
    case coded(AVCodecID)
    /// HEIC or AVIF.
    case heif

    /// The brands of HEIF files that hold a picture, and of those that hold a sequence (ISO/IEC 23008-12).
    private static let heifBrands = ["heic", "heix", "heim", "heis", "mif1", "mif2", "avif"]
    private static let sequenceBrands = ["msf1", "avis", "hevc", "hevx"]

    /// The format of the file at `path`, which begins with `head`; `nil` for any other content, and for an animation.
    /// Of a GIF, `head` must be as long as ``GIFBlocks`` needs.
    init?(head: [UInt8], path: String) {
        let isMotionJPEG = [".mjpeg", ".mjpg"].contains(where: path.lowercased().hasSuffix)
        if head.starts(with: [0xFF, 0xD8, 0xFF]), !isMotionJPEG {
            self = .coded(AV_CODEC_ID_MJPEG)
        } else if head.starts(with: [0x89] + "PNG\r\n".utf8), !head.contains("acTL".utf8) {
            self = .coded(AV_CODEC_ID_PNG)
        } else if head.starts(with: "RIFF".utf8), head.dropFirst(8).starts(with: "WEBP".utf8) {
            self = .coded(AV_CODEC_ID_WEBP)
        } else if head.starts(with: "BM".utf8), path.lowercased().hasSuffix(".bmp") {
            self = .coded(AV_CODEC_ID_BMP)
        } else if head.starts(with: "II*\0".utf8) || head.starts(with: "MM\0*".utf8) {
            self = .coded(AV_CODEC_ID_TIFF)
        } else if GIFBlocks(head) == .onePicture {
            self = .coded(AV_CODEC_ID_GIF)
        } else if PictureFormat.isHEIF(head) {
            self = .heif
        } else {
            return nil
        }
    }

    /// True when the file type box at the start of `head` names the brand of a picture, and not first that of a sequence.
    private static func isHEIF(_ head: [UInt8]) -> Bool {
        guard head.count >= 16, head[4..<8].elementsEqual("ftyp".utf8) else { return false }
        let size = head[..<4].reduce(0) { $0 << 8 | Int($1) }
        let brands = stride(from: 8, through: min(size, head.count) - 4, by: 4).map {
            String(decoding: head[$0..<$0 + 4], as: UTF8.self)
        }
        return !sequenceBrands.contains(brands.first ?? "") && brands.contains(where: heifBrands.contains)
    }
}
