import Glibc

/// Complete files of a recording, oldest first, with the times of their last writes by a ``RecordingClock``.
struct RetainedFiles {
    struct Entry {
        let file: RecordedFile
        /// The steady time of its last write.
        fileprivate(set) var written: Int64
        /// The modification time that the file system has given for it.
        fileprivate var modified: Int64
        /// Its modification time has not come yet, so `written` is an estimate.
        fileprivate var isInFuture = false
    }

    private(set) var entries: ArraySlice<Entry> = []
    private(set) var byteCount: Int64 = 0
    /// What is added to the modification times; see ``FileTime/lag(in:)``.
    private var lag: Int64

    /// Those of `files` that are still what their index says. They were written before this retention began.
    init(earlier files: [RecordedFile], lag: Int64, clock: RecordingClock) {
        self.lag = lag
        for file in files {
            guard let modified = file.modificationTime else { continue }
            append(Entry(file: file, written: clock.now, modified: modified, isInFuture: true))
        }
        followStep(of: clock, lag: lag)
        correctOutliers(by: clock)
    }

    /// Adds a file that has been completed since the steady time `earliest`.
    mutating func append(_ file: RecordedFile, since earliest: Int64, clock: RecordingClock) {
        guard let modified = file.modificationTime else { return }
        let written = max(earliest, clock.steadyTime(of: modified + lag) ?? clock.now)
        append(Entry(file: file, written: min(written, clock.now), modified: modified))
        saveTime(at: entries.endIndex - 1, clock: clock)
    }

    private mutating func append(_ entry: Entry) {
        entries.append(entry)
        byteCount += entry.file.byteCount
    }

    mutating func removeFirst() -> RecordedFile {
        let file = entries.removeFirst().file
        byteCount -= file.byteCount
        return file
    }

    /// Removes the files for which `isRemoved` holds.
    mutating func remove(where isRemoved: (RecordedFile) -> Bool) {
        byteCount = 0
        for entry in exchange(&entries, with: []) where !isRemoved(entry.file) { append(entry) }
    }

    /// The oldest file, if it was last written more than `age` ago.
    mutating func first(olderThan age: Int64, clock: RecordingClock) -> Entry? {
        guard let entry = entries.first, clock.now - entry.written > age else { return nil }
        followReplacement(at: entries.startIndex, clock: clock)
        return entries.first.flatMap { clock.now - $0.written > age ? $0 : nil }
    }

    /// The name of a file may have been given to a new one.
    private mutating func followReplacement(at index: Int, clock: RecordingClock) {
        let entry = entries[index]
        guard let modified = entry.file.modificationTime, modified != entry.modified else { return }
        entries[index].modified = modified
        entries[index].written = max(entry.written, clock.steadyTime(of: modified + lag) ?? clock.now)
    }

    /// The clock has been set, and the file system's now has this `lag`.
    mutating func followStep(of clock: RecordingClock, lag: Int64) {
        self.lag = lag
        readTimes(by: clock)
        for index in entries.indices where entries[index].written >= clock.start && !entries[index].isInFuture
        {
            followReplacement(at: index, clock: clock)
            saveTime(at: index, clock: clock)
        }
    }

    /// A file that was open during a step of the clock, and until a crash, seems older than both of its neighbours. It gets
    /// the time of the one before it, since files from the future take their age from it.
    private mutating func correctOutliers(by clock: RecordingClock) {
        for index in entries.indices.dropFirst() where !entries[index - 1].isInFuture {
            let previous = entries[index - 1].written
            let next = index + 1 < entries.endIndex ? entries[index + 1].written : clock.now
            guard entries[index].written + FileTime.tolerance < min(previous, next), previous <= next else {
                continue
            }
            entries[index].written = previous
            saveTime(at: index, clock: clock)
        }
    }

    /// Gives a file a modification time by which the next process finds it no older than it is.
    private mutating func saveTime(at index: Int, clock: RecordingClock) {
        let entry = entries[index]
        let time = entry.written + clock.offset
        guard time > entry.modified + lag + FileTime.tolerance, entry.file.modificationTime != nil,
            FileTime.set(time, of: entry.file.path)
        else { return }
        entries[index].modified = entry.file.modificationTime ?? entry.modified
    }

    /// A file whose time has not come yet is at least as old as the next one.
    private mutating func readTimes(by clock: RecordingClock) {
        var next = clock.now
        for index in entries.indices.reversed() {
            if entries[index].isInFuture {
                let time = clock.steadyTime(of: lastWrite(of: entries[index]))
                entries[index].written = time ?? min(next, entries[index].written)
                entries[index].isInFuture = time == nil
            }
            next = entries[index].written
        }
    }

    /// A file that a crash has cut short still has the file server's time, but its mark says when it was begun.
    private func lastWrite(of entry: Entry) -> Int64 {
        guard let mark = SegmentMark(of: entry.file.path), mark.milliseconds == nil else {
            return entry.modified + lag
        }
        return max(entry.modified + lag, Int64(mark.startSeconds) * 1000)
    }
}

extension RecordedFile {
    /// In Unix milliseconds; `nil` when the file is gone, or is not a regular file of this size.
    var modificationTime: Int64? {
        var status = stat()
        guard lstat(path, &status) == 0, status.fileType == S_IFREG, status.st_size == byteCount else {
            return nil
        }
        return status.modificationMilliseconds
    }
}
