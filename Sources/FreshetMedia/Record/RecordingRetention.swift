import FreshetCore

/// Deletes a recording's oldest files when they are too old or too large together. It serves `keep` and `rewind`.
///
/// It deletes only a file that it is given, and that is still a regular file of the listed size. The newest file is never
/// deleted for its size. A limit that looks like a slip spares the files from before it was set.
struct RecordingRetention {
    /// So many of the last files show how large a segment is.
    private static let sampleCount = 10
    /// A download keeps a file for so many milliseconds beyond its age limit.
    private static let downloadMilliseconds: Int64 = 3_600_000

    /// What to tell the user, until it is taken.
    var notices: [String] = []
    private let limits: RetentionLimits
    private let remover: FileRemover
    private var kept: RetainedFiles
    /// The files that were recorded under other limits, if one of the present limits is doubtful from the start.
    private var spared: RetainedFiles
    private var clockOffset: Int64
    private var isAgeDoubtful = false
    private var isSizeDoubtful = false
    private var hasApplied = false

    /// Retention of the `earlier` files, and of later ones, in the recording's `folder`. It deletes only what `rule`
    /// allows.
    init(
        _ limits: RetentionLimits, segment: Nanoseconds, folder: String, earlier: [RecordedFile],
        rule: FileRule = .unrestricted, clock: RecordingClock = .read()
    ) {
        self.limits = limits
        remover = FileRemover(folder: folder, rule: rule)
        clockOffset = clock.offset
        // A name that was used again stands for its newest file.
        var seen: Set<String> = []
        let files = Array(earlier.reversed().filter { seen.insert($0.path).inserted }.reversed())
        let lag = limits.age == .zero ? 0 : remover.timeLag
        kept = RetainedFiles(earlier: files, lag: lag, clock: clock)
        spared = RetainedFiles(lag: lag, clock: clock)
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

    /// The steady time at which the oldest file was written.
    var oldestTime: Int64? { (spared.entries.first ?? kept.entries.first)?.written }

    /// Notes a file that has been completed just now, or else since the steady time `earliest`. It may have been begun
    /// under other limits.
    mutating func add(_ file: RecordedFile, since earliest: Int64 = .max, clock: RecordingClock = .read()) {
        followStep(of: clock)
        if isAgeDoubtful, SegmentMark(of: file.path)?.limits ?? limits.label != limits.label {
            spared.append(file, since: earliest, clock: clock)
        } else {
            kept.append(file, since: earliest, clock: clock)
        }
        checkSize(segmentByteCount: Double(file.byteCount))
    }

    /// Forgets the files at `paths`, which somebody else has deleted.
    mutating func forget(_ paths: Set<String>) {
        if paths.isEmpty { return }
        spared.remove { paths.contains($0.path) }
        kept.remove { paths.contains($0.path) }
    }

    /// Deletes what is over the limits at the time of `clock`.
    mutating func apply(clock: RecordingClock = .read()) {
        followStep(of: clock)
        let before = total
        defer { if !exchange(&hasApplied, with: true) { reportDeletions(since: before) } }
        let age = limits.age.count / 1_000_000
        func hasExpired(_ files: inout RetainedFiles) -> Bool {
            guard age > 0, let entry = files.first(olderThan: age, clock: clock) else { return false }
            return clock.now - entry.written > age + Self.downloadMilliseconds
                || !ReaderLock.isHeld(path: entry.file.path)
        }
        while !spared.entries.isEmpty {
            let isOld = isAgeDoubtful ? false : hasExpired(&spared)
            guard isOld || isTooLarge && !isSizeDoubtful else { break }
            delete(spared.removeFirst())
        }
        while hasExpired(&kept) || isTooLarge && kept.entries.count > 1 { delete(kept.removeFirst()) }
    }

    /// Deletes the file of ``oldestTime``, whatever the limits.
    mutating func deleteOldest() {
        delete(spared.entries.isEmpty ? kept.removeFirst() : spared.removeFirst())
    }

    private mutating func followStep(of clock: RecordingClock) {
        guard let notice = clock.stepNotice(since: exchange(&clockOffset, with: clock.offset)) else { return }
        let lag = remover.timeLag
        spared.followStep(of: clock, lag: lag)
        kept.followStep(of: clock, lag: lag)
        notices.append(notice)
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

    private mutating func checkSize(segmentByteCount: Double) {
        guard limits.byteCount > 0, !isSizeDoubtful, segmentByteCount > Double(limits.byteCount) else {
            return
        }
        isSizeDoubtful = true
        notices.append(
            "keep-size is smaller than a segment, so each file is deleted when the next one is finished")
    }

    private mutating func spareEarlierFiles() {
        let label = limits.label
        spared = kept.remove { SegmentMark(of: $0.path)?.limits != label }
        guard !spared.entries.isEmpty else { return }
        let files = RecordedFile.countText(spared.entries.count, byteCount: spared.byteCount)
        notices.append(
            "\(isAgeDoubtful ? limits.ageName : "keep-size") may be a typo, so it does not delete the \(files) that "
                + "were recorded under other limits; write one of more than a segment, such as "
                + (isAgeDoubtful ? "30d or 90min" : "50GB"))
    }

    private mutating func delete(_ file: RecordedFile) {
        do { try remover.remove(file) } catch { notices.append(error.message) }
    }
}
