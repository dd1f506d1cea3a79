/// Writes text so that a POSIX shell reads it as one word, unchanged.
enum ShellWord {
    /// `text` in single quotes.
    static func quoted(_ text: String) -> String {
        "'" + text.flatMap { $0 == "'" ? "'\\''" : "\($0)" } + "'"
    }

    /// `text` without quotes if none of its characters means anything to a shell.
    static func quotedIfNeeded(_ text: String) -> String {
        let isPlain = text.allSatisfy { $0.isLetter || $0.isNumber || "-_./:@,%+".contains($0) }
        return isPlain && !text.isEmpty ? text : quoted(text)
    }
}
