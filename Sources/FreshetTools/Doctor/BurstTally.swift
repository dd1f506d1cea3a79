internal import FreshetCore

/// The peak rate of one sender, and how many of its losses fall in bursts.
///
/// A slow link spreads a burst out, so the peak that arrives may be low. The sender's RTP timestamps still show it: they
/// say when each packet was sent, and so at what rate the packets around a gap were.
struct BurstTally {
    /// One gap in the sequence numbers.
    private struct Gap {
        var lostCount: Int
        /// The packets per second at which the sender sent around it.
        var rate: Int
    }

    /// The rate at a gap is measured over so many packets before it.
    private static let historyCount = 8
    private static let gapLimit = 4096
    /// A burst has this multiple of the mean rate.
    private static let burstFactor = 2

    private(set) var peak = PeakMeter()
    private var gaps: [Gap] = []
    private var history: [(number: Int, timestamp: UInt32, arrival: Instant)] = []

    /// Takes a datagram. One that is newer than all before has its `number`, counted from the first, and its RTP
    /// `timestamp`.
    mutating func note(byteCount: Int, at arrival: Instant, order: (number: Int, timestamp: UInt32)?) {
        peak.note(byteCount: byteCount, at: arrival)
        guard let (number, timestamp) = order else { return }
        defer {
            history.append((number, timestamp, arrival))
            if history.count > BurstTally.historyCount { history.removeFirst() }
        }
        guard let first = history.first, let last = history.last, number > last.number + 1,
            gaps.count < BurstTally.gapLimit
        else { return }
        // The end of a burst may be lost as a whole, so the packets before the gap count by themselves too.
        var rate = BurstTally.rate(from: first, to: (number, timestamp, arrival))
        if history.count == BurstTally.historyCount {
            rate = max(rate, BurstTally.rate(from: first, to: last))
        }
        gaps.append(Gap(lostCount: number - last.number - 1, rate: rate))
    }

    /// Some senders give the packets of a frame one timestamp although they pace them. Their arrivals tell then.
    private static func rate(
        from first: (number: Int, timestamp: UInt32, arrival: Instant),
        to last: (number: Int, timestamp: UInt32, arrival: Instant)
    ) -> Int {
        let ticks = Int(Int32(truncatingIfNeeded: last.timestamp &- first.timestamp))
        let arrived = Int((last.arrival - first.arrival).count / 1000)
        let microseconds = ticks > 0 ? min(ticks * 100 / 9, arrived) : arrived
        return (last.number - first.number) * 1_000_000 / max(1, microseconds)
    }

    /// The packets that were missing in bursts, for a stream with a mean of `packetRate` a second.
    func lostCount(above packetRate: Int) -> Int {
        gaps.filter { $0.rate >= packetRate * BurstTally.burstFactor }.reduce(0) { $0 + $1.lostCount }
    }
}
