/// The times of a recording's segments, oldest first. Times are in Unix milliseconds.
struct SegmentList {
    /// Recorded time without a gap, with one protection, and of the programme or the backup.
    struct Span {
        var start: Int64
        var end: Int64
        let isOpen: Bool
        let isBackup: Bool
    }

    struct Segment {
        let path: String
        /// There is at least one.
        var spans: [Span] = []
        var byteCount: Int64 = 0
        /// What is added to the recorder's times, since the clock has been set back.
        private(set) var shift: Int64 = 0
        /// Its sidecar does not have that yet.
        fileprivate(set) var hasUnsavedShift = false

        var start: Int64 { spans[0].start }
        var end: Int64 { spans[spans.count - 1].end }

        mutating func append(_ entries: [SidecarEntry]) {
            for entry in entries {
                let span = Span(
                    start: entry.start + shift, end: entry.end + shift, isOpen: entry.flags.contains(.open),
                    isBackup: entry.flags.contains(.backup))
                SegmentList.append(span, to: &spans)
                byteCount = entry.endOffset
            }
        }

        /// Those of its sidecar's `entries` that it has, on its own times.
        func align(_ entries: [SidecarEntry]) -> [SidecarEntry] {
            let known = entries.prefix { $0.endOffset <= byteCount }
            let difference = end - (known.last?.end ?? end)
            // The entries of a sidecar that was rebuilt differ a little.
            guard abs(difference) > SegmentList.gapMilliseconds else { return Array(known) }
            return known.map { entry in
                var entry = entry
                entry.start += difference
                entry.end += difference
                return entry
            }
        }

        fileprivate mutating func move(by difference: Int64) {
            shift += difference
            hasUnsavedShift = true
            for index in spans.indices {
                spans[index].start += difference
                spans[index].end += difference
            }
        }
    }

    /// A shorter pause is no gap.
    static let gapMilliseconds: Int64 = 2000
    /// A shorter span may have no keyframe.
    private static let shortestSpan: Int64 = 1000
    /// A viewer is told of at most so many spans. The shortest gaps are left out.
    private static let spanLimit = 100
    private static let viewLimit = 64

    private(set) var segments: [Segment] = []
    /// The spans of all segments, joined; `nil` after a change.
    private var joined: [Span]? { didSet { spansByView.removeAll(keepingCapacity: true) } }
    /// Each page asks four times a second, and most have the same view.
    private var spansByView: [RewindView: [RecordedSpan]] = [:]

    private static func append(_ span: Span, to spans: inout [Span]) {
        guard let last = spans.last, last.isOpen == span.isOpen, last.isBackup == span.isBackup,
            span.start - last.end <= gapMilliseconds
        else {
            return spans.append(span)
        }
        spans[spans.count - 1].end = max(last.end, span.end)
    }

    /// Adds `entries`, which are not empty, to the segment at `path`.
    mutating func append(_ entries: [SidecarEntry], to path: String) {
        joined = nil
        // Only the newest segments grow.
        if let index = segments.indices.suffix(4).last(where: { segments[$0].path == path }) {
            let known = segments[index].byteCount
            return segments[index].append(entries.filter { $0.offset >= known })
        }
        var segment = Segment(path: path)
        segment.append(entries)
        segments.insert(segment, at: firstIndex { $0.start > segment.start })
    }

    /// Adds those of `earlier` that it lacks.
    mutating func insert(_ earlier: [Segment]) {
        let known = Set(segments.map(\.path))
        segments = (segments + earlier.filter { !known.contains($0.path) }).sorted { $0.start < $1.start }
        joined = nil
    }

    /// Moves the segments that end after `time` back, with the earlier ones that are in their way. So all stay in the order
    /// in which they were recorded, and before what is recorded from `time` on.
    mutating func moveBack(before time: Int64) {
        // A gap is to remain when the entries have come that the recorder still holds.
        var limit = time - 2 * Self.gapMilliseconds - 1
        for index in segments.indices.reversed() {
            let segment = segments[index]
            guard segment.end > (index == segments.count - 1 ? time : limit) else { break }
            segments[index].move(by: limit - segment.end)
            let gap = index > 0 ? segment.start - segments[index - 1].end : 0
            limit = segments[index].start - min(gap, Self.gapMilliseconds + 1)
            joined = nil
        }
    }

