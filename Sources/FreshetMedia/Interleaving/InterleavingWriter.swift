import FreshetCore

/// Passes the frames of a live output on in the order of their times. The frames keep their timestamps.
final class InterleavingWriter: FrameWriter {
    /// A track's first frame has come when its format is given, but may follow the frames that waited for it.
    private static let timeout = Interleaver<Sample>.Timeout(first: 6_000_000, later: 1_000_000)

    private let output: FrameWriter
    private var timeline = Timeline()
    private var interleaver = Interleaver<Sample>()

    init(into output: FrameWriter) { self.output = output }

    override func take(_ event: FrameEvent) throws(StageError) -> Bool {
        switch event {
        case .notice: return try output.take(event)
        case .format(let format):
            guard try drain() else { return false }
            timeline.begin(format)
            interleaver = Interleaver()
            for (index, entry) in format.entries.enumerated() where !entry.isStopped {
                interleaver.setTimeout(InterleavingWriter.timeout, track: index)
            }
            return try output.take(event)
        case .frame(let sample):
            interleaver.append(
                sample, track: sample.track, time: timeline.locate(sample).decode,
                byteCount: sample.bytes.count, isPlayed: true)
            while let next = interleaver.pop() {
                guard try output.take(.frame(next)) else { return false }
            }
            return true
        }
    }

    override func advance(to microseconds: Int64) throws(StageError) { try output.advance(to: microseconds) }

    override func flush() throws(StageError) {
        _ = try drain()
        try output.flush()
    }

    override func finish() throws(StageError) {
        _ = try drain()
        try output.finish()
    }

    private func drain() throws(StageError) -> Bool {
        while let next = interleaver.popEarliest() {
            guard try output.take(.frame(next)) else { return false }
        }
        return true
    }
}
