/// Corrects two habits of simple clients before the parser sees a head, because only some parsers accept them: lines that
/// end with LF alone (RFC 9112 §2.2), and UTF-8 in the URL, as in the labels of IPTV lists.
struct HeadNormalizer {
    private static let lineFeed = UInt8(ascii: "\n")
    private static let carriageReturn = UInt8(ascii: "\r")

    private var isInFirstLine = true
    private var followsCarriageReturn = false

    /// Passes the start of `bytes` to `parse`, and no more than the rest of a line. Returns how many it has consumed.
    mutating func pass(_ bytes: UnsafeRawBufferPointer, to parse: (UnsafeRawBufferPointer) -> Int) -> Int {
        let plain = bytes.prefix { $0 != Self.lineFeed && ($0 < 0x80 || !isInFirstLine) }
        defer { followsCarriageReturn = plain.last == Self.carriageReturn }
        guard plain.isEmpty, let byte = bytes.first else {
            return parse(UnsafeRawBufferPointer(rebasing: plain))
        }
        if byte == Self.lineFeed { isInFirstLine = false }
        let lineEnd = followsCarriageReturn ? "\n" : "\r\n"
        var text = byte == Self.lineFeed ? lineEnd : "%" + String(byte, radix: 16, uppercase: true)
        text.withUTF8 { _ = parse(UnsafeRawBufferPointer($0)) }
        return 1
    }
}
