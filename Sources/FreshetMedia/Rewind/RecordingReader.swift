import FreshetCore

/// Turns the steps of a ``RecordingCursor`` into frames, with a new reader and a new writer at each start.
struct RecordingReader {
    var cursor: RecordingCursor
    private var reader: LiveFrameReader?

    init(_ cursor: RecordingCursor) { self.cursor = cursor }

    /// Reads `step`, and calls `willRead` with its bytes. What cannot be demultiplexed or written is skipped.
    mutating func read(
        _ step: RecordingCursor.Step, willRead: ([UInt8]) -> Void = { _ in },
        makeWriter: () throws(StageError) -> FrameWriter
    ) {
        if step.isStart { finish() }
        guard let bytes = cursor.read(step) else { return }
        willRead(bytes)
        do throws(StageError) {
            if reader == nil { reader = try LiveFrameReader(into: makeWriter()) }
            try bytes.span.withUnsafeBytes { [reader] (bytes) throws(StageError) in try reader?.append(bytes)
            }
        } catch {
            reader = nil
            cursor.skip(because: error.message)
        }
    }

    /// Passes on the frames that it holds.
    mutating func finish() {
        do { try reader.take()?.finish() } catch { cursor.hasSkipped = true }
    }
}
