/// Reduces events of ASS to the text that a reader sees.
enum PlainText {
    /// Longer text is cut, since no screen shows it.
    static let scalarLimit = 1000

    /// The lines of `events`, without tags, drawings, empty lines and repetitions. An event has eight fields before its
    /// text.
    static func of(_ events: [String]) -> String {
        var texts: [String] = []
        for event in events {
            let fields = event.unicodeScalars.split(
                separator: ",", maxSplits: 8, omittingEmptySubsequences: false)
            // A script may draw one text several times, for its outlines.
            if fields.count == 9, case let text = withoutTags(fields[8]), !texts.contains(text) {
                texts.append(text)
            }
        }
        let lines = texts.flatMap { $0.split(whereSeparator: \.isNewline) }.map(TextFile.trimmed).filter {
            !$0.isEmpty
        }
        return String(
            String.UnicodeScalarView(lines.joined(separator: "\n").unicodeScalars.prefix(scalarLimit)))
    }

    private static func withoutTags(_ marked: Substring.UnicodeScalarView) -> String {
        let escapes: [Unicode.Scalar: Unicode.Scalar] = [
            "N": "\n", "n": " ", "h": " ", "{": "{", "}": "}", "\\": "\\",
        ]
        let lastBrace = marked.lastIndex(of: "}") ?? marked.startIndex
        var rest = marked
        var text = String.UnicodeScalarView()
        var isDrawing = false
        while var scalar = rest.popFirst() {
            if scalar == "{", rest.startIndex <= lastBrace, let end = rest.firstIndex(of: "}") {
                for tag in rest[..<end].split(separator: "\\") where tag.first == "p" {
                    if let scale = Int(String(tag.dropFirst())) { isDrawing = scale > 0 }
                }
                rest = rest[end...].dropFirst()
                continue
            }
            if scalar == "\\", let escaped = rest.first.flatMap({ escapes[$0] }) {
                scalar = escaped
                rest.removeFirst()
            }
            if !isDrawing { text.append(scalar) }
        }
        return String(text)
    }
}
