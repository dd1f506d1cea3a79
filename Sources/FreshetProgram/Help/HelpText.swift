import Glibc

/// Lays help out for a terminal.
struct HelpText {
    /// Columns that a line may fill.
    private let width: Int

    /// A layout for the terminal at `descriptor`: `COLUMNS`, or its own width, or 80. Very long lines are hard to read,
    /// so no more than 120 are used.
    init(for descriptor: Int32 = STDOUT_FILENO) {
        var size = winsize()
        let measured = ioctl(descriptor, UInt(TIOCGWINSZ), &size) == 0 ? Int(size.ws_col) : nil
        let given = getenv("COLUMNS").flatMap { Int(String(cString: $0)) }
        width = max(30, min(120, [given, measured].compactMap { $0 }.first { $0 > 0 } ?? 80))
    }

    /// The page of a command.
    func page(_ syntax: CommandSyntax, length: HelpLength = .full) -> String {
        length == .short
            ? ShortHelp.page(syntax, in: self)
            : page(syntax.summary, usages: syntax.usages, syntax.helpSections)
    }

    /// A page of these parts.
    func page(_ summary: String, usages: [String] = [], _ sections: [HelpSection]) -> String {
        let usage = usages.enumerated().flatMap { index, text in
            lines(text, first: index == 0 ? "usage: " : "       ", indent: 11)
        }
        // One column for all explanations; a term that is too long for it gets its own line.
        let widest = min(26, width / 3)
        let terms = sections.flatMap(\.rows).map { $0.term.count + 4 }
        let column = width < 50 ? 6 : terms.filter { $0 <= widest }.max() ?? 6
        let blocks =
            [lines(summary, first: "", indent: 0), usage] + sections.map { lines($0, column: column) }
        return blocks.filter { !$0.isEmpty }.map { $0.joined(separator: "\n") }.joined(separator: "\n\n")
    }

    private func lines(_ section: HelpSection, column: Int) -> [String] {
        var result = section.heading.isEmpty ? [] : lines(section.heading + ":", first: "", indent: 0)
        for row in section.rows {
            var first = "  " + row.term
            if first.count + 2 > column {
                result += lines(row.term, first: "  ", indent: 4)
                first = ""
            }
            result += lines(row.text, first: HelpText.padded(first, column), indent: column)
        }
        let margin = section.heading.isEmpty ? "" : "  "
        for (index, paragraph) in section.paragraphs.enumerated() {
            if index > 0 || !section.rows.isEmpty { result.append("") }
            result += lines(paragraph, first: margin, indent: margin.count)
        }
        return result + section.commands.map(commandLine)
    }

    private func lines(_ text: String, first: String, indent: Int) -> [String] {
        HelpText.fill(text.split(separator: " ").map(String.init), first: first, indent: indent, width: width)
    }

    /// A command that can still be pasted into a shell: it is broken only outside quotes, with backslashes.
    private func commandLine(_ text: String) -> String {
        if text.count + 2 <= width { return "  " + text }
        var quote: Character?
        var words: [String] = []
        let parts = text.split { character in
            if quote == nil, character == "'" || character == "\"" {
                quote = character
            } else if character == quote {
                quote = nil
            }
            return character == " " && quote == nil
        }
        for part in parts {
            // An option stays with its value where both fit on a line.
            if let last = words.last, last.hasPrefix("--"), !last.contains(" "), !part.hasPrefix("--"),
                last.count + part.count + 9 <= width
            {
                words[words.count - 1] += " " + part
            } else {
                words.append(String(part))
            }
        }
        return HelpText.fill(words, first: "  ", indent: 6, width: width - 2).joined(separator: " \\\n")
    }

    /// As many of `words` on each line as fit. A word that is longer than a line is not broken.
    private static func fill(_ words: [String], first: String, indent: Int, width: Int) -> [String] {
        guard let start = words.first else { return first.allSatisfy(\.isWhitespace) ? [] : [first] }
        var lines = [first + start]
        for word in words.dropFirst() {
            if lines[lines.count - 1].count + 1 + word.count <= width {
                lines[lines.count - 1] += " " + word
            } else {
                lines.append(String(repeating: " ", count: max(0, min(indent, width - word.count))) + word)
            }
        }
        return lines
    }

    /// `text` filled up with spaces to `width`, and one space at least.
    static func padded(_ text: String, _ width: Int) -> String {
        text + String(repeating: " ", count: max(1, width - text.count))
    }
}
