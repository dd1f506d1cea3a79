/// The part of a ``TreeTable`` that a terminal shows: its heading, the rows that fit, and a status line.
struct TreeView {
    /// The last table; `nil` while there is no connection.
    var table: TreeTable?
    /// What is wrong with the connection now.
    var trouble: String?
    /// The first row that is shown.
    private var top = 0
    /// How many rows the screen had space for last.
    private var pageRowCount = 1

    /// Scrolls as `key` says.
    mutating func scroll(_ key: Screen.Key) {
        let last = max(0, (table?.rowCount ?? 0) - pageRowCount)
        switch key {
        case .up: top -= 1
        case .down: top += 1
        case .pageUp: top -= pageRowCount
        case .pageDown: top += pageRowCount
        case .home: top = 0
        case .end: top = last
        case .quit: break
        }
        top = max(0, min(top, last))
    }

    /// What a screen of this size shows.
    mutating func lines(columns: Int, lines lineCount: Int) -> [String] {
        var lines: [String] = []
        var status = "connecting"
        if let table {
            // A low screen keeps a row rather than the summary, and two rather than the summary's details.
            lines += table.summary.prefix(max(0, min(2, lineCount - 3), lineCount - 4))
            pageRowCount = max(1, lineCount - lines.count - 2)
            top = max(0, min(top, table.rowCount - pageRowCount))
            let shown = top..<min(table.rowCount, top + pageRowCount)
            lines += table.lines(shown, width: columns)
            status = "members \(min(top + 1, table.rowCount))-\(shown.upperBound) of \(table.rowCount)"
            if shown.count < table.rowCount { status += "; arrows, PgUp and PgDn scroll" }
        }
        lines.append("q quits; \(trouble ?? status)")
        return lines.prefix(lineCount).map { String($0.prefix(columns)) }
    }
}
