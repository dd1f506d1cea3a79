import FreshetCore

/// Splits playlists and session descriptions into lines.
enum TextFile {
    /// The lines of the text in `bytes` that are not empty, without spaces at their ends.
    static func lines(_ bytes: [UInt8]) -> [Substring] {
        TextDecoder.decode(bytes).split { $0 == "\n" || $0 == "\r" || $0 == "\r\n" }.map(trimmed).filter {
            !$0.isEmpty
        }
    }

    /// `text` without spaces at its ends.
    static func trimmed(_ text: Substring) -> Substring {
        var text = text.drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return text
    }
}
