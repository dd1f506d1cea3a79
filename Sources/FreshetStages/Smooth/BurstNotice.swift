import FreshetCore

/// Notifies the user once that a stream which passes bit for bit has a high peak rate.
struct BurstNotice {
    /// The mean rate is known after so long.
    private static let leastDuration = Nanoseconds.seconds(4)
    /// A peak is high from this multiple of the mean, unless any switch would buffer it.
    private static let leastFactor = 4
    private static let leastPeakBitRate = 3_000_000

    private var meter = PeakMeter()
    private var first: Instant?
    private var nextCheck = Instant.zero
    private var byteCount = 0
    private var isReported = false

    /// Takes a datagram that passes.
    @inline(__always)
    mutating func note(_ datagram: borrowing Packet, context: inout StageContext) {
        if isReported { return }
        let now = datagram.info.mediaTime.asInstant
        let count = datagram.byteCount - Int(datagram.info.headerByteCount)
        meter.note(byteCount: count, at: now)
        byteCount &+= count
        if first == nil || now >= nextCheck { check(now: now, context: &context) }
    }

    private mutating func check(now: Instant, context: inout StageContext) {
        nextCheck = now + BurstNotice.leastDuration
        guard let first else { return first = now }
        let mean = byteCount * 8 / Int((now - first).count / 1_000_000)
        let peak = meter.highestBitRate / 1000
        guard peak >= max(mean * BurstNotice.leastFactor, BurstNotice.leastPeakBitRate / 1000) else { return }
        isReported = true
        context.report(
            .notice(
                "the transport stream passes unchanged, and peaks at \(peak) kbit/s with a mean of \(mean) kbit/s; "
                    + "if receivers lose its keyframes, use --smoothing 700ms"))
    }
}
