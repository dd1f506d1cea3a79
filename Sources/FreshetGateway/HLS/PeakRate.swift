/// The highest bit rate that a track has had over the length of an HLS segment, by its own timestamps.
struct PeakRate {
    private static let stepMicroseconds: Int64 = 1_000_000

    private(set) var bitsPerSecond = 0
    /// When the last two steps began, and the track's bytes until then.
    private var older: (time: Int64, byteCount: Int)?
    private var newer: (time: Int64, byteCount: Int) = (0, 0)

    /// The track has had `byteCount` bytes in all, and has played for `microseconds`.
    mutating func update(byteCount: Int, at microseconds: Int64) {
        guard microseconds - newer.time >= PeakRate.stepMicroseconds else { return }
        if let older {
            bitsPerSecond = max(
                bitsPerSecond, (byteCount - older.byteCount) * 8000 / Int((microseconds - older.time) / 1000))
        }
        older = newer
        newer = (microseconds, byteCount)
    }
}
