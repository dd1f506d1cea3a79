internal import FreshetCore

/// Decides when a full uplink is probed, and through which pages.
struct ProbeSchedule {
    typealias PageID = BrowserDirector.PageID

    /// What sizes a probe, in bytes a second.
    struct Rates {
        /// What the feeds take.
        let load: Int
        /// What they may take.
        let ceiling: Int
        /// How much more would satisfy all pages.
        let shortfall: Int
        /// The fastest that one connection has received since the last congestion.
        let burst: Int
    }

    /// The wait between probes is this share of the time since the last congestion, because most dips are short.
    private static let waitPercent: Int64 = 20
    private static let shortestWait = Nanoseconds.seconds(1)
    private static let longestWait = Nanoseconds.seconds(12)
    /// The longest wait when a page has not had a probe of its own yet.
    private static let newcomerWait = Nanoseconds.seconds(3)
    /// How fast a probe grows each second. Padding on a feed's own connection delays its chunks, so that grows slowly.
    private static let waitingGrowthPercent = 120
    private static let feedGrowthPercent = 40

    private var probe: HeadroomProbe?
    private var congestedAt = Instant.zero
    private var endedAt = Instant.zero
    /// The pages that wait, in the order of their next probes.
    private var turns: [PageID] = []
    /// The feeds when the last probe began, and its receivers.
    private var last: (feedCount: Int, receiverCount: Int)?

    mutating func noteCongestion(at now: Instant) {
        probe = nil
        last = nil
        congestedAt = now
        endedAt = now
    }

    mutating func cancel() { probe = nil }

    /// The padding to send now. The pages that are `waiting` get it, or without any, the feeds of `table`.
    mutating func advance(_ table: FeedTable, waiting: [PageID], rates: Rates, at now: Instant)
        -> [(page: PageID, byteCount: Int)]
    {
        if probe != nil {
            if let padding = probe?.advance(table, at: now) { return padding }
            probe = nil
            endedAt = now
        }
        let newcomers = Set(waiting).subtracting(turns).sorted()
        // Feeds must not lose more at each probe than they make up until the next.
        let hasQueue = 2 * table.viewerCount { table.meter(of: $0).hasQueue } >= table.viewerCount()
        // Beside a download each connection gets only its share, so a probe that has added feeds is repeated on more.
        let hasAddedFeeds = !waiting.isEmpty && !hasQueue && table.feeds.count > last?.feedCount ?? .max
        let shortest = waiting.isEmpty ? Self.newcomerWait : Self.shortestWait
        let longest = newcomers.isEmpty ? Self.longestWait : Self.newcomerWait
        let wait = min(max((endedAt - congestedAt) * Self.waitPercent / 100, shortest), longest)
        guard now - endedAt >= (hasQueue ? longest : hasAddedFeeds ? .zero : wait),
            !table.isTreeCatchingUp(at: now)
        else { return [] }

        turns = newcomers + turns.filter(Set(waiting).contains)
        let doubledCount = min(2 * (last?.receiverCount ?? 1), max(2, table.feeds.count / 2))
        var receivers = Array(turns.prefix(hasAddedFeeds ? doubledCount : 1))
        turns = turns.dropFirst(receivers.count) + receivers
        last = (table.feeds.count, max(1, receivers.count))
        let copyRate = rates.load / max(1, table.feeds.count)
        var rate = max(receivers.count * copyRate, rates.burst - copyRate)
        if waiting.isEmpty {
            receivers = table.feeds.keys.filter { table.isHealthy($0, at: now) }.sorted()
            rate = max(rates.load / 4, rates.ceiling - rates.load)
        }
        // Slow viewers take less than their load, so the probe may need more than the shortfall.
        probe = HeadroomProbe(
            receivers: receivers, rate: min(rate, 2 * rates.shortfall), rateLimit: 2 * rates.shortfall,
            growthPercentPerSecond: waiting.isEmpty ? Self.feedGrowthPercent : Self.waitingGrowthPercent,
            at: now)
        return []
    }
}
