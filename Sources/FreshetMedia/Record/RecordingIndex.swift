import FreshetCore
import FreshetWire
import Glibc

/// A list of a recording's files, one JSON object a line, each line written when its file is complete:
/// `{"file":"show-00001.ts","start":0.000,"duration":6.000,"bytes":1234567}`,
/// in seconds of the stream's own clock. A list called `.csv` has the same as comma-separated values.
///
/// When an index is appended to, `start` goes on where its last row ends.
final class RecordingIndex {
    private static let header = "file,start,duration,bytes\n"
    /// So much of the end of an earlier index is read: many rows, even with the longest paths.
    private static let tailByteCount = 1 << 20

    /// The last file that was listed before this recording began.
    private(set) var lastEarlierFile: String?
    private let file: FileOutput
    private let isTable: Bool
    /// What goes before the next row: the header, or the newline that the last row lacks.
    private var lead: String
    private var earlierMicroseconds: Int64 = 0

    /// Opens the reserved file, to list the files of `pattern`. `report` gets the lines for the user.
    init(_ reservation: OutputReservation, of pattern: FileNamePattern, report: @escaping (String) -> Void)
        throws(StageError)
    {
        file = try FileOutput(reservation)
        file.report = report
        isTable = reservation.path.hasSuffix(".csv")
        lead = isTable ? RecordingIndex.header : ""
        guard isOwn(reservation, of: pattern) else {
            throw .failure(
                "\(file.path) exists and is not this recording's index; remove it, or name another file")
        }
        reservation.rule.noteIndex(reservation.resolvedPath)
        if reservation.policy == .append { try resume(report: report) }
    }

    deinit { file.removeIfUnused() }

    /// Writes the header, which replaces an index that is not appended to.
    func begin() throws(StageError) {
        try file.write(text: lead)
        lead = ""
    }

    /// Adds a complete file.
    func add(
        path: String, startMicroseconds: Int64, durationMicroseconds: Int64, byteCount: Int64
    ) throws(StageError) {
        try begin()
        let start = RecordingIndex.seconds(earlierMicroseconds + max(0, startMicroseconds))
        let duration = RecordingIndex.seconds(durationMicroseconds)
        if isTable {
            return try file.write(text: "\(RecordingIndex.cell(path)),\(start),\(duration),\(byteCount)\n")
        }
        var writer = JSONWriter()
        writer.object { writer in
            writer.member("file", path)
            writer.member(named: "start", decimal: start)
            writer.member(named: "duration", decimal: duration)
            writer.member("bytes", byteCount)
        }
        try file.write(text: writer.text + "\n")
    }

    // MARK: Appending

    /// Adds a file of the last run, before any of this run.
    func add(earlier file: RecordedFile) throws(StageError) {
        let microseconds = file.duration.count / 1000
        try add(
            path: file.path, startMicroseconds: 0, durationMicroseconds: microseconds,
            byteCount: file.byteCount)
        lastEarlierFile = file.path
        earlierMicroseconds += microseconds
    }

    /// Fails when the file at `path` is not text: a row at its end would damage it.
    static func checkAppendable(path: String) throws(StageError) {
        // A power failure can leave zeros at the end of a file.
        let text = FileTail.read(path, byteCount: tailByteCount).bytes.reversed().drop { $0 == 0 }
        if text.contains(where: { $0 == 0 }) {
            throw .failure("\(path) exists and is not a segment index; write the index to another file")
        }
    }

    /// False when a channel must not append to the file. Its own index has no whole row yet, or ends with a file of
    /// `pattern`. An index with the channel's default name, or one that it has just written, may end with another.
    private func isOwn(_ reservation: OutputReservation, of pattern: FileNamePattern) -> Bool {
        guard let channel = reservation.rule.channel, !FileTail.isEmpty(file.path) else { return true }
        let (bytes, offset) = FileTail.read(file.path, byteCount: RecordingIndex.tailByteCount)
        let text = bytes.trimmingPrefix([0xEF, 0xBB, 0xBF]).prefix { $0 != 0 }
        let lines = text.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        if let last = lines.reversed().lazy.compactMap(row).first {
            return pattern.matches([last.file.path])[0]
                || file.path.split(separator: "/").last == "\(channel)-index.csv"
                || reservation.rule.hasWrittenIndex(reservation.resolvedPath)
        }
        let start = Array((isTable ? RecordingIndex.header : "{\"file\":\"").utf8)
        let isCutOff = lines.count <= (isTable ? 2 : 1) && text.last != UInt8(ascii: "}")
        return !bytes.isEmpty && offset == 0 && isCutOff
            && (text.starts(with: start) || start.starts(with: text))
    }

    /// Reads where the index ends, and removes a last row that was cut off.
    private func resume(report: (String) -> Void) throws(StageError) {
        let (bytes, offset) = FileTail.read(file.path, byteCount: RecordingIndex.tailByteCount)
        if bytes.isEmpty { return }
        var lines = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        let unended = lines.removeLast()
        let earlier = lines.reversed().lazy.compactMap(row).first
        let start = Array((isTable ? RecordingIndex.header : "{\"file\":").utf8)
        let first = bytes.trimmingPrefix([0xEF, 0xBB, 0xBF]).prefix(start.count - 1).prefix { $0 != 0 }
        guard earlier != nil || start.starts(with: first) else {
            lead = (unended.isEmpty ? "" : "\n") + lead
            return report("\(file.path) does not look like a segment index; appending to it")
        }
        let written = unended.prefix { $0 != 0 }
        let whole = row(written)
        if let last = whole ?? earlier { (lastEarlierFile, earlierMicroseconds) = (last.file.path, last.end) }
        if whole != nil {
            try file.truncate(to: offset + written.endIndex)
            lead = "\n"
            return
        }
        if !lines.isEmpty { lead = "" }
        if unended.isEmpty { return }
        try file.truncate(to: offset + unended.startIndex)
        report("the last line of \(file.path) was cut off and has been removed")
    }

    /// The files that the index lists, oldest first. Retention deletes the oldest first, so the rows before 10,000
    /// missing files in a row are not read: months of them would delay the recording.
    func listedFiles() -> [RecordedFile] {
        let bytes = FileTail.read(file.path, byteCount: 1 << 30).bytes
        var files: [RecordedFile] = []
        var (end, missingCount) = (bytes.endIndex, 0)
        while end > 0, missingCount < 10_000 {
            let newline = bytes[..<end].lastIndex(of: UInt8(ascii: "\n")) ?? -1
            if newline + 1 < end, let listed = row(bytes[(newline + 1)..<end])?.file {
                files.append(listed)
                missingCount = stat.of(listed.path) == nil ? missingCount + 1 : 0
            }
            end = newline
        }
        return files.reversed()
    }

    /// The file of a complete row, and where it ends in microseconds.
    private func row(_ bytes: ArraySlice<UInt8>) -> (file: RecordedFile, end: Int64)? {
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

    // MARK: Formatting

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
