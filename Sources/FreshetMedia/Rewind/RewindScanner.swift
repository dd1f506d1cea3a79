import FreshetCore
import FreshetThreads
import Glibc

/// Keeps a ``RewindIndex`` in step with the disk: finds the segments of earlier runs, rebuilds missing sidecars, and
/// notices deletions. It waits for the disk, and is for one thread at a time.
package final class RewindScanner: @unchecked Sendable {
    // Safe to share: its owner lets one call end before the next begins.
    /// So many segments are looked for in one call.
    private static let checkLimit = 500
    /// One call rebuilds sidecars for so long, and then lets the index have them.
    private static let rebuildMilliseconds: Int64 = 2000

    private let recordings: [Recorder.Options]
    private let index: RewindIndex
    private let generation: Int
    /// The segments that need a new sidecar, the newest last; `nil` before the first call.
    private var unindexed: [String]?
    private var nextChecked = 0
    private var clockOffset = RecordingClock.read().offset

    init(of recordings: [Recorder.Options], for index: RewindIndex, generation: Int) {
        self.recordings = recordings
        self.index = index
        self.generation = generation
    }

    /// Does what is due. Returns true when more is to be done at once.
    package func advance() -> Bool {
        // After a step of the clock, other segments may be within the window.
        let offset = RecordingClock.read().offset
        if exchange(&clockOffset, with: offset) != offset { unindexed = nil }
        guard unindexed != nil else { return index.insert(recordings.flatMap(load), generation: generation) }
        saveShifts()
        removeDeleted()
        let deadline = WallClock.milliseconds + Self.rebuildMilliseconds
        var rebuilt: [SegmentList.Segment] = []
        // The recorder from before a reload may still have the newest segment.
        while WallClock.milliseconds < deadline,
            let position = unindexed?.lastIndex(where: { !WriterLock.isHeld(path: $0) }),
            let path = unindexed?.remove(at: position)
        {
            if let segment = Self.segment(path, Self.entries(of: path, for: index)) {
                rebuilt.append(segment)
            }
        }
        return index.insert(rebuilt, generation: generation) && WallClock.milliseconds >= deadline
    }

    /// The entries of the segment at `path`. Its sidecar is rebuilt if it is missing or short.
    static func entries(of path: String, for index: RewindIndex) -> [SidecarEntry] {
        guard let status = stat.of(path), status.fileType == S_IFREG,
            index.rule(for: path).allows(path, for: .input)
        else { return [] }
        let (sidecar, mark, isWhole) = inspect(path, status)
        let owner = sidecar?.channel ?? RewindMark.channel(of: path)
        guard owner ?? index.channel == index.channel else { return [] }
        if isWhole || WriterLock.isHeld(path: path) { return sidecar?.entries ?? [] }
        let rebuilt = Sidecar.rebuild(of: path, status: status, mark: mark, channel: index.channel)
        do { _ = try rebuilt.write(beside: path, rule: index.rule(for: path)) } catch {
            index.report("a segment's keyframes are not saved: \(error.message)")
        }
        if mark == nil, RewindMark(of: path, byteCount: 1) == nil {
            index.report(
                "some segments do not say whether the channel was open, so rewinding into them needs a token; "
                    + "freshet token --since makes one")
        }
        return rebuilt.entries
    }

    /// A segment that a crash has cut short has no mark, and its sidecar lacks the last second.
    private static func inspect(_ path: String, _ status: stat) -> (Sidecar?, RewindMark?, isWhole: Bool) {
        let size = Int64(status.st_size)
        let sidecar = Sidecar.read(of: path)
        let listedCount = sidecar?.entries.last?.endOffset ?? 0
        let mark = listedCount < size ? RewindMark(of: path, byteCount: size) : nil
        return (sidecar, mark, sidecar != nil && mark == nil)
    }

    private static func segment(_ path: String, _ entries: [SidecarEntry]) -> SegmentList.Segment? {
        var segment = SegmentList.Segment(path: path)
        segment.append(entries)
        return entries.isEmpty ? nil : segment
    }

    /// The channel's segments of `recording` in the window that have a whole sidecar. The others are noted.
    private func load(_ recording: Recorder.Options) -> [SegmentList.Segment] {
        let earlier = EarlierFiles(recording)
        let paths = earlier.folder.ownNames()
        let lag =
            paths.isEmpty ? 0 : FileRemover(folder: earlier.folder.path, rule: recording.fileRule).timeLag
        let earliest = WallClock.milliseconds - index.window - lag
        lazy var listed = Set(earlier.listed { _ in }.map(\.path))
        var found: [SegmentList.Segment] = []
        var waiting: [(time: Int64, path: String)] = []
        for path in paths {
            guard let status = stat.of(path), status.modificationMilliseconds >= earliest,
                recording.fileRule.allows(path, for: .input)
            else { continue }
            let (sidecar, _, isWhole) = Self.inspect(path, status)
            // Another channel's files may have names that fit this recording too.
            let owner = sidecar?.channel ?? RewindMark.channel(of: path)
            guard
                owner.map({ $0 == index.channel }) ?? (listed.contains(path) || WriterLock.isHeld(path: path))
            else { continue }
            if !isWhole {
                waiting.append((status.modificationMilliseconds, path))
            } else if let segment = Self.segment(path, sidecar?.entries ?? []) {
                found.append(segment)
            }
        }
        unindexed = (unindexed ?? []) + waiting.sorted(by: <).map(\.path)
        return found
    }

    /// Writes the times of the complete segments that a step of the clock has moved to their marks and sidecars.
    private func saveShifts() {
        let moved = index.withList { $0.segments.filter(\.hasUnsavedShift) }.filter {
            $0.start >= 0 && !WriterLock.isHeld(path: $0.path)
        }
        for segment in moved {
            let rule = index.rule(for: segment.path)
            let entries = segment.align(Self.entries(of: segment.path, for: index))
            guard !entries.isEmpty, rule.allows(segment.path, for: .output) else { continue }
            RewindMark(
                start: segment.start, end: segment.end, isOpen: segment.spans.allSatisfy(\.isOpen),
                channel: index.channel
            ).write(to: segment.path, byteCount: segment.byteCount)
            do {
                _ = try Sidecar(channel: index.channel, entries: entries).write(
                    beside: segment.path, rule: rule)
            } catch { index.report("a segment's keyframes are not saved: \(error.message)") }
        }
        if !moved.isEmpty { index.noteSaved(moved) }
    }

    /// Retention deletes the oldest segments, and a person any.
    private func removeDeleted() {
        let segments = index.withList(\.segments)
        if nextChecked >= segments.count { nextChecked = 0 }
        let checked = segments[nextChecked...].prefix(Self.checkLimit)
        nextChecked = checked.endIndex
        func isGone(_ segment: SegmentList.Segment) -> Bool {
            stat.of(segment.path) == nil && errno == ENOENT
        }
        let gone = segments.prefix(while: isGone) + checked.filter(isGone)
        if gone.isEmpty { return index.remove([]) }
        Self.noteDeletion(of: gone.map(\.path), in: index)
    }

    /// The segments at `paths` are gone. Returns true, and tells the operator, unless they were the oldest.
    @discardableResult
    static func noteDeletion(of paths: [String], in index: RewindIndex) -> Bool {
        let gone = Set(paths)
        let expired = index.withList { $0.segments.prefix { gone.contains($0.path) }.map(\.path) }
        for path in gone where index.rule(for: path).allows(path, for: .output) { Sidecar.remove(of: path) }
        index.remove(gone)
        let deleted = gone.subtracting(expired)
        for path in deleted { index.report("viewers skip \(path), which has been deleted") }
        return !deleted.isEmpty
    }
}
