internal import FreshetCore

/// Decides about the feeds that only bridge the time until a parent delivers. They take capacity that is known to be spare.
struct BriefFeedGate {
    /// No brief feed is granted for so long after one has added to a queue.
    private static let closedTime = Nanoseconds.seconds(2)
    /// Chunks of this age are always allowed, in milliseconds.
    private static let leastAgeLimit = 500

    private var reopensAt = Instant.zero

    /// False while brief feeds do harm. Peers cannot take over from them while the feed of `firstPage` is late.
    ///
    /// That page may be slow itself. So unless the uplink `isLimited`, a brief feed must be late too.
    mutating func isOpen(
        _ table: FeedTable, firstPage: BrowserDirector.PageID?, isLimited: Bool, at now: Instant
    ) -> Bool {
        let queued = table.feeds.filter { $1.startedAt != nil && table.meter(of: $0).hasQueue }
        if let firstPage, queued[firstPage] != nil,
            isLimited || queued.contains(where: { $1.demand.reason.isBrief && !table.isHealthy($0, at: now) })
        {
            reopensAt = now + Self.closedTime
        }
        return now >= reopensAt
    }

    /// How old the first chunk of a feed of `rate` may be, so that its backlog passes within a second; `nil` for no feed.
    func ageLimit(_ table: FeedTable, rate: Int, spareRate: Int) -> Nanoseconds? {
        guard spareRate >= 0,
            table.feeds.values.count(where: \.demand.reason.isBrief) < BrowserDirector.childLimit
        else {
            return nil
        }
        return .milliseconds(Int64(max(Self.leastAgeLimit, spareRate * 1000 / rate)))
    }
}
