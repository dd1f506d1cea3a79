import FreshetCore

/// Turns a span of a channel's recording into one MP4 file. It waits for the disk, and is for one thread at a time.
///
/// An MP4 file has one header. So it first looks at each point where the tracks may change, and writes only if all fit.
/// It keeps the segments and the view with which it has begun, and fails if one of those segments is deleted.
package final class ClipRemuxer {
    /// What comes of the span. Anything but bytes is the last.
    package enum Output: Sendable {
        case bytes([UInt8])
        case end
        /// The span has no frames.
        case empty
        /// At this Unix millisecond the tracks change in a way that the file cannot follow.
        case trackChange(at: Int64)
        case failure(String)
    }

    /// People round a time to seconds, so a change this close to an end of the span becomes that end.
    private static let roundingMilliseconds: Int64 = 1000

    private let index: RewindIndex
    private let list: SegmentList
    private var lock: ReaderLock?
    /// The segments that were gone before it began to write.
    private var missingPaths: Set<String> = []
    private var span: Range<Int64>
    /// `nil` once all places have been looked at.
    private var survey: RecordingReader?
    /// The time of the keyframe whose tracks the survey is reading, and the tracks so far.
    private var surveyedTime: Int64?
    private var formats: [(time: Int64, format: MediaFormat)] = []
    private var reader: RecordingReader
    private lazy var writer = ClipWriter(
        into: ForwardedBytes { [weak self] more in
            self?.bytes += more
            return true
        })
    private var bytes: [UInt8] = []
    private var isDone = false

    /// A remuxer of `span`, which is in Unix milliseconds, from the keyframe before its start.
    package init(of index: RewindIndex, span: Range<Int64>, view: RewindView) {
        self.index = index
        self.span = span
        let view = index.narrowed(view)
        list = index.withList { $0 }
        let cursor = RecordingCursor(in: index, at: span.lowerBound, view: view, fixedList: list)
        survey = RecordingReader(cursor)
        reader = RecordingReader(cursor)
    }

    /// Reads about a second, and returns what comes of that; `nil` when all is done.
    package func advance() -> [Output]? {
        if isDone { return nil }
        if let path = reader.cursor.path, path != lock?.path { lock = ReaderLock(path: path) }
        let last = survey == nil ? write() : look()
        isDone = last != nil
        if isDone { lock = nil }
        return (bytes.isEmpty ? [] : [.bytes(exchange(&bytes, with: []))]) + (last.map { [$0] } ?? [])
    }

    /// Reads the next step that tells the tracks after a possible change.
    private func look() -> Output? {
        while let step = survey?.cursor.next(), step.entry.start < span.upperBound {
            if !formats.isEmpty, step.entry.flags.contains(.newParameterSets) {
                writer.hasChangingParameterSets = true
            }
            let isStart = step.isStart || step.entry.flags.contains(.newTables)
            guard isStart || surveyedTime != nil else { continue }
            let time = isStart ? step.entry.start : surveyedTime ?? 0
            surveyedTime = time
            survey?.read(RecordingCursor.Step(entry: step.entry, isStart: isStart)) { () throws(StageError) in
                ClosureWriter { [weak self] event in
                    guard case .format(let format) = event, self?.surveyedTime == time else { return }
                    self?.formats.append((time, format))
                    self?.surveyedTime = nil
                }
            }
            guard formats.count > 1, let (time, next) = formats.popLast() else { return nil }
            let tracks = formats[0].format.tracks
            if next.tracks.elementsEqual(tracks, by: ClipWriter.fits) {
                if zip(next.tracks, tracks).contains(where: { $0.isVideo && $0.extradata != $1.extradata }) {
                    writer.hasChangingParameterSets = true
                }
                return nil
            }
            if time <= span.lowerBound + Self.roundingMilliseconds {
                formats = [(time, next)]
                writer.hasChangingParameterSets = false
                reader = RecordingReader(
                    RecordingCursor(in: index, at: time, view: reader.cursor.view, fixedList: list))
            } else if time >= span.upperBound - Self.roundingMilliseconds {
                span = span.lowerBound..<time
            } else {
                return .trackChange(at: time)
            }
            return nil
        }
        missingPaths = survey.take()?.cursor.deletedPaths ?? []
        return nil
    }

    private func write() -> Output? {
        let step = reader.cursor.next()
        guard reader.cursor.deletedPaths.isSubset(of: missingPaths) else {
            return .failure("one of its segments has been deleted")
        }
        guard let step, step.entry.start < span.upperBound else { return complete() }
        if step.entry.end > span.upperBound { writer.end(after: (span.upperBound - step.entry.start) * 1000) }
        reader.read(step) { () throws(StageError) in
            writer.beginPart()
            return InterleavingWriter(into: writer)
        }
        return writer.failure.map { .failure($0.message) }
    }

    private func complete() -> Output {
        reader.finish()
        if writer.hasLeftOutTrack { index.report("a clip lacks a track that begins or changes within it") }
        do { try writer.complete() } catch { return .failure(error.message) }
        return writer.failure.map { .failure($0.message) } ?? (bytes.isEmpty ? .empty : .end)
    }
}
