import FreshetCore
import FreshetThreads
import FreshetWire

/// The rows of a recording's index, one JSON object a line:
/// `{"file":"show-00001.ts","start":0.000,"duration":6.000,"bytes":1234567,"time":"…","missing":0.000,"gaps":[]}`.
///
/// `start` and `duration` are seconds of the stream's own clock. An index called `.csv` has the same as comma-separated
/// values. Rows of 0.6.0 and before end with `bytes`.
struct IndexFormat {
    /// Retention deletes the oldest first, so the rows before so many missing files in a row are not read.
    private static let missingLimit = 10_000
    private static let firstColumns = "file,start,duration,bytes"

    let isTable: Bool
    private let path: String
    /// False for a table whose header ends with `bytes`. Its readers expect the same of its rows.
    private(set) var hasGapColumns = true

    /// The format of the index at `path`.
    init(path: String) {
        self.path = path
        isTable = path.hasSuffix(".csv")
    }

    /// What stands before the first row.
    var header: String { isTable ? IndexFormat.firstColumns + ",time,missing,gaps\n" : "" }

    /// What every index of this format begins with.
    var signature: String { isTable ? IndexFormat.firstColumns : "{\"file\":\"" }

    /// True when the file begins like an index.
    var isWritten: Bool {
        FileTail.head(of: path, byteCount: 64).trimmingPrefix("\u{FEFF}").hasPrefix(signature)
    }

    /// Writes rows with the columns that the header in the file has.
    mutating func followHeader() {
        let head = FileTail.head(of: path, byteCount: 64).trimmingPrefix("\u{FEFF}")
        hasGapColumns = !head.hasPrefix(signature) || head.dropFirst(signature.count).first?.isNewline != true
    }

    /// The line that lists `file`.
    func line(of file: RecordedFile, startMicroseconds: Int64) -> String {
        let (start, duration) = (
            Seconds.text((startMicroseconds + 500) / 1000), Seconds.text(file.milliseconds)
        )
        let (time, missing) = (
            file.time.map { WallTime(milliseconds: $0).text }, Seconds.text(file.gaps.missing)
        )
        if isTable {
            let first = [IndexFormat.cell(file.path), start, duration, "\(file.byteCount)"]
            let others = hasGapColumns ? [time ?? "", file.hasRecord ? missing : "", file.gaps.words] : []
            return (first + others).joined(separator: ",") + "\n"
        }
        var writer = JSONWriter()
        writer.object { writer in
            writer.member("file", file.path)
            writer.member(named: "start", decimal: start)
            writer.member(named: "duration", decimal: duration)
            writer.member("bytes", file.byteCount)
            writer.member("time", orNull: time)
            guard file.hasRecord else { return }
            writer.member(named: "missing", decimal: missing)
            writer.array("gaps") { writer in for gap in file.gaps { gap.write(into: &writer) } }
        }
        return writer.text + "\n"
    }

    /// The files of all rows as they are listed, oldest first.
    func rows() -> [RecordedFile] {
        FileTail.read(path, byteCount: 1 << 30).bytes.split(separator: UInt8(ascii: "\n")).compactMap {
            row($0)?.file
        }
    }

    /// The files that the index lists and that are in `folder`, oldest first, by their present paths.
    func listedFiles(in folder: RecordingFolder) -> [RecordedFile] {
        let bytes = FileTail.read(path, byteCount: 1 << 30).bytes
        var files: [RecordedFile] = []
        var end = bytes.endIndex
        var missingCount = 0
        while end > 0, missingCount < IndexFormat.missingLimit {
            let newline = bytes[..<end].lastIndex(of: UInt8(ascii: "\n")) ?? -1
            defer { end = newline }
            guard newline + 1 < end, var listed = row(bytes[(newline + 1)..<end])?.file else { continue }
            missingCount += 1
            guard let present = folder.locate(listed.path) else { continue }
            listed.path = present
            files.append(listed)
            missingCount = 0
        }
        return files.reversed()
    }

    /// The file of a complete row, and where it ends in microseconds.
    func row(_ bytes: ArraySlice<UInt8>) -> (file: RecordedFile, end: Int64)? {
        let line = bytes.trimmingPrefix([0xEF, 0xBB, 0xBF]).prefix { $0 != UInt8(ascii: "\r") }
        guard
            let (cells, gaps) = isTable
                ? IndexFormat.cells(ofTable: line) : IndexFormat.cells(ofObject: line),
            let start = Seconds.milliseconds(cells[1]), let duration = Seconds.milliseconds(cells[2]),
            let size = Double(cells[3])
        else { return nil }
        let file = RecordedFile(
            path: cells[0], byteCount: Int64(exactly: size) ?? -1, duration: .milliseconds(duration),
            time: cells.count > 4 ? Seconds.time(cells[4]) : nil, gaps: gaps,
            hasRecord: cells.count > 5 && !cells[5].isEmpty)
        return (file, (start + duration) * 1000)
    }

    private static func cells(ofTable line: ArraySlice<UInt8>) -> ([String], [RecordingGap])? {
        var isQuoted = false
        let cells = line.split(omittingEmptySubsequences: false) { byte in
            if byte == UInt8(ascii: "\"") { isQuoted.toggle() }
            return byte == UInt8(ascii: ",") && !isQuoted
        }.map { cell in
            guard cell.first == UInt8(ascii: "\"") else { return String(decoding: cell, as: UTF8.self) }
            return String(decoding: cell.dropFirst().dropLast(), as: UTF8.self).replacing("\"\"", with: "\"")
        }
        if cells.count == 4 { return (cells, []) }
        return cells.count >= 7 ? [RecordingGap](words: cells[6]).map { (cells, $0) } : nil
    }

    private static func cells(ofObject line: ArraySlice<UInt8>) -> ([String], [RecordingGap])? {
        guard
            let row = try? JSONParser.parse(
                line.span.bytes, byteCountLimit: 1 << 20, valueCountLimit: 1 << 16),
            case .string? = row["file"]
        else { return nil }
        func texts(_ names: [String], of object: JSONValue) -> [String] {
            names.map { name in
                switch object[name] {
                case .string(let text)?, .decimal(let text)?: text
                case .integer(let number)?: "\(number)"
                default: ""
                }
            }
        }
        let cells = texts(["file", "start", "duration", "bytes", "time", "missing"], of: row)
        guard case .array(let gaps)? = row["gaps"] else { return (cells, []) }
        return (
            cells,
            gaps.compactMap {
                RecordingGap(fields: texts(["time", "duration", "cause", "from", "to"], of: $0))
            }
        )
    }

    private static func cell(_ text: String) -> String {
        guard text.contains(where: { $0 == "," || $0 == "\"" || $0.isNewline }) else { return text }
        let parts = text.split(separator: "\"", omittingEmptySubsequences: false)
        return "\"" + parts.joined(separator: "\"\"") + "\""
    }
}
