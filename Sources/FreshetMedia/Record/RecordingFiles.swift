import FreshetCore
import Glibc

/// Opens a recording's files one after another, and lists them in its index. For one thread at a time.
///
/// Only a name that the user gave exactly can replace a file. Every other name is created exclusively: numbers go on
/// after the highest one that exists, and a name without a number gets `-2`, `-3` and so on before its extension.
final class RecordingFiles {
    /// The recording's name as it was given.
    let name: String
    private let pattern: FileNamePattern
    private let report: (String) -> Void
    private let rule: FileRule
    /// What errors call every file of a channel's recording, so that a failure reads the same at each attempt.
    private let errorName: String?
    /// Gets each file when it is complete and listed.
    var onComplete: (RecordedFile) -> Void = { _ in }
    /// Is called after each write to one of the files.
    var onWrite: (() -> Void)?
    /// The wall-clock time of the next file's first packet, where that file is opened later.
    var nextSeconds: Int?
    /// The first file, where it has an exact name and was not handed out yet.
    private var exact: OutputReservation?
    private var first: FileOutput?
    private let indexReservation: OutputReservation?
    private var index: RecordingIndex?
    private var openSegment: OpenSegmentNote?
    /// The number of the last file; `nil` before the first.
    private var number: Int?
    /// The last name before a suffix was added. It is not used again, even if its file was moved away.
    private var lastPath = ""

    /// Reserves the files whose names are known and changes nothing on disk. `report` gets the lines for the user.
    /// With `keepsExisting`, an exact name is treated like any other.
    init(
        name: String, isSegmented: Bool, indexPath: String, noOverwrite: Bool, keepsExisting: Bool = false,
        rule: FileRule = .unrestricted, report: @escaping (String) -> Void
    ) throws(StageError) {
        self.name = name
        self.report = report
        self.rule = rule
        errorName = keepsExisting ? name : nil
        pattern = FileNamePattern(name, isSegmented: isSegmented)
        let path = pattern.path(number: 1, seconds: time(nil))
        let policy = OutputReservation.Policy(noOverwrite: noOverwrite)
        let isExact = pattern.isExact && !keepsExisting
        if isExact {
            exact = try OutputReservation(path: path, policy: policy, rule: rule)
        } else {
            try rule.check(Folder.containing(path), for: .folder, name: errorName)
            try Folder.checkWritable(Folder.containing(path), for: errorName ?? path, mayBeMissing: true)
        }
        indexReservation =
            indexPath.isEmpty
            ? nil
            : try OutputReservation(
                path: indexPath, policy: isExact ? policy : .append, createsFolders: !isExact, rule: rule)
        if indexReservation?.policy == .append { try RecordingIndex.checkAppendable(path: indexPath) }
    }

    deinit { first?.removeIfUnused() }

    /// True once a file has been begun.
    var hasBegun: Bool { number != nil }

    /// True when the files are listed.
    var hasIndex: Bool { indexReservation != nil }

    /// The files that the index lists, once it is open. The API cannot delete other files by an index that it has
    /// supplied: for its channels, only those count that are named like this recording's.
    func listedFiles() -> [RecordedFile] {
        let listed = index?.listedFiles() ?? []
        guard rule.isConfined else { return listed }
        let isOwn = pattern.matches(listed.map(\.path))
        if let (other, _) = zip(listed, isOwn).first(where: {
            !$1 && rule.allows($0.path, for: .input) && FileBytes.exists($0.path)
        }) {
            report("the index lists files of another recording, such as \(other.path); they are not deleted")
        }
        return zip(listed, isOwn).filter(\.1).map(\.0)
    }

    /// Lists the file that the last run has left unfinished, so that retention covers it, and notes the open file from
    /// now on. The index must be open.
    func listUnfinishedFile() {
        guard let index, let path = indexReservation?.path else { return }
        let note = OpenSegmentNote(indexPath: path)
        openSegment = note
        guard let file = note.file, file.path != index.lastEarlierFile, pattern.matches([file.path])[0] else {
            return
        }
        do {
            try index.add(earlier: file)
            note.remove()
            report("\(file.path) was cut short in an earlier run, and is now listed in the index")
        } catch {
            // On a full disk, retention must still get to delete files.
            report("\(file.path) was cut short in an earlier run, and cannot be listed: \(error.message)")
        }
    }

    /// Opens and locks the reserved files. A named pipe is left for later: opening it waits for its reader.
    func open() throws(StageError) { try open(includingPipes: false) }

    private func open(includingPipes: Bool) throws(StageError) {
        if let exact, first == nil, includingPipes || !NamedPipe.isThere(exact.path) {
            first = try FileOutput(exact)
            first?.report = report
            first?.onWrite = onWrite
        }
        if let file = indexReservation, index == nil, includingPipes || !NamedPipe.isThere(file.path) {
            try rule.check(file.path, for: .output)
            try Folder.create(for: file.path)
            index = try RecordingIndex(file, of: pattern, report: report)
        }
    }

    /// Fails when the disk is full.
    func checkSpace() throws(StageError) {
        let folder = Folder.containing(pattern.path(number: 1, seconds: time(nil)))
        try rule.check(folder, for: .folder, name: name)
        try Folder.checkSpace(in: folder, for: name)
    }

    /// The next file, begun at wall-clock `seconds`.
    func next(at seconds: Int? = nil) throws(StageError) -> FileOutput {
        let seconds = seconds ?? nextSeconds.take() ?? time(nil)
        try open(includingPipes: true)
        try index?.begin()
        if let file = first.take() {
            (exact, number, lastPath) = (nil, 1, file.path)
            return file
        }
        let listed = [index?.lastEarlierFile].compactMap { $0 }
        var number = self.number ?? pattern.highestNumber(listed: listed, seconds: seconds)
        while true {
            number += 1
            self.number = number
            var path = pattern.path(number: number, seconds: seconds)
            if path == lastPath {
                let (stem, fileExtension) = FileNamePattern.split(path)
                path = "\(stem)-\(number)\(fileExtension)"
            } else {
                lastPath = path
            }
            if let file = try FileOutput.create(path: path, name: errorName, rule: rule) {
                file.onWrite = onWrite
                openSegment?.write(path: path, seconds: seconds)
                return file
            }
        }
    }

    /// Lists a complete file.
    func add(_ file: FileOutput, startMicroseconds: Int64, durationMicroseconds: Int64) throws(StageError) {
        try index?.add(
            path: file.path, startMicroseconds: startMicroseconds, durationMicroseconds: durationMicroseconds,
            byteCount: file.byteCount)
        if openSegment?.file?.path == file.path { openSegment?.remove() }
        onComplete(
            RecordedFile(
                path: file.path, byteCount: file.byteCount, duration: .microseconds(durationMicroseconds)))
    }
}
