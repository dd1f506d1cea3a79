import FreshetCore
import FreshetThreads
import Glibc

/// Keeps account of a recording's complete files: stores them, lists them in the index, and applies retention.
///
/// Every call may wait for the disk. For one thread at a time.
final class RecordingCatalog {
    /// Gets each file when it is complete and listed.
    var onComplete: (RecordedFile) -> Void = { _ in }
    /// Gets each file of an earlier run that is listed only now.
    var onRecovered: (RecordedFile) -> Void = { _ in }
    private var options: Recorder.Options
    private let earlier: EarlierFiles
    private let reservation: OutputReservation?
    private let report: (String) -> Void
    private var index: RecordingIndex?
    private var retention: RecordingRetention?
    /// The index of the channel's former name, while that channel still writes it.
    private var awaitedIndex: String?
    /// The last file of an earlier run, or of this one.
    private var last: RecordedFile?
    /// The time since that earlier run, until the first file is listed.
    private var restart: RecordingGap?
    private var clockOffset = RecordingClock.read().offset

    /// Reserves the index, and changes nothing on disk. It is appended to, unless the recording `isExact` and its policy
    /// replaces or refuses a file. `report` gets the lines for the user.
    init(_ options: Recorder.Options, isExact: Bool, report: @escaping (String) -> Void) throws(StageError) {
        self.options = options
        self.report = report
        earlier = EarlierFiles(options)
        if options.indexPath.isEmpty {
            reservation = nil
            return
        }
        let isOwn = RecordingIndex.isIndex(options.indexPath)
        let appends =
            options.policy == .keep || options.keepsExisting
            || !isExact && (isOwn || options.policy == .refuse)
        reservation = try OutputReservation(
            path: options.indexPath, policy: appends ? .append : options.policy, createsFolders: !isExact,
            rule: options.fileRule)
        if appends { try RecordingIndex.checkAppendable(path: options.indexPath) }
    }

    /// The last file that the index listed when it was opened, as the recording would call it now.
    var lastEarlierFile: String? { index?.lastEarlierFile.map { earlier.folder.respell($0.path) } }

    /// The mark of a new file, but for its time; `nil` unless the index is appended to, or there are limits.
    var mark: SegmentMark? {
        guard reservation?.policy == .append || options.retention.isSet else { return nil }
        return SegmentMark(startSeconds: 0, limits: options.retention.label, indexName: earlier.indexName)
    }

    /// Opens and locks the index. Opening a named pipe waits for its reader, so that is done only `includingPipes`.
    func open(includingPipes: Bool) throws(StageError) {
        guard let file = reservation, index == nil, includingPipes || !NamedPipe.isThere(file.path) else {
            return
        }
        try options.fileRule.check(file.path, for: .output)
        try Folder.create(for: file.path)
        index = try RecordingIndex(file, in: earlier.folder, report: report)
    }

    /// Takes stock of what earlier runs have left. It must be called before the first file is added.
    func recover() {
        guard let index, let mark else { return }
        let hasRetention = options.retention.isSet
        // Only retention needs every row. A file that is listed says so in its mark.
        var listed = hasRetention ? earlier.listed(report: report) : []
        last = index.lastEarlierFile
        last?.path = lastEarlierFile ?? ""
        SegmentMark.migrateNote(of: options.indexPath, in: earlier.folder, like: mark)
        listed += listMarkedFiles(beside: hasRetention ? listed : [last].compactMap { $0 }, in: index)
        if hasRetention { beginRetention(listed: listed) }
    }

    /// Keeps the listed files by other `limits` from now on.
    func setRetention(_ limits: RetentionLimits) {
        guard exchange(&options.retention, with: limits) != limits else { return }
        (retention, awaitedIndex) = (nil, nil)
        if limits.isSet { beginRetention(listed: earlier.listed { _ in }) }
    }

    private func beginRetention(listed: [RecordedFile]) {
        let former = earlier.formerIndexes()
        awaitedIndex = former.map(\.path).first(where: WriterLock.isHeld)
        let retention = RecordingRetention(options, in: earlier.folder, former: former, listed: listed)
        if awaitedIndex == nil, let others = earlier.folder.describeOthers(than: retention.paths) {
            report(others)
        }
        self.retention = retention
        applyRetention()
    }

    /// The first file is begun, at the Unix milliseconds `time` if the input is live.
    func begin(at time: Int64?) throws(StageError) {
        try open(includingPipes: true)
        try index?.begin()
        // Rows of 0.6.0 and before have no time.
        let end =
            options.gapHistory?[endOf: options.path] ?? last.flatMap { $0.endTime ?? $0.modificationTime }
        guard let time, let end else { return }
        let gap = RecordingGap(cause: .restart, time: min(end, time), length: max(0, time - end))
        // A run that has completed no file has reported the beginning of the same gap.
        let former = options.gapHistory?.tally.recent.last { $0.cause == .restart && $0.time == gap.time }
        options.gapHistory?.add(gap, replacing: former)
        restart = gap
    }

    /// Lists a complete file that has this `record`, once it is on the disk.
    func add(
        _ file: FileOutput, mark record: RecordMark, startMicroseconds: Int64, durationMicroseconds: Int64
    )
        throws(StageError)
    {
        let time = WallClock.milliseconds
        try file.sync()
        if options.segment > .zero { FileTime.correct(file.path, to: time) }
        var complete = record.file(
            at: file.path, byteCount: file.byteCount, duration: .microseconds(durationMicroseconds))
        if let restart = restart.take() { complete.gaps.insert(restart, at: 0) }
        last = complete
        options.gapHistory?[endOf: options.path] = complete.endTime
        try index?.add(complete, startMicroseconds: startMicroseconds)
        if mark != nil { markListed(complete) }
        if reservation == nil { options.fileRule.noteUnlisted(complete, of: options.path) }
        onComplete(complete)
        retention?.add(complete)
        applyRetention()
    }

