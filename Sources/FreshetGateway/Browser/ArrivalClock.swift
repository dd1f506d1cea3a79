internal import FreshetCore

/// Maps media times to the gateway's clock by the earliest arrivals, so that jitter does not show in the result.
struct ArrivalClock {
    /// The least delay is taken over one to two such windows, which follows a source's drift.
    private static let window = Nanoseconds.seconds(2)
    /// A longer delay is a stall of the source, after which earlier arrivals say nothing.
    private static let stallLimit = Nanoseconds.seconds(2)

    /// The least of arrival minus media time, in this window and in the one before.
    private var least: (current: Nanoseconds, previous: Nanoseconds)?
    private var windowEnd = Instant.zero

    /// The gateway's time for the media time `microseconds`, which has arrived at `now`.
    mutating func time(of microseconds: Int64, arrivingAt now: Instant) -> Instant {
        let media = Nanoseconds.microseconds(microseconds)
        let offset = now - Instant.zero - media
        var (current, previous) = least ?? (offset, offset)
        if offset - min(current, previous) > ArrivalClock.stallLimit {
            (current, previous) = (offset, offset)
        }
        if now >= windowEnd { (current, previous, windowEnd) = (offset, current, now + ArrivalClock.window) }
        current = min(current, offset)
        least = (current, previous)
        return Instant.zero + media + min(current, previous)
    }
}
