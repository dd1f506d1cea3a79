/// The mean rate of a run's chunks. It is taken over whole GOPs as soon as there are some, so keyframes do not move it.
struct ChunkRate {
    private static let firstIntervalMicroseconds: Int64 = 1_000_000
    private static let intervalMicroseconds: Int64 = 4_000_000

    /// `nil` in the run's first second.
    private(set) var bytesPerSecond: Int?
    private var start: (microseconds: Int64, byteCount: Int)?
    private var hasWholeGOPs = false
    private var estimateDeadline = ChunkRate.firstIntervalMicroseconds

    /// A chunk with the time `microseconds` follows `byteCount` bytes of the run.
    mutating func noteChunk(at microseconds: Int64, after byteCount: Int, isKeyframe: Bool) {
        // The first keyframe would make the early estimates too high.
        guard byteCount > 0 else { return }
        guard let start else { return self.start = (microseconds, byteCount) }
        let interval = microseconds - start.microseconds
        let endsInterval = isKeyframe && interval >= Self.intervalMicroseconds
        guard endsInterval || !hasWholeGOPs && interval >= estimateDeadline else { return }
        bytesPerSecond = (byteCount - start.byteCount) * 1000 / Int(interval / 1000)
        estimateDeadline = interval + Self.firstIntervalMicroseconds
        guard endsInterval else { return }
        self.start = (microseconds, byteCount)
        hasWholeGOPs = true
    }
}
