/// The times of a recording's segments, oldest first. Times are in Unix milliseconds.
struct SegmentList {
    /// Recorded time without a gap, and with one protection.
    struct Span {
        let start: Int64
        var end: Int64
        let isOpen: Bool
    }

    struct Segment {
        let path: String
        /// There is at least one.
        var spans: [Span] = []
        var byteCount: Int64 = 0

        var start: Int64 { spans[0].start }
        var end: Int64 { spans[spans.count - 1].end }

        mutating func append(_ entries: [SidecarEntry]) {
            for entry in entries {
                let span = Span(start: entry.start, end: entry.end, isOpen: entry.flags.contains(.open))
                SegmentList.append(span, to: &spans)
                byteCount = entry.endOffset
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
    private var spansByView: [RewindView: [Range<Int64>]] = [:]

    private static func append(_ span: Span, to spans: inout [Span]) {
        guard let last = spans.last, last.isOpen == span.isOpen, span.start - last.end <= gapMilliseconds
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
    mutating func spans(for view: RewindView) -> [Range<Int64>] {
        if let known = spansByView[view] { return known }
        if joined == nil {
            var all: [Span] = []
            for segment in segments { for span in segment.spans { Self.append(span, to: &all) } }
            joined = all
        }
        var ranges = (joined ?? []).compactMap { span in
            let start = max(span.start, view.since(isOpen: span.isOpen))
            return start <= span.end ? start..<span.end : nil
        }
        var gap = Self.gapMilliseconds
        repeat {
            ranges = ranges.reduce(into: []) { merged, range in
                guard let last = merged.last, range.lowerBound - last.upperBound <= gap else {
                    return merged.append(range)
                }
                merged[merged.count - 1] = last.lowerBound..<max(last.upperBound, range.upperBound)
            }.filter { $0.upperBound - $0.lowerBound >= Self.shortestSpan }
            gap *= 2
        } while ranges.count > Self.spanLimit
        if spansByView.count < Self.viewLimit { spansByView[view] = ranges }
        return ranges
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
