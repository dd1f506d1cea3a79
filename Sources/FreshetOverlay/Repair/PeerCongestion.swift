internal import FreshetCore

/// A sender's guard against a receiver that keeps requesting over a full link, as older and foreign programs do.
struct PeerCongestion: Sendable {
    /// The budget of such a receiver, in percent of the stream.
    static let budgetPercent = 10
    /// A second is bad when more than so many packets of 100 were requested while the round trip showed a queue.
    private static let missedLimit: UInt64 = 60
    private static let badLimit = 3
    /// After so long the receiver is judged afresh.
    private static let penalty = Nanoseconds.seconds(20)

    private var lowestRoundTrip = RoundTrip.limit
    private var second: (start: Instant, packetCount: UInt64)?
    private var missedCount: UInt64 = 0
    private var badCount = 0
    private var limitedUntil = Instant.zero

    /// True while the budget is cut.
    func isLimited(_ now: Instant) -> Bool { now < limitedUntil }

    /// A request is served, `packetCount` packets having been sent. `roundTrip` is zero while it is unknown.
    mutating func noteRequest(roundTrip: Nanoseconds, packetCount: UInt64, now: Instant) {
        if roundTrip > .zero { lowestRoundTrip = min(lowestRoundTrip, roundTrip) }
        missedCount &+= 1
        if let second, now - second.start < .seconds(1) { return }
        let sent = second.map { packetCount &- $0.packetCount } ?? .max
        let isBad =
            missedCount * 100 / max(1, sent) > Self.missedLimit
            && roundTrip - lowestRoundTrip >= QueueDelay.threshold
        badCount = isBad ? badCount + 1 : 0
        if badCount >= Self.badLimit, !isLimited(now) { limitedUntil = now + Self.penalty }
        second = (now, packetCount)
        missedCount = 0
    }
}
