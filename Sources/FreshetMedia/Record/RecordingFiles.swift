import FreshetCore
import Glibc

/// Names and opens a recording's files one after another. For one thread at a time.
///
/// Only a name that the user gave exactly can replace a file, with `overwrite`. Every other name is created exclusively:
/// numbers go on after the highest one that exists, and a name without a number gets `-2`, `-3` and so on before its
/// extension.
final class RecordingFiles {
    /// True when the first file has the name that the user gave.
    let isExact: Bool
    /// False when that is a pipe or a device.
    let canSeekInFirst: Bool
    /// What each file is marked with.
    var mark: SegmentMark?
    private let name: String
    private let pattern: FileNamePattern
    private let report: (String) -> Void
    private let rule: FileRule
    /// What errors call every file of a channel's recording, so that a failure reads the same at each attempt.
    private let errorName: String?
    private let onWrite: (() -> Void)?
    /// The first file, where it has an exact name and was not handed out yet.
    private var exact: OutputReservation?
    private var first: FileOutput?
    /// The number of the last file.
    private var number = 0
    /// The last name before a suffix was added. It is not used again, even if its file was moved away.
    private var lastPath = ""

    /// Reserves a file whose name is known, and changes nothing on disk. `report` gets the lines for the user.
    init(_ options: Recorder.Options, report: @escaping (String) -> Void) throws(StageError) {
        name = options.path
        self.report = report
        rule = options.fileRule
        errorName = options.keepsExisting ? name : nil
        onWrite = options.onWrite
        pattern = options.pattern
        let path = pattern.path(number: 1, seconds: time(nil))
        isExact = pattern.isExact && !options.keepsExisting
        if isExact {
            exact = try OutputReservation.forMedia(path: path, policy: options.policy, rule: rule)
        } else {
            try rule.check(Folder.containing(path), for: .folder, name: errorName)
            try Folder.checkWritable(Folder.containing(path), for: errorName ?? path, mayBeMissing: true)
        }
        canSeekInFirst = !isExact || stat.of(path)?.fileType ?? S_IFREG == S_IFREG && exact?.policy != .append
    }

    deinit { first?.removeIfUnused() }

    /// Opens and locks the reserved file. Opening a named pipe waits for its reader, so that is done only `includingPipes`.
    func open(includingPipes: Bool) throws(StageError) {
        guard let exact, first == nil, includingPipes || !NamedPipe.isThere(exact.path) else { return }
        first = try FileOutput(exact)
        exact.notice.map(report)
        first?.onWrite = onWrite
    }

    /// Goes on after the highest number on disk, or that of `lastListed` in the index. Retention must not have run yet.
    func continueNumbers(after lastListed: String?) {
        number = pattern.highestNumber(listed: [lastListed].compactMap { $0 }, seconds: time(nil))
    }

    /// Fails when the disk is full.
    func checkSpace() throws(StageError) {
        let folder = Folder.containing(pattern.path(number: 1, seconds: time(nil)))
        try rule.check(folder, for: .folder, name: name)
        try Folder.checkSpace(in: folder, for: name)
    }

    /// The next file, begun at wall-clock `seconds`.
    func next(at seconds: Int) throws(StageError) -> FileOutput {
        try open(includingPipes: true)
        if let file = first.take() {
            (exact, number, lastPath) = (nil, 1, pattern.path(number: 1, seconds: seconds))
            mark?.startSeconds = seconds
            if canSeekInFirst { mark?.write(to: file.path) }
            return file
        }
        while true {
            number += 1
            var path = pattern.path(number: number, seconds: seconds)
            if path == lastPath {
                let (stem, fileExtension) = FileNamePattern.split(path)
                path = "\(stem)-\(number)\(fileExtension)"
            } else {
                lastPath = path
            }
            if let file = try FileOutput.create(path: path, name: errorName, rule: rule) {
                file.onWrite = onWrite
                // That of a former file with this name would give this one its times and its protection.
                if rule.channel != nil { Sidecar.remove(of: path) }
                mark?.startSeconds = seconds
                mark?.write(to: path)
                return file
            }
        }
    }
}
