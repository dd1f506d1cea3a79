internal import FreshetCore

/// Loads a full uplink with padding at a rising rate until a queue grows. What arrives shows whether the uplink carries
/// more again, and no viewer's picture comes and goes for that.
struct HeadroomProbe {
    typealias PageID = BrowserDirector.PageID

    private static let longestDuration = Nanoseconds.seconds(8)
    private static let longestRoundTrip = Nanoseconds.seconds(1)
    /// A message that takes so much longer than before the probe has met a queue. Acknowledgements take 0.2 s of that.
    private static let queueTime = Nanoseconds.milliseconds(400)

    private let receivers: [PageID]
    private let rateLimit: Int
    private let growthPercentPerSecond: Int
    private let start: Instant
    private var sentAt: Instant
    /// The padding's bytes a second.
    private var rate: Int

    /// A probe whose rate rises from `rate` to `rateLimit`.
    init(receivers: [PageID], rate: Int, rateLimit: Int, growthPercentPerSecond: Int, at now: Instant) {
        self.receivers = receivers
        self.rate = rate
        self.rateLimit = rateLimit
        self.growthPercentPerSecond = growthPercentPerSecond
        start = now
        sentAt = now
    }

    /// The padding to send now; `nil` when the probe is over.
    mutating func advance(_ table: FeedTable, at now: Instant) -> [(page: PageID, byteCount: Int)]? {
        let ready = receivers.filter { page in
            let meter = table.meter(of: page)
            let roundTrip = meter.hasRecentSample(at: now) ? meter.recentRoundTrip : Self.longestRoundTrip
            return meter.transitTime(at: now) < min(roundTrip, Self.longestRoundTrip) + Self.queueTime
                && table.feeds[page]?.isOnTrial(at: now) != true
        }
        let slowedCount = table.viewerCount { page in
            table.feeds[page].map {
                !$0.isBehind && table.meter(of: page).isSlowing($0.demand.presentRate, at: now)
            } ?? false
        }
        guard 2 * slowedCount <= table.viewerCount() else { return nil }
        guard 2 * ready.count >= receivers.count, !ready.isEmpty, now - start < Self.longestDuration else {
            return nil
        }
        let milliseconds = min(200, Int((now - sentAt).count / 1_000_000))
        sentAt = now
        let burstCount = table.viewerCount { table.isInBurst($0) && !receivers.contains($0) }
        if 2 * burstCount > table.viewerCount() { return [] }
        if ready.allSatisfy({ table.meter(of: $0).hasRecentSample(at: now) }) {
            rate = min(rateLimit, rate + rate * growthPercentPerSecond * milliseconds / 100_000)
        }
        let byteCount = rate * milliseconds / 1000 / ready.count
        // What a proxy holds would take a share of the uplink for seconds after the probe.
        let copyRate = table.feeds.values.map(\.demand.presentRate).max() ?? 0
        return ready.compactMap { page in
            let meter = table.meter(of: page)
            let window = meter.window(
                rate: copyRate, duration: Self.queueTime + meter.recentRoundTrip, at: now)
            let count = min(byteCount, window - meter.unacknowledgedByteCount)
            return count > 0 ? (page, count) : nil
        }
    }
}
