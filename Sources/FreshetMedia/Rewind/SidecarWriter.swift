import FreshetCore
import Synchronization

/// Writes the sidecar of one segment while that is recorded, and tells the ``RewindIndex``.
///
/// The recorder's thread adds entries. The disk's thread writes each once its bytes are in the segment.
final class SidecarWriter: @unchecked Sendable {
    // Safe to share: the lock guards `waiting`, and the disk's threads use the rest one after the other.
    private let waiting = Mutex<[SidecarEntry]>([])
    private let index: RewindIndex
    private let rule: FileRule
    /// False where only the segment's ``RewindMark`` is written.
    private var isWanted: Bool
    private var file: FileOutput?
    private var mark: RewindMark?

    init(for index: RewindIndex, isWanted: Bool, rule: FileRule) {
        self.index = index
        self.isWanted = isWanted
        self.rule = rule
    }

    func add(_ entry: SidecarEntry) { waiting.withLock { $0.append(entry) } }

    /// Writes the entries that `segment` has by now. A failure does not stop the recording.
    func write(beside segment: FileOutput) {
        let byteCount = segment.byteCount
        let entries = waiting.withLock { waiting in
            let written = Array(waiting.prefix { $0.endOffset <= byteCount })
            waiting.removeFirst(written.count)
            return written
        }
        guard let first = entries.first, let last = entries.last else { return }
        let isFirst = mark == nil
        mark = RewindMark(
            start: mark?.start ?? first.start, end: last.end,
            isOpen: mark?.isOpen != false && entries.allSatisfy { $0.flags.contains(.open) },
            channel: index.channel)
        // Without a sidecar, only the mark tells after a crash how much was recorded while the channel was open.
        guard isWanted else { return mark?.write(to: segment.path, byteCount: last.endOffset) ?? () }
        if isFirst { mark?.write(to: segment.path, byteCount: 0) }
        do throws(StageError) {
            if file == nil {
                file = try Sidecar(channel: index.channel).write(beside: segment.path, rule: rule)
            }
            try file?.write(text: entries.map(\.line).joined())
            index.append(entries, to: segment.path)
        } catch {
            isWanted = false
            index.report("viewers cannot rewind into the rest of a segment: \(error.message)")
        }
    }

    /// `segment` is complete, and all of its entries have been written.
    func complete(_ segment: FileOutput) {
        mark?.write(to: segment.path, byteCount: segment.byteCount)
        // A sidecar that a power cut has shortened is rebuilt by the mark.
        try? file?.sync()
    }
}
