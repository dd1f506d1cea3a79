import FreshetCore
import Glibc

/// Deletes a recording's oldest files when they are too old or too large together.
///
/// It deletes only a file that it is given, and that is still a regular file of the listed size. The newest file is never
/// deleted for its size. A limit that looks like a slip spares the files from before it was set.
struct RecordingRetention {
    /// Files, oldest first, with the second of their last write.
    private struct Files {
        var entries: ArraySlice<(file: RecordedFile, written: Int)> = []
        var byteCount: Int64 = 0

        mutating func append(_ file: RecordedFile, written: Int) {
            entries.append((file, written))
            byteCount += file.byteCount
        }

        mutating func removeFirst() -> RecordedFile {
            let file = entries.removeFirst().file
            byteCount -= file.byteCount
            return file
        }
    }

    /// So many of the last files show how large a segment is.
    private static let sampleCount = 10

    /// What to tell the user, until it is taken.
    var notices: [String] = []
    private let limits: RetentionLimits
    private let folder: String
    private let rule: FileRule
    private var kept = Files()
    /// The files that were recorded under other limits, if one of the present limits is doubtful from the start.
    private var spared = Files()
    private var isAgeDoubtful = false
    private var isSizeDoubtful = false
    private var hasApplied = false

    /// Retention of the `earlier` files, and of later ones, in the recording's `folder`. It deletes only what `rule`
    /// allows.
    init(
        _ limits: RetentionLimits, segment: Nanoseconds, folder: String, earlier: [RecordedFile],
        rule: FileRule = .unrestricted
    ) {
        self.rule = rule
        self.limits = limits
        self.folder = folder
        // A name that was used again stands for its newest file.
        var seen: Set<String> = []
        for file in earlier.reversed().filter({ seen.insert($0.path).inserted }).reversed() { append(file) }
        // The duration of a file that was cut short is an estimate.
        let rates = kept.entries.suffix(RecordingRetention.sampleCount).map {
            Double($0.file.byteCount) / Double(max($0.file.duration, .seconds(1)).count)
        }.sorted()
        isAgeDoubtful = limits.isAgeDoubtful(segment: segment)
        if !rates.isEmpty {
            checkSize(segmentByteCount: rates[(rates.count - 1) / 2] * Double(segment.count))
        }
        if isAgeDoubtful || isSizeDoubtful { spareEarlierFiles() }
    }

    /// The paths of the files that it knows.
    var paths: Set<String> { Set((spared.entries + kept.entries).map(\.file.path)) }

    /// Notes a file that has just been listed.
    mutating func add(_ file: RecordedFile) {
        append(file)
        checkSize(segmentByteCount: Double(file.byteCount))
    }

    /// Deletes what is over the limits at wall-clock `seconds`.
    mutating func apply(at seconds: Int) {
        let before = total
        defer { if !exchange(&hasApplied, with: true) { reportDeletions(since: before) } }
        let age = limits.age
        func isOld(_ written: Int) -> Bool { age > .zero && .seconds(Int64(seconds - written)) > age }
        while let written = spared.entries.first?.written,
            isOld(written) && !isAgeDoubtful || isTooLarge && !isSizeDoubtful
        {
            delete(spared.removeFirst())
        }
        while let written = kept.entries.first?.written,
            isOld(written) || isTooLarge && kept.entries.count > 1
        {
            delete(kept.removeFirst())
        }
    }

    private var total: (count: Int, byteCount: Int64) {
        (spared.entries.count + kept.entries.count, spared.byteCount + kept.byteCount)
    }

    /// One file is the usual work of retention.
    private mutating func reportDeletions(since before: (count: Int, byteCount: Int64)) {
        guard before.count - total.count > 1 else { return }
        let files = RecordedFile.countText(
            before.count - total.count, byteCount: before.byteCount - total.byteCount)
        notices.append("retention deletes \(files) of earlier runs, which are over the limits")
    }

    private var isTooLarge: Bool {
        let byteCount = kept.byteCount + (isSizeDoubtful ? 0 : spared.byteCount)
        return limits.byteCount > 0 && byteCount > limits.byteCount
            && spared.entries.count + kept.entries.count > 1
    }

    private mutating func append(_ file: RecordedFile) {
        if let written = RecordingRetention.lastWrite(of: file) { kept.append(file, written: written) }
    }

    private mutating func checkSize(segmentByteCount: Double) {
        guard limits.byteCount > 0, !isSizeDoubtful, segmentByteCount > Double(limits.byteCount) else {
            return
        }
        isSizeDoubtful = true
        notices.append(
            "keep-size is smaller than a segment, so each file is deleted when the next one is finished")
    }

    private mutating func spareEarlierFiles() {
        for entry in exchange(&kept, with: Files()).entries {
            if SegmentMark(of: entry.file.path)?.limits != limits.label {
                spared.append(entry.file, written: entry.written)
            } else {
                kept.append(entry.file, written: entry.written)
            }
        }
        guard !spared.entries.isEmpty else { return }
        let files = RecordedFile.countText(spared.entries.count, byteCount: spared.byteCount)
        notices.append(
            "\(isAgeDoubtful ? "keep" : "keep-size") may be a slip, so it does not delete the \(files) that were "
                + "recorded under other limits; write one of more than a segment, such as "
                + (isAgeDoubtful ? "30d or 90min" : "50GB"))
    }

    private mutating func delete(_ file: RecordedFile) {
        do { try rule.check(file.path, for: .output) } catch {
            return notices.append("cannot delete a listed file: \(error.message)")
        }
        if RecordingRetention.lastWrite(of: file) == nil {
            if stat.of(file.path) != nil { notices.append("\(file.path) was changed, so it is not deleted") }
        } else if unlink(file.path) == 0 {
            Sidecar.remove(of: file.path)
            removeEmptyFolders(above: file.path)
        } else if errno != ENOENT {
            let reason = FileBytes.errorText()
            notices.append("cannot delete \(file.path): \(reason)")
        }
    }

    /// Folders that the name's fields made, such as one for each day.
    private func removeEmptyFolders(above path: String) {
        let parent = Folder.containing(path)
        if parent != ".", parent.count > folder.count, rule.allows(parent, for: .folder), rmdir(parent) == 0 {
            removeEmptyFolders(above: parent)
        }
    }

    /// When `file` was last written; `nil` when it is gone or is not what the index says.
    private static func lastWrite(of file: RecordedFile) -> Int? {
        var status = stat()
        guard lstat(file.path, &status) == 0, status.fileType == S_IFREG, status.st_size == file.byteCount
        else {
            return nil
        }
        return status.st_mtim.tv_sec
    }
}
