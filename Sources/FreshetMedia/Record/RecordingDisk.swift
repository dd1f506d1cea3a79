import FreshetCore
import FreshetThreads
import Synchronization

/// Does all that a recording does with its disk, on two threads, so that a disk which stalls holds up no packet.
///
/// One thread creates and writes the files. The other syncs them, which may take long, and keeps the ``RecordingCatalog``.
/// One thread at a time makes files and writes to them; any thread may ask how far the disk is.
final class RecordingDisk {
    /// The files that were written to since the last sync.
    private final class Unsynced: @unchecked Sendable {
        // Safe to share: the lock guards the list, and a file may be synced while it is written.
        private struct Entry: @unchecked Sendable { var file: FileOutput }
        private let entries = Mutex<[Entry]>([])

        func add(_ file: FileOutput) {
            let entry = Entry(file: file)
            entries.withLock { if !$0.contains(where: { $0.file === entry.file }) { $0.append(entry) } }
        }

        func remove(_ file: FileOutput) {
            let entry = Entry(file: file)
            entries.withLock { $0.removeAll { $0.file === entry.file } }
        }

        func take() -> [FileOutput] { entries.withLock { exchange(&$0, with: []) }.map(\.file) }
    }

    /// Blocks that have been written.
    private final class Spares: Sendable {
        let blocks = Mutex<[QueuedFile.Block]>([])
    }

    /// What the files so far have shown of their file system.
    private final class Traits: Sendable {
        let sizeLimit = Atomic(FileSystem.processSizeLimit)
        let syncsWholeFiles = Atomic(false)
    }

    /// So much may wait for the disk: half a minute at 8 Mbit/s.
    private static let byteLimit = 32 << 20
    private static let spareLimit = 2
    /// How long bytes may wait in memory, and in the system's cache.
    private static let writeInterval = GatheredWriter.interval
    private static let syncInterval = Nanoseconds.seconds(3)
    /// So many complete files may wait to be synced. Each is still open.
    private static let completeFileLimit = 32

    /// The wall-clock time of the next file's first packet, where that file is made later.
    var nextSeconds: Int?
    let ledger: GapLedger
    /// The mark of the newest file, as it was last saved.
    private var newestMark: RecordMark?
    private let files: RecordingFiles
    private let catalog: RecordingCatalog
    private let report: (String) -> Void
    private let unsynced = Unsynced()
    private let spares = Spares()
    private let writes: DiskQueue
    private let syncs: DiskQueue
    private let blockCount = Atomic(0)
    private let fileCount = Atomic(0)
    private let traits = Traits()
    private let runEnd = RunEnd()

    /// Opens the reserved files, takes stock of earlier ones, and starts the threads.
    init(
        _ files: RecordingFiles, _ catalog: RecordingCatalog, ledger: GapLedger,
        report: @escaping (String) -> Void
    )
        throws(StageError)
    {
        try files.open(includingPipes: false)
        try catalog.open(includingPipes: false)
        files.continueNumbers(after: catalog.lastEarlierFile)
        files.mark = catalog.mark
        self.files = files
        self.ledger = ledger
        self.catalog = catalog
        self.report = report
        let writes = try DiskQueue(
            jobLimit: RecordingDisk.byteLimit / QueuedFile.Block.capacity,
            interval: RecordingDisk.writeInterval
        ) {}
        do {
            syncs = try DiskQueue(
                jobLimit: RecordingDisk.completeFileLimit, interval: RecordingDisk.syncInterval
            ) {
                [unsynced] () throws(StageError) in
                for file in unsynced.take() { try file.sync() }
                try catalog.maintain()
            }
        } catch {
            writes.stop()
            throw error
        }
        self.writes = writes
        syncs.add { catalog.recover() }
    }

    deinit {
        writes.stop()
        syncs.stop()
    }

    /// True once a file has been made.
    var hasBegun: Bool { fileCount.load(ordering: .relaxed) > 0 }
    /// Rises while something is being recorded.
    var progress: Int { blockCount.load(ordering: .relaxed) }

    /// How large a file may grow. Its file system's limit is known once it is open.
    var sizeLimit: FileSizeLimit { FileSizeLimit(byteCount: traits.sizeLimit.load(ordering: .relaxed)) }

    /// Throws what has failed, once something has. Nothing is written after that.
    func check() throws(StageError) {
        guard let failure = writes.failure ?? syncs.failure else { return }
        runEnd.noteFailure(finalNumber: ledger.isFinal ? newestMark?.number : nil)
        throw failure
    }

    /// True when all is written and every complete file is listed, after waiting up to `timeout` for each of these.
    func isDone(waiting timeout: Nanoseconds) -> Bool {
        writes.isDone(waiting: timeout) && syncs.isDone(waiting: timeout)
    }

    /// Keeps the files by other `limits` from now on.
    func setRetention(_ limits: RetentionLimits) {
        writes.add { [files, catalog, syncs] in
            files.mark?.limits = limits.label
            syncs.add { catalog.setRetention(limits) }
        }
    }

