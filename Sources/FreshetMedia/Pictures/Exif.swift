import CFFmpeg

/// Finds the orientation in the picture formats whose decoders in FFmpeg do not report it.
enum Exif {
    private static let orientationTag = 0x112

    /// The orientation that the PNG, WebP or TIFF file with `content` states.
    static func orientation(in content: [UInt8], codec: AVCodecID) -> Orientation? {
        let data: ArraySlice<UInt8>? =
            switch codec {
            case AV_CODEC_ID_TIFF: content[...]
            case AV_CODEC_ID_PNG: pngChunk(in: content.dropFirst(8))
            case AV_CODEC_ID_WEBP: webPChunk(in: content.dropFirst(12))
            default: nil
            }
        // Some programs copy the header that Exif has in a JPEG.
        return data.flatMap { orientation(inTIFF: $0.starts(with: "Exif\0\0".utf8) ? $0.dropFirst(6) : $0) }
    }

    /// A chunk has its length, its type, its data and a checksum.
    private static func pngChunk(in chunks: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        var rest = chunks
        while rest.count >= 8 {
            let length = number(rest.prefix(4), isBigEndian: true)
            if rest.dropFirst(4).starts(with: "eXIf".utf8) { return rest.dropFirst(8).prefix(length) }
            rest = rest.dropFirst(12 + length)
        }
        return nil
    }

    /// A chunk has its type, its length, and its data padded to an even length.
    private static func webPChunk(in chunks: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        var rest = chunks
        while rest.count >= 8 {
            let length = number(rest.dropFirst(4).prefix(4), isBigEndian: false)
            if rest.starts(with: "EXIF".utf8) { return rest.dropFirst(8).prefix(length) }
            rest = rest.dropFirst(8 + length + length % 2)
        }
        return nil
    }

    /// Reads the first image file directory (TIFF 6.0, section 2).
    private static func orientation(inTIFF data: ArraySlice<UInt8>) -> Orientation? {
        func field(at offset: Int, size: Int) -> Int {
            number(data.dropFirst(offset).prefix(size), isBigEndian: data.first == UInt8(ascii: "M"))
        }
        let directory = field(at: 4, size: 4)
        let entries = (0..<field(at: directory, size: 2)).lazy.map { directory + 2 + 12 * $0 }
        let entry = entries.first { field(at: $0, size: 2) == orientationTag }
        return entry.map { Orientation(exif: field(at: $0 + 8, size: 2)) }
    }

    private static func number(_ bytes: ArraySlice<UInt8>, isBigEndian: Bool) -> Int {
        (isBigEndian ? Array(bytes) : bytes.reversed()).reduce(0) { $0 << 8 | Int($1) }
    }
}
