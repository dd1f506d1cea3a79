internal import FreshetCore

/// How many feeds may begin now on an uplink without a known limit.
///
/// As in TCP's slow start, each feed that arrives well lets more begin. So a crowd on a wide link starts within a few round
/// trips, and one on a thin link does not fill its queues for minutes.
struct AdmissionRamp {
    /// So many feeds may be unhealthy or unmeasured at once, at least and for each healthy one. A tree has more to lose,
    /// so beside one, each healthy feed allows only one more.
    private static let initialCount = 10
    private static let countPerHealthyFeed = 4
    /// One more feed begins after this time in any case, since the others may have slow lines of their own.
    private static let longestWait = Nanoseconds.seconds(4)

    private var remainingCount: Int

    /// The ramp beside the feeds of `table`, apart from those that `isIgnored`.
    init(_ table: FeedTable, ignoring isIgnored: (BrowserDirector.PageID) -> Bool, at now: Instant) {
        let judged = table.feeds.keys.filter { !isIgnored($0) }
        let healthyCount = judged.count { table.isHealthy($0, at: now) }
        let hasTree = table.feeds.values.contains { $0.demand.viewerCount > 1 }
        let allowedCount =
            hasTree ? healthyCount : max(Self.initialCount, healthyCount * Self.countPerHealthyFeed)
        let doubtfulCount = judged.count - healthyCount
        let isOverdue = table.feeds.values.allSatisfy {
            now - $0.grantedAt >= Self.longestWait && $0.demand.measuredRate != nil
        }
        remainingCount = max(allowedCount - doubtfulCount, isOverdue ? 1 : 0)
    }

    /// True when one more feed may begin, which then counts.
    mutating func admit() -> Bool {
        remainingCount -= 1
        return remainingCount >= 0
    }
}