    /// Does what time alone makes due.
    func maintain() throws(StageError) {
        applyRetention()
        if options.segment > .zero, !options.retention.isSet {
            let clock = RecordingClock.read()
            clock.stepNotice(since: exchange(&clockOffset, with: clock.offset)).map(report)
        }
        try index?.restoreIfUnlinked()
        if let awaitedIndex, !WriterLock.isHeld(path: awaitedIndex) {
            beginRetention(listed: earlier.listed { _ in })
        }
    }

    private func applyRetention() {
        retention?.apply()
        retention?.notices.forEach(report)
        retention?.notices = []
    }

    private func markListed(_ file: RecordedFile) {
        var mark = SegmentMark(of: file.path)
        mark?.milliseconds = Int((file.duration.count + 500_000) / 1_000_000)
        mark?.indexName = earlier.indexName
        mark?.write(to: file.path)
    }

    /// Lists the files of an index that was deleted. Also lists those that were cut short, once they end with a
    /// whole frame. A row that the user has removed stays removed. Returns the files for retention.
    private func listMarkedFiles(beside listed: [RecordedFile], in index: RecordingIndex) -> [RecordedFile] {
        let written = last?.modificationTime ?? 0
        let found = earlier.marked(beside: listed).filter {
            guard index.lastEarlierFile != nil else { return true }
            // Only retention has a use for a file that is older than the last row.
            return $0.mark.milliseconds == nil
                && (options.retention.isSet || $0.file.modificationTime ?? 0 >= written)
        }
        var unplayable: [RecordedFile] = []
        var cutShort: [RecordedFile] = []
        // A file's mark lacks the gap since the run before it.
        var recording = StoredRecording(name: "", files: [last].compactMap { $0 })
        var former = last.flatMap { RecordMark(of: $0.path, byteCount: $0.byteCount) }
        for (file, mark) in found {
            let isCutShort = mark.milliseconds == nil
            guard let playable = isCutShort ? repair(file, begunAt: Int64(mark.startSeconds) * 1000) : file
            else {
                report(
                    "\(file.path) was cut short in an earlier run and cannot be played, so it is not listed")
                unplayable.append(file)
                continue
            }
            let record = RecordMark(of: playable.path, byteCount: playable.byteCount)
            recording.append(playable, mark: record, former: exchange(&former, with: record))
            if isCutShort { cutShort += recording.files.suffix(1) }
        }
        let files = Array(recording.files.dropFirst(last == nil ? 0 : 1))
        if files.isEmpty { return unplayable }
        do throws(StageError) { try index.add(earlier: files) } catch {
            // On a full disk, retention must still get to delete files.
            report("\(files[0].path) is from an earlier run, and cannot be listed: \(error.message)")
            return unplayable + files
        }
        last = files.last
        for file in cutShort {
            markListed(file)
            onRecovered(file)
            report("\(file.path) was cut short in an earlier run, and is now listed in the index")
        }
        if files.count > cutShort.count {
            let amount = RecordedFile.countText(files.count, byteCount: files.reduce(0) { $0 + $1.byteCount })
            report("\(options.indexPath) was missing or empty, and has been made again from \(amount)")
        }
        return unplayable + files
    }

    /// Cuts `file` back to its last whole frame; `nil` if it has none. It was begun at the Unix milliseconds `start`.
    private func repair(_ file: RecordedFile, begunAt start: Int64) -> RecordedFile? {
        var record = RecordMark(of: file.path, byteCount: file.byteCount)
        let modified = file.modificationTime ?? start
        guard CutShortFile(path: file.path)?.makeWhole() == true, let status = stat.of(file.path) else {
            return nil
        }
        // The recording ends with the last write, and not with this repair.
        FileTime.set(max(start, modified), of: file.path)
        Folder.sync(above: RealPath.of(file.path))
        // Reading a large file would hold up the syncs of this run.
        let scanned = record?.end == nil && status.st_size < 1 << 30 ? try? FileScan().read(file.path) : nil
        let duration = record?.end?.duration ?? scanned?.milliseconds ?? file.milliseconds
        var repaired = RecordedFile(
            path: file.path, byteCount: Int64(status.st_size), duration: .milliseconds(duration),
            time: record?.time,
            gaps: record?.gaps ?? scanned?.gaps ?? [], hasRecord: true)
        if record?.end == nil { repaired.noteCut() }
        record?.gaps = repaired.gaps
        record?.end = (repaired.byteCount, duration)
        record?.write(to: file.path)
        return repaired
    }
}

extension EarlierFiles {
    /// Those of the recording that `options` describe.
    init(_ options: Recorder.Options) {
        self.init(
            folder: RecordingFolder(name: options.path, pattern: options.pattern),
            indexPath: options.indexPath,
            rule: options.fileRule)
    }
}

extension RecordingRetention {
    /// The retention that `options` ask for. It has the `listed` files, those of the `former` indexes that nobody writes,
    /// and those that the channel has recorded without an index since the service started.
    init(
        _ options: Recorder.Options, in folder: RecordingFolder,
        former: [(path: String, files: [RecordedFile])],
        listed: [RecordedFile]
    ) {
        let renamed = former.filter { !WriterLock.isHeld(path: $0.path) }.flatMap(\.files)
        self.init(
            options.retention, folder: folder.path,
            earlier: renamed + options.fileRule.unlistedFiles(of: options.path) + listed,
            rule: options.fileRule)
    }
}
