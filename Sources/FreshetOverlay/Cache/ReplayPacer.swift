package import FreshetCore

/// Times stored packets by their RTP timestamps, as their source sent them.
package struct ReplayPacer {
    /// A pause or a jump that is longer than this is not replayed, and a delay that is longer is not made up for.
    private static let tolerance = Nanoseconds.seconds(1)

    private var last: (timestamp: UInt32, due: Instant)?
    /// What dividing by the clock rate has left over, in ninths of a nanosecond.
    private var remainder: Int64 = 0

    /// A pacer whose first packet is due at once.
    package init() {}

    /// When the next packet, which has this 90 kHz timestamp, is due. It may be asked again for the same packet.
    package mutating func due(_ timestamp: UInt32, now: Instant) -> Instant {
        var due = now
        if let last {
            let ninths = Int64(Int32(bitPattern: timestamp &- last.timestamp)) * 100_000 + remainder
            remainder = ninths % 9
            let step = Nanoseconds(ninths / 9)
            due = abs(step.count) > ReplayPacer.tolerance.count ? last.due : last.due + step
            if now - due > ReplayPacer.tolerance { due = now }
        }
        last = (timestamp, due)
        return due
    }
}
