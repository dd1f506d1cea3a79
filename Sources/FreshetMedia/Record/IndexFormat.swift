import FreshetCore
import FreshetWire

/// The rows of a recording's index, one JSON object a line:
/// `{"file":"show-00001.ts","start":0.000,"duration":6.000,"bytes":1234567}`,
/// in seconds of the stream's own clock. An index called `.csv` has the same as comma-separated values.
struct IndexFormat {
    /// Retention deletes the oldest first, so the rows before so many missing files in a row are not read.
    private static let missingLimit = 10_000

    let isTable: Bool
    private let path: String

    /// The format of the index at `path`.
    init(path: String) {
        self.path = path
        isTable = path.hasSuffix(".csv")
    }

    /// What stands before the first row.
    var header: String { isTable ? "file,start,duration,bytes\n" : "" }

    /// What every index of this format begins with.
    var signature: String { isTable ? "file,start,duration,bytes" : "{\"file\":\"" }

    /// The line that lists `file`.
    func line(of file: RecordedFile, startMicroseconds: Int64) -> String {
        let start = IndexFormat.seconds(startMicroseconds)
        let duration = IndexFormat.seconds(file.duration.count / 1000)
        if isTable { return "\(IndexFormat.cell(file.path)),\(start),\(duration),\(file.byteCount)\n" }
        var writer = JSONWriter()
        writer.object { writer in
            writer.member("file", file.path)
            writer.member(named: "start", decimal: start)
            writer.member(named: "duration", decimal: duration)
            writer.member("bytes", file.byteCount)
        }
        return writer.text + "\n"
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
        let line = String(decoding: bytes.filter { $0 != UInt8(ascii: "\r") }, as: UTF8.self)
        let cells = line.split(separator: ",", omittingEmptySubsequences: false)
        guard cells.count >= 4, isTable || line.hasSuffix("}") else { return nil }
        let numbers = cells.suffix(3).compactMap { cell in
            Double(cell.split(separator: ":").last?.filter { !"\" }".contains($0) } ?? "")
        }
        guard numbers.count == 3, (0..<1e12).contains(numbers[0] + numbers[1]) else { return nil }
        var name = cells.dropLast(3).joined(separator: ",")[...]
        if !isTable { name = name.drop { $0 != ":" }.dropFirst().drop { $0 == " " } }
        if name.first == "\"" {
            name = name.dropFirst().dropLast().replacing(isTable ? "\"\"" : "\\\"", with: "\"")
        }
        let file = RecordedFile(
            path: String(name), byteCount: Int64(exactly: numbers[2]) ?? -1,
            duration: .milliseconds(Int64(exactly: (numbers[1] * 1000).rounded()) ?? 0))
        return (file, Int64(((numbers[0] + numbers[1]) * 1000).rounded()) * 1000)
    }

    private static func cell(_ text: String) -> String {
        guard text.contains(where: { $0 == "," || $0 == "\"" || $0.isNewline }) else { return text }
        let parts = text.split(separator: "\"", omittingEmptySubsequences: false)
        return "\"" + parts.joined(separator: "\"\"") + "\""
    }

    private static func seconds(_ microseconds: Int64) -> String {
        let milliseconds = (max(0, microseconds) + 500) / 1000
        let rest = String(milliseconds % 1000)
        return "\(milliseconds / 1000)." + String(repeating: "0", count: 3 - rest.count) + rest
    }
}