    /// The next file, which follows `microseconds` of the one before unless an outage lies between. The user is told the
    /// `reason` for it.
    func makeFile(after microseconds: Int64?, sidecar: SidecarWriter? = nil, reason: String? = nil)
        -> QueuedFile
    {
        let seconds = nextSeconds.take() ?? Int(WallClock.milliseconds / 1000)
        let isFirst = fileCount.add(1, ordering: .relaxed).oldValue == 0
        let mark = ledger.nextMark(after: newestMark, offset: microseconds.map { $0 / 1000 })
        newestMark = mark
        let file = QueuedFile(
            on: self, canSeek: !isFirst || files.canSeekInFirst, mark: mark, sidecar: sidecar)
        writes.add {
            [files, catalog, syncs, report, traits, runEnd, target = file.target] () throws(StageError) in
            let opened = try files.next(at: seconds)
            target.file = opened
            runEnd.noteOpened(opened.path)
            mark.write(to: opened.descriptorPath)
            traits.sizeLimit.min(opened.findSizeLimit(), ordering: .relaxed)
            if let type = opened.typeThatSyncsWholeFiles {
                target.isSyncedWhileOpen = false
                if !traits.syncsWholeFiles.exchange(true, ordering: .relaxed) {
                    report(
                        "each sync on \(type) may store the whole file again, so only finished files are synced"
                    )
                }
            }
            if isFirst { syncs.add { () throws(StageError) in try catalog.begin(at: mark.time) } }
            if let reason { report("\(reason); the recording continues in \(opened.path)") }
        }
        return file
    }

    /// Enters the gaps that are due into the mark of `file`, which is the newest and has played for `microseconds`.
    @inline(__always)
    func enterGaps(in file: QueuedFile, at microseconds: @autoclosure () -> Int64) {
        guard ledger.hasEntries else { return }
        let hasMore = ledger.enter(into: &file.mark, at: max(0, microseconds()) / 1000)
        newestMark = file.mark
        if hasMore { saveMark(of: file) }
    }

    /// Corrects the time of `file`, whose first frames were held back, now that it has played for `microseconds`.
    func backdate(_ file: QueuedFile, played microseconds: Int64) {
        let former = file.mark.time
        ledger.backdate(&file.mark, played: microseconds / 1000)
        if file.mark.time != former { saveMark(of: file) }
    }

    private func saveMark(of file: QueuedFile) {
        if file.mark.number == newestMark?.number { newestMark = file.mark }
        file.target.newMark.withLock { [mark = file.mark] in $0 = mark }
        writes.add(isUrgent: false) { [target = file.target] in target.writeMark() }
    }

    /// The recording has ended when its last file was complete already. Enters the gaps that follow that.
    func enterLastGaps() {
        guard ledger.hasEntries, var mark = newestMark, let end = mark.end else { return }
        _ = ledger.enter(into: &mark, at: end.duration, isAtEnd: true)
        writes.add { [runEnd] in runEnd.amend(by: mark) }
    }

    /// Has `file` synced and listed. Nothing more may be written to it.
    func complete(_ file: QueuedFile, startMicroseconds: Int64, durationMicroseconds: Int64) {
        let duration = (durationMicroseconds + 500) / 1000
        let isNewest = file.mark.number == newestMark?.number
        if isNewest, ledger.isFinal { _ = ledger.enter(into: &file.mark, at: duration, isAtEnd: true) }
        file.mark.end = (file.byteCount, duration)
        if isNewest { newestMark = file.mark }
        writes.add {
            [
                catalog, syncs, unsynced, runEnd, target = file.target, rewrites = file.rewrites,
                mark = file.mark
            ] in
            guard let done = target.file.take() else { return }
            unsynced.remove(done)
            // A crash may come before the sync, while the next file is being written.
            mark.write(to: done.descriptorPath)
            runEnd.noteComplete(done.path, mark: mark)
            target.sidecar?.write(beside: done)
            syncs.add { () throws(StageError) in
                if !rewrites.isEmpty, target.isSyncedWhileOpen { try done.syncContent() }
                for (position, bytes) in rewrites {
                    try bytes.span.withUnsafeBytes { bytes throws(StageError) in
                        try done.write(bytes, at: position)
                    }
                }
                target.sidecar?.complete(done)
                try catalog.add(
                    done, mark: mark, startMicroseconds: startMicroseconds,
                    durationMicroseconds: durationMicroseconds)
            }
        }
    }

    // MARK: For a file

    /// An empty block.
    func makeBlock() -> QueuedFile.Block { spares.blocks.withLock { $0.popLast() } ?? QueuedFile.Block() }

    /// Has `block` written to `target` within the interval, or at once if it `isUrgent`.
    func write(_ block: QueuedFile.Block, to target: QueuedFile.Target, at position: Int64, isUrgent: Bool) {
        blockCount.add(1, ordering: .relaxed)
        // The block before it is full. This one has only begun.
        if isUrgent { writes.hurry() }
        writes.add(isUrgent: false) { [unsynced, spares] () throws(StageError) in
            guard let file = target.file else { return }
            let bytes = block.take()
            target.writeMark()
            do throws(StageError) { try file.write(bytes, at: position) } catch {
                if file.canSeek { CutShortFile(path: RealPath.of(file.path))?.dropPartialHeader() }
                throw error
            }
            target.sidecar?.write(beside: file)
            if target.isSyncedWhileOpen { unsynced.add(file) }
            spares.blocks.withLock { if $0.count < RecordingDisk.spareLimit { $0.append(block) } }
        }
    }

    /// The writer has let go of `target`. A file that is not complete stays as it is, unless it is empty.
    func close(_ target: QueuedFile.Target) {
        writes.add { target.file.take()?.removeIfUnused() }
    }
}
