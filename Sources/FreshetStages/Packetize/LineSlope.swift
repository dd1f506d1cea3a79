/// How time goes by along a stretch of a stream, for many positions in it: a multiplication each instead of a division,
/// with the same result.
struct LineSlope: Sendable {
    private var ticksPerByte = 0.0
    /// A half, to round, and a quarter of the least that one place's time differs from another's: what floating point is
    /// wrong by decides nothing.
    private var half = 0.0

    /// The slope of nothing: ``ticks(at:)`` knows nothing.
    init() {}

    /// A stretch of `byteCount` bytes that takes `ticks`.
    init(byteCount: Int64, ticks: Int64) {
        guard byteCount > 0, ticks > 0 else { return }
        // Three roundings of 2^-53 each must be less than a quarter of one byte's part of a tick.
        let (product, isLong) = byteCount.multipliedReportingOverflow(by: ticks)
        if isLong || product >= 1 << 49 { return }
        ticksPerByte = Double(ticks) / Double(byteCount)
        half = 0.5 + 0.25 / Double(byteCount)
    }

    /// When the byte at `offset` goes by, in ticks since the first, rounded to the nearest (halves up); `nil` before the
    /// first, and where only a division is exact.
    @inline(__always)
    func ticks(at offset: Int64) -> Int64? {
        ticksPerByte > 0 && offset >= 0 ? Int64(Double(offset) * ticksPerByte + half) : nil
    }
}
