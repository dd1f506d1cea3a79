import FreshetWire
import Glibc

/// One reader's position in a channel's recording. It passes over what the reader may not see, and what cannot be read. It
/// waits for the disk.
struct RecordingCursor {
    /// The next bytes to read.
    struct Step {
        let entry: SidecarEntry
        /// It begins with a keyframe, and does not continue the step before.
        let isStart: Bool
    }

    var view: RewindView
    /// A segment was damaged or deleted, until that is taken.
    var hasSkipped = false
    /// The segments that it has found deleted.
    private(set) var deletedPaths: Set<String> = []
    private let index: RewindIndex
    /// The segments of a reader who does not follow the index.
    private let fixedList: SegmentList?
    /// The time at which to begin, until the first segment has been opened.
    private var wantedTime: Int64?
    private var segment: SegmentList.Segment?
    private var entries: ArraySlice<SidecarEntry> = []
    private var needsKeyframe = true

    /// A cursor at the last keyframe up to `time`, or else at the next one. With a `fixedList`, it reads those segments
    /// and all that `view` has of them, whatever becomes of the index.
    init(in index: RewindIndex, at time: Int64, view: RewindView, fixedList: SegmentList? = nil) {
        self.index = index
        self.fixedList = fixedList
        self.view = view
        wantedTime = time
    }

    /// The segment that it reads, or with which it begins in its fixed list.
    var path: String? { (segment ?? wantedTime.flatMap { fixedList?.segment(at: $0, for: view) })?.path }

    /// The next step; `nil` at the end of the recording.
    mutating func next() -> Step? {
        let view = fixedList == nil ? index.narrowed(view) : view
        repeat {
            while let entry = entries.popFirst() {
                if entry.flags.contains(.discontinuity) || !view.allows(entry) { needsKeyframe = true }
                guard view.allows(entry), !needsKeyframe || entry.flags.contains(.keyframe) else { continue }
                return Step(entry: entry, isStart: exchange(&needsKeyframe, with: false))
            }
        } while openSegment(for: view)
        return nil
    }

    /// The bytes of the last `step`; `nil` if they are damaged, and the cursor goes on at a keyframe.
    mutating func read(_ step: Step) -> [UInt8]? {
        let entry = step.entry
        let bytes = FileTail.bytes(of: segment?.path ?? "", at: entry.offset, count: entry.byteCount)
        let starts = stride(from: 0, to: bytes.count, by: TSPacket.byteCount)
        // The source itself may have sent a few such packets.
        let isDamaged =
            starts.count { bytes[$0] != TSPacket.syncByte } * TSPacket.byteCount * 50 > bytes.count
        guard isDamaged || bytes.count < entry.byteCount else { return bytes }
        skip(because: "it is damaged or cut short")
        return nil
    }

    /// Goes on at the next keyframe, and tells the operator.
    mutating func skip(because problem: String) {
        needsKeyframe = true
        guard let path = segment?.path else { return }
        if stat.of(path) == nil {
            entries = []
            deletedPaths.insert(path)
            if RewindScanner.noteDeletion(of: [path], in: index) { hasSkipped = true }
        } else {
            hasSkipped = true
            index.report("viewers skip a part of \(path): \(problem)")
        }
    }

    private mutating func openSegment(for view: RewindView) -> Bool {
        let former = segment
        let time = wantedTime.take()
        func find(in list: SegmentList) -> SegmentList.Segment? {
            if let time { return list.segment(at: time, for: view) }
            return former.flatMap { list.segment(after: $0, for: view) }
        }
        guard let next = fixedList.map(find) ?? index.withList(find) else { return false }
        segment = next
        entries = next.align(RewindScanner.entries(of: next.path, for: index))[...]
        if entries.isEmpty { skip(because: "its keyframes cannot be read") }
        if let former, former.path == next.path {
            entries = entries.drop { $0.offset < former.byteCount }
        } else if let former, abs(next.start - former.end) > SegmentList.gapMilliseconds {
            needsKeyframe = true
        }
        if let time,
            let first = entries.lastIndex(where: { $0.start <= time && $0.flags.contains(.keyframe) })
        {
            entries = entries[first...]
        }
        return true
    }
}
