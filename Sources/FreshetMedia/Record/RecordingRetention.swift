import FreshetCore

/// Deletes a recording's oldest files when they are too old or too large together. It serves `keep` and `rewind`.
///
/// It deletes only a file that it is given, and that is still a regular file of the listed size. The newest file is never
/// deleted for its size.
struct RecordingRetention {
    /// A download keeps a file for so many milliseconds beyond its age limit.
    private static let downloadMilliseconds: Int64 = 3_600_000

    /// What to tell the user, until it is taken.
    var notices: [String] = []
    private let limits: RetentionLimits
    private let remover: FileRemover
    private var kept: RetainedFiles
    private var clockOffset: Int64
    private var hasApplied = false

    /// Retention of the `earlier` files, and of later ones, in the recording's `folder`. It deletes only what `rule`
    /// allows.
    init(
        _ limits: RetentionLimits, folder: String, earlier: [RecordedFile], rule: FileRule = .unrestricted,
        clock: RecordingClock = .read()
    ) {
        self.limits = limits
        remover = FileRemover(folder: folder, rule: rule)
        clockOffset = clock.offset
        // A name that was used again stands for its newest file.
        var seen: Set<String> = []
        let files = Array(earlier.reversed().filter { seen.insert($0.path).inserted }.reversed())
        kept = RetainedFiles(earlier: files, lag: limits.age == .zero ? 0 : remover.timeLag, clock: clock)
    }

    /// The paths of the files that it knows.
    var paths: Set<String> { Set(kept.entries.map(\.file.path)) }

    /// The steady time at which the oldest file was written.
    var oldestTime: Int64? { kept.entries.first?.written }

    /// Notes a file that has been completed just now, or else since the steady time `earliest`.
    mutating func add(_ file: RecordedFile, since earliest: Int64 = .max, clock: RecordingClock = .read()) {
        followStep(of: clock)
        kept.append(file, since: earliest, clock: clock)
    }

    /// Forgets the files at `paths`, which somebody else has deleted.
    mutating func forget(_ paths: Set<String>) {
        if !paths.isEmpty { kept.remove { paths.contains($0.path) } }
    }

    /// Deletes what is over the limits at the time of `clock`.
    mutating func apply(clock: RecordingClock = .read()) {
        followStep(of: clock)
        let before = (count: kept.entries.count, byteCount: kept.byteCount)
        while hasOldestExpired(by: clock) || isTooLarge { deleteOldest() }
        // One file is the usual work of retention.
        guard !exchange(&hasApplied, with: true), before.count - kept.entries.count > 1 else { return }
        let files = RecordedFile.countText(
            before.count - kept.entries.count, byteCount: before.byteCount - kept.byteCount)
        notices.append("retention deletes \(files) of earlier runs, which are over the limits")
    }

    /// Deletes the file of ``oldestTime``, whatever the limits.
    mutating func deleteOldest() {
        do { try remover.remove(kept.removeFirst()) } catch { notices.append(error.message) }
    }

    private mutating func hasOldestExpired(by clock: RecordingClock) -> Bool {
        let age = limits.age.count / 1_000_000
        guard age > 0, let entry = kept.first(olderThan: age, clock: clock) else { return false }
        return clock.now - entry.written > age + Self.downloadMilliseconds
            || !ReaderLock.isHeld(path: entry.file.path)
    }

    private var isTooLarge: Bool {
        limits.byteCount > 0 && kept.byteCount > limits.byteCount && kept.entries.count > 1
    }

    private mutating func followStep(of clock: RecordingClock) {
        guard let notice = clock.stepNotice(since: exchange(&clockOffset, with: clock.offset)) else { return }
        kept.followStep(of: clock, lag: remover.timeLag)
        notices.append(notice)
    }
}