    /// The sidecars of `saved` have their times.
    mutating func noteSaved(_ saved: [Segment]) {
        let shifts = Dictionary(saved.map { ($0.path, $0.shift) }) { first, _ in first }
        for index in segments.indices where shifts[segments[index].path] == segments[index].shift {
            segments[index].hasUnsavedShift = false
        }
    }

    mutating func removeAll(where isGone: (Segment) -> Bool) {
        segments.removeAll(where: isGone)
        joined = nil
    }

    /// The segment that has `time`, or else the next one. It has something for `view`.
    func segment(at time: Int64, for view: RewindView) -> Segment? {
        first(from: max(0, firstIndex { $0.start > time } - 1), for: view) { $0.end >= time }
    }

    /// What a reader of `segment` reads next: that segment if it has grown, or else the next one for `view`.
    func segment(after segment: Segment, for view: RewindView) -> Segment? {
        first(from: firstIndex { $0.start >= segment.start }, for: view) {
            $0.path == segment.path ? $0.byteCount > segment.byteCount : $0.start > segment.start
        }
    }

    /// What `view` has of the recording.
    mutating func spans(for view: RewindView) -> [RecordedSpan] {
        if let known = spansByView[view] { return known }
        if joined == nil {
            var all: [Span] = []
            for segment in segments { for span in segment.spans { Self.append(span, to: &all) } }
            joined = all
        }
        let visible = (joined ?? []).compactMap { span in
            let start = max(span.start, view.since(isOpen: span.isOpen))
            return start <= span.end ? RecordedSpan(times: start..<span.end, isBackup: span.isBackup) : nil
        }
        var gap = Self.gapMilliseconds
        var spans = Self.merge(visible, across: gap)
        while spans.count > Self.spanLimit {
            gap *= 2
            spans = Self.merge(spans.filter { !$0.isBackup || $0.times.count > gap }, across: gap)
        }
        if spansByView.count < Self.viewLimit { spansByView[view] = spans }
        return spans
    }

    /// About how many bytes `view` has of `times`.
    func byteCount(of times: Range<Int64>, for view: RewindView) -> Int64 {
        let first = max(0, firstIndex { $0.start > times.lowerBound } - 1)
        return segments[first...].prefix { $0.start < times.upperBound }.reduce(0) { sum, segment in
            let whole: Int64 = segment.spans.reduce(0) { $0 + $1.end - $1.start }
            let part: Int64 = segment.spans.reduce(0) { sum, span in
                let start = max(span.start, times.lowerBound, view.since(isOpen: span.isOpen))
                return sum + max(start, min(span.end, times.upperBound)) - start
            }
            let weighted: Double = Double(segment.byteCount) * Double(part)
            let share = Int64(weighted / Double(max(1, whole)))
            return sum + share
        }
    }

    private static func merge(_ spans: [RecordedSpan], across gap: Int64) -> [RecordedSpan] {
        spans.reduce(into: [RecordedSpan]()) { merged, span in
            guard let last = merged.last, last.isBackup == span.isBackup,
                span.times.lowerBound - last.times.upperBound <= gap
            else { return merged.append(span) }
            merged[merged.count - 1].times =
                last.times.lowerBound..<max(last.times.upperBound, span.times.upperBound)
        }.filter { $0.times.count >= shortestSpan }
    }

    private func first(from index: Int, for view: RewindView, where isWanted: (Segment) -> Bool) -> Segment? {
        segments[index...].first { segment in
            isWanted(segment) && segment.spans.contains { $0.end >= view.since(isOpen: $0.isOpen) }
        }
    }

    /// The first index for which `isLater` holds, by a binary search.
    private func firstIndex(where isLater: (Segment) -> Bool) -> Int {
        var range = segments.indices
        while !range.isEmpty {
            let middle = range.lowerBound + range.count / 2
            range = isLater(segments[middle]) ? range.lowerBound..<middle : middle + 1..<range.upperBound
        }
        return range.lowerBound
    }
}
