/// The private segment of DVB subtitles that has their text, for the page. Decoders skip it (ETSI EN 300 743 §7.2).
enum TextSegment {
    private static let syncByte: UInt8 = 0x0F
    /// One of the types for private data.
    private static let type: UInt8 = 0xE0
    /// Tells it from the private segments of others.
    private static let tag = Array("text".utf8)
    private static let headerByteCount = 6

    /// `displaySet` with `text` before its last segment, which ends it. An empty set gives the text alone.
    static func adding(_ text: String, to displaySet: [UInt8]) -> [UInt8] {
        let body = tag + text.utf8
        // libavcodec's encoder writes page 1.
        let segment = [syncByte, type, 0, 1, UInt8(body.count >> 8), UInt8(body.count & 0xFF)] + body
        return displaySet.dropLast(headerByteCount) + segment + displaySet.suffix(headerByteCount)
    }

    /// The text among `segments`; `nil` if they have none.
    static func text(in segments: UnsafeRawBufferPointer) -> String? {
        var start = 0
        while start + headerByteCount <= segments.count, segments[start] == syncByte {
            let length = Int(segments[start + 4]) << 8 | Int(segments[start + 5])
            let body = segments[(start + headerByteCount)...].prefix(length)
            if segments[start + 1] == type, body.starts(with: tag) {
                return String(
                    decoding: body.dropFirst(tag.count).prefix(4 * PlainText.scalarLimit), as: UTF8.self)
            }
            start += headerByteCount + length
        }
        return nil
    }
}
