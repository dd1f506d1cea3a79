import FreshetCore
import Glibc

/// The list of a recording's files, to which a row is added when its file is complete (see ``IndexFormat``).
///
/// When an index is appended to, `start` goes on where its last row ends.
final class RecordingIndex {
    /// So much of the end of an earlier index is read: many rows, even with the longest paths.
    private static let tailByteCount = 1 << 20

    /// The last file that was listed before this recording began.
    private(set) var lastEarlierFile: RecordedFile?
    private(set) var format: IndexFormat
    private let reservation: OutputReservation
    private let report: (String) -> Void
    private var file: FileOutput
    /// What goes before the next row: the header, or the newline that the last row lacks.
    private var lead: String
    private var earlierMicroseconds: Int64 = 0

    /// Opens the reserved file, to list the files of the recording in `folder`. `report` gets the lines for the user.
    init(_ reservation: OutputReservation, in folder: RecordingFolder, report: @escaping (String) -> Void)
        throws(StageError)
    {
        self.reservation = reservation
        self.report = report
        file = try FileOutput(reservation)
        format = IndexFormat(path: reservation.path)
        lead = format.header
        guard isOwn(reservation, in: folder) else {
            throw .failure(
                "\(file.path) exists and is not this recording's index; remove it, or name another file")
        }
        reservation.rule.noteIndex(reservation.resolvedPath)
        if reservation.policy == .append { try resume(in: folder) }
    }

    deinit { file.removeIfUnused() }

    /// Writes the header, which replaces an index that is not appended to.
    func begin() throws(StageError) {
        try file.write(text: lead)
        lead = ""
    }

    /// Adds a complete file, and waits until its row is on the disk.
    func add(_ listed: RecordedFile, startMicroseconds: Int64) throws(StageError) {
        try restoreIfUnlinked()
        try begin()
        try file.write(
            text: format.line(of: listed, startMicroseconds: earlierMicroseconds + max(0, startMicroseconds)))
        try file.sync()
    }

    /// Adds files of earlier runs, before any of this run.
    func add(earlier files: [RecordedFile]) throws(StageError) {
        try begin()
        for listed in files {
            try file.write(text: format.line(of: listed, startMicroseconds: earlierMicroseconds))
            earlierMicroseconds += listed.duration.count / 1000
        }
        try file.sync()
    }

    /// Makes an index again that was deleted or moved away, with its rows. One that was replaced is appended to.
    func restoreIfUnlinked() throws(StageError) {
        guard reservation.policy == .append, file.isUnlinked else { return }
        let rows = FileTail.read(file.descriptorPath, byteCount: 1 << 30).bytes
        try reservation.rule.check(file.path, for: .output)
        try RecordingIndex.checkAppendable(path: file.path)
        try Folder.create(for: file.path)
        let isNew = FileTail.isEmpty(file.path)
        file = try FileOutput(reservation)
        guard isNew else {
            return lead = FileTail.read(file.path, byteCount: 1).bytes == [UInt8(ascii: "\n")] ? "" : "\n"
        }
        if rows.withUnsafeBytes(file.write) < 0 {
            throw file.failure ?? .failure("cannot write \(file.path)")
        }
        try file.sync()
        report("\(file.path) was deleted, and has been made again")
    }

    // MARK: Appending

    /// Fails when the file at `path` is no index: a row at its end would damage it.
    static func checkAppendable(path: String) throws(StageError) {
        guard isIndex(path) else {
            throw .failure("\(path) exists and is not a segment index; write the index to another file")
        }
    }

    /// True when the file at `path` ends with rows, or has nothing but the beginning of an index.
    static func isIndex(_ path: String) -> Bool {
        if FileTail.isEmpty(path) { return true }
        let format = IndexFormat(path: path)
        let (bytes, offset) = FileTail.read(path, byteCount: tailByteCount)
        // A power failure can leave zeros at the end of a file.
        let text = bytes[..<(bytes.lastIndex { $0 != 0 }.map { $0 + 1 } ?? 0)].trimmingPrefix([
            0xEF, 0xBB, 0xBF,
        ])
        if bytes.isEmpty || text.contains(0) { return false }
        let lines = text.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        if lines.reversed().contains(where: { format.row($0) != nil }) { return true }
        let start = Array(format.signature.utf8)
        let isCutOff = lines.count <= (format.isTable ? 2 : 1) && text.last != UInt8(ascii: "}")
        return offset == 0 && isCutOff && (text.starts(with: start) || start.starts(with: text))
    }

    /// False when a channel must not append to the index. Its own has no whole row yet, or ends with a file of the
    /// recording. An index with the channel's default name, or one that it has just written, may end with another.
    private func isOwn(_ reservation: OutputReservation, in folder: RecordingFolder) -> Bool {
        guard let channel = reservation.rule.channel else { return true }
        let text = FileTail.read(file.path, byteCount: RecordingIndex.tailByteCount).bytes.prefix { $0 != 0 }
        guard
            let last = text.split(separator: UInt8(ascii: "\n")).reversed().lazy.compactMap(format.row).first
        else { return true }
        return folder.isOwnName(folder.locate(last.file.path) ?? folder.respell(last.file.path))
            || file.path.split(separator: "/").last == "\(channel)-index.csv"
            || reservation.rule.hasWrittenIndex(reservation.resolvedPath)
    }

    /// Reads where the index ends, and removes a last row that was cut off.
    private func resume(in folder: RecordingFolder) throws(StageError) {
        let (bytes, offset) = FileTail.read(file.path, byteCount: RecordingIndex.tailByteCount)
        if bytes.isEmpty { return }
        format.followHeader()
        var lines = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        let unended = lines.removeLast()
        let earlier = lines.reversed().lazy.compactMap(format.row).first
        let written = unended.prefix { $0 != 0 }
        let whole = format.row(written).flatMap { isCutOff($0.file, in: folder) ? nil : $0 }
        if let last = whole ?? earlier { (lastEarlierFile, earlierMicroseconds) = (last.file, last.end) }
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

    /// A row of a table that ends early can look like one that an editor has saved without a newline. Only the file tells
    /// them apart.
    private func isCutOff(_ listed: RecordedFile, in folder: RecordingFolder) -> Bool {
        let path = folder.locate(listed.path) ?? listed.path
        guard format.isTable, let size = stat.of(path)?.st_size else { return false }
        if size != listed.byteCount { return "\(size)".hasPrefix("\(listed.byteCount)") }
        guard format.hasGapColumns else { return false }
        let marked = RecordMark(of: path, byteCount: listed.byteCount)?.gaps ?? []
        return !listed.hasRecord || listed.gaps.count < marked.count
    }
}
