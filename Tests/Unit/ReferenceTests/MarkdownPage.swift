import Foundation

/// A generated page of the manual.
struct MarkdownPage {
    private var blocks = ["<!-- Generated from the declarations in the code by scripts/reference -->"]

    init(_ title: String, _ introduction: String) { blocks += ["# " + title, introduction] }

    var text: String { blocks.joined(separator: "\n\n") + "\n" }

    mutating func add(_ block: String) { blocks.append(block) }

    mutating func add(code lines: [String], language: String = "sh") {
        if lines.isEmpty { return }
        blocks.append((["```" + language] + lines + ["```"]).joined(separator: "\n"))
    }

    /// Adds a table without the columns that are empty in every row.
    mutating func add(table headings: [String], _ rows: [[String]]) {
        if rows.isEmpty { return }
        let columns = headings.indices.filter { column in rows.contains { !$0[column].isEmpty } }
        let lines = ([headings, headings.map { _ in "---" }] + rows).map { row in
            "| " + columns.map { row[$0].replacing("|", with: "\\|") }.joined(separator: " | ") + " |"
        }
        blocks.append(lines.joined(separator: "\n"))
    }
}

extension String {
    /// This text as code; nothing for an empty one.
    var asCode: String { isEmpty ? "" : "`\(self)`" }

    /// Help for a terminal as Markdown. Options, URLs and whatever Markdown would interpret become code. A quotation
    /// counts as one word.
    var asMarkdown: String {
        matches(of: /(?:"[^"]*"|'[^']*'|[^ ])[^ ]*/).map(\.output).map { word in
            let core = word.trimmingCharacters(in: CharacterSet(charactersIn: "(),.;:"))
            let isCode =
                core.hasPrefix("--") || core.contains(" --") || core.contains("://")
                || core.contains(where: "*_<>[]=$~".contains)
            let isQuoted = core.hasPrefix("'freshet ") || core.hasPrefix("'{")
            let code = isQuoted ? String(core.dropFirst().dropLast()) : core
            return isCode ? String(word).replacing(core, with: code.asCode) : String(word)
        }.joined(separator: " ")
    }
}
