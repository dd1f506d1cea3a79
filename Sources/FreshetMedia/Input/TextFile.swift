/// Decodes playlists and session descriptions as editors save them.
enum TextFile {
    /// The text in `bytes`: UTF-8 with or without a byte order mark, UTF-16 with one, or else Latin-1.
    static func decode(_ bytes: [UInt8]) -> String {
        let isLittleEndian = bytes.starts(with: [0xFF, 0xFE])
        if isLittleEndian || bytes.starts(with: [0xFE, 0xFF]) {
            let units = stride(from: 2, to: bytes.count - 1, by: 2).map {
                UInt16(bytes[$0 + (isLittleEndian ? 1 : 0)]) << 8
                    | UInt16(bytes[$0 + (isLittleEndian ? 0 : 1)])
            }
            return String(decoding: units, as: UTF16.self)
        }
        let rest = bytes.trimmingPrefix([0xEF, 0xBB, 0xBF])
        if let text = String(validating: rest, as: UTF8.self) { return text }
        return String(String.UnicodeScalarView(rest.map { Unicode.Scalar($0) }))
    }

    /// The lines of the text in `bytes` that are not empty, without spaces at their ends.
    static func lines(_ bytes: [UInt8]) -> [Substring] {
        decode(bytes).split { $0 == "\n" || $0 == "\r" || $0 == "\r\n" }.map(trimmed).filter { !$0.isEmpty }
    }

    /// `text` without spaces at its ends.
    static func trimmed(_ text: Substring) -> Substring {
        var text = text.drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return text
    }
}
