import FreshetCore
import FreshetThreads
import Glibc

/// The files of one recording on the disk, oldest first, with what they lack. Times are in milliseconds.
///
/// A gap between two files is at the beginning of the later one.
struct StoredRecording {
    /// Files without a record whose times leave so much between them have a gap there.
    private static let guessedGapLimit: Int64 = 5000

    /// What messages call it: its index, its only file, or its folder.
    var name: String
    var files: [RecordedFile] = []

    /// How long it plays.
    var milliseconds: Int64 { files.reduce(0) { $0 + $1.milliseconds } }

    /// From when to when it was recorded; `nil` unless every file has a time of day.
    var span: Range<Int64>? {
        guard files.allSatisfy({ $0.time != nil }), let start = files.first?.time,
            let end = files.last?.endTime
        else {
            return nil
        }
        return start..<max(start, end)
    }

    /// Its gaps in order, each with its file and with how long the files before that play. One before its first frame is
    /// only where it begins.
    var gaps: [(gap: RecordingGap, path: String, offset: Int64)] {
        var all: [(gap: RecordingGap, path: String, offset: Int64)] = []
        var offset: Int64 = 0
        var cutRun: UInt32?
        for file in files {
            for gap in file.gaps where offset + gap.to > 0 || [.loss, .segment, .cut].contains(gap.cause) {
                // A file is cut short when its recorder stops. Just after a cut, two files of one run are open.
                let run = gap.cause == .cut ? file.run : nil
                let reach = gap.from > 0 && run != nil && run == cutRun ? FrameRecording.longestLag / 1000 : 0
                if gap.cause == .restart || gap.cause == .cut, let last = all.last, last.gap.cause == .cut,
                    last.offset + last.gap.to + reach >= offset + gap.from
                {
                    all.removeLast()
                }
                if gap.cause == .cut { cutRun = run }
                all.append((gap, file.path, offset))
            }
            offset += file.milliseconds
        }
        return all
    }

    /// An earlier run was cut short in a file with this `mark`, which has had nothing to play. If that was live, the gap
    /// before the next run shows it.
    mutating func noteUnplayable(_ mark: RecordMark?) {
        guard let mark, mark.time == nil, let index = files.lastIndex(where: { $0.run == mark.run }) else {
            return
        }
        files[index].noteCut()
    }

    /// Adds the gaps at the ends of runs, which are known only after a file is listed. Between two live files, the gap
    /// before the later one has them.
    mutating func addGapsAfterRows() {
        for (index, file) in files.enumerated()
        where files[index...].prefix(2).count(where: { $0.time != nil }) < 2 {
            let marked = RecordMark(of: file.path, byteCount: file.byteCount)?.gaps ?? []
            files[index].gaps += marked.filter { gap in
                gap.from >= file.milliseconds && !file.gaps.contains { $0.from == gap.from }
            }
        }
    }

    /// Finds the gaps of those `indices` of its files that have no record, by reading them. One that cannot be read is a
    /// gap itself.
    mutating func scan(_ indices: Range<Int>) {
        var scan = FileScan()
        for index in indices where !MediaInterrupt.isRequested {
            let file = files[index]
            if file.hasRecord || !file.gaps.isEmpty { scan = FileScan() }
            if file.hasRecord { continue }
            let read = try? scan.read(file.path)
            if file.duration == .zero { files[index].duration = read?.duration ?? .zero }
            let end = files[index].milliseconds
            var found = read?.gaps ?? [RecordingGap(cause: .cut, length: end, to: end)]
            for each in found.indices { found[each].time = file.time.map { $0 + found[each].from } }
            files[index].gaps += found
        }
    }

    /// Gives the files without a record the times of their last writes, if those are as far apart as the files are long.
    /// That is not so for a copy, or where the input was not live.
    mutating func guessTimes() {
        let ends = files.map { $0.hasRecord ? nil : stat.of($0.path)?.modificationMilliseconds }
        let fits = files.indices.dropFirst().compactMap { index in
            ends[index].flatMap { end in ends[index - 1].map { end - $0 > files[index].milliseconds / 2 } }
        }
        guard
            fits.isEmpty
                ? files.contains(where: { $0.time != nil }) : 2 * fits.count(where: \.self) > fits.count
        else {
            return
        }
        for index in files.indices {
            guard let end = ends[index] else { continue }
            let start = max(0, end - files[index].milliseconds)
            files[index].time = start
            guard index > 0, files[index].gaps.isEmpty, let earlier = files[index - 1].endTime,
                start - earlier > Self.guessedGapLimit
            else { continue }
            files[index].gaps = [RecordingGap(cause: .outage, time: earlier, length: start - earlier)]
        }
    }

    /// Adds a `file`, and the gap before it. Its `mark` and the `former` file's show that, or the milliseconds of listed
    /// files that are `gone`.
    mutating func append(
        _ file: RecordedFile, mark: RecordMark?, former: RecordMark?, after gone: Int64? = nil
    ) {
        var file = file
        defer { files.append(file) }
        guard let last = files.last else { return }
        let end = last.endTime ?? (last.hasRecord ? nil : last.modificationTime)
        let length = file.time.flatMap { start in end.map { max(0, start - $0) } }
        let isSameRun = mark != nil && mark?.run == former?.run
        let isDeleted = gone != nil || isSameRun && mark?.number != (former?.number ?? 0) + 1
        let isNewRun = mark != nil && (former == nil ? mark?.number == 1 : !isSameRun)
        // A file that was recorded twice lacks nothing.
        guard isDeleted || isNewRun && length != nil else { return }
        file.gaps.removeAll { $0.to == 0 && $0.cause != .cut }
        let time = file.time == nil ? nil : end
        file.gaps.insert(
            RecordingGap(cause: isDeleted ? .deleted : .restart, time: time, length: length ?? gone ?? 0),
            at: 0)
    }
}

extension RecordedFile {
    /// The run of the recorder that has written it, if its mark says so.
    fileprivate var run: UInt32? { RecordMark(of: path, byteCount: byteCount)?.run }

    /// The file has only `byteCount` of its listed bytes. The rest is a gap.
    mutating func shorten(to byteCount: Int64) {
        let listed = milliseconds
        let end = min(listed, (try? FileScan().read(path).milliseconds) ?? 0)
        (self.byteCount, duration) = (byteCount, .milliseconds(end))
        gaps.removeAll { $0.from > end }
        noteCut(length: listed - end)
    }

    /// The file at `path` as its `mark` describes it. One that is not complete ends with its last write, and is cut short
    /// unless it is still being written.
    init(path: String, status: stat, mark: RecordMark?) {
        self.init(path: path, byteCount: Int64(status.st_size), duration: .zero)
        guard let mark else { return }
        self = mark.file(at: path, byteCount: byteCount, duration: .milliseconds(mark.end?.duration ?? 0))
        guard mark.end == nil else { return }
        let resumed = gaps.last?.to ?? 0
        // The time of the last write spares reading a large file. It is too early where the first frames came in a burst.
        let written = mark.time(at: resumed).map { resumed + max(0, status.modificationMilliseconds - $0) }
        let isRead = written == nil || byteCount < 16 << 20
        let end = (isRead ? try? FileScan().read(path).milliseconds : nil) ?? written ?? 0
        duration = .milliseconds(end)
        if !WriterLock.isHeld(path: path) { noteCut() }
    }
}
