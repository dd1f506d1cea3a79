internal import FreshetCore

/// Tells whether the withdrawal of some feeds has helped those that stay. If so, they share a bottleneck.
struct WithdrawalExperiment {
    typealias PageID = BrowserDirector.PageID

    enum Result {
        case helped, didNotHelp
        /// The feeds that stayed have ended or have stepped down by themselves, or the uplink carries all again.
        case inconclusive
    }

    /// A feed as it was before the withdrawal.
    struct Baseline {
        let page: PageID
        let viewerCount: Int
        /// The bytes a second of its stream, and those that arrived.
        let streamRate: Int
        let deliveryRate: Int
        /// The bytes that its connection had been sent.
        let sentCount: Int
        /// The acknowledgement at which the measurement of its delivery began.
        let origin: FeedMeter.Acknowledgement?

        init(_ demand: FeedDemand, _ table: FeedTable) {
            page = demand.page
            viewerCount = demand.viewerCount
            streamRate = demand.presentRate
            let meter = table.meter(of: demand.page)
            deliveryRate = meter.latestRate
            sentCount = meter.receivedByteCount + meter.unacknowledgedByteCount
            origin = meter.acknowledgement(before: WithdrawalExperiment.duration)
        }

        /// The share of the stream that a feed of `rate` brings, in percent, summed over its viewers.
        func value(at rate: Int) -> Int { viewerCount * min(100, rate * 100 / streamRate) }
    }

    /// The feeds that stay are measured for so long.
    private static let duration = Nanoseconds.seconds(2)
    /// A shaper passes a shorter burst at any rate.
    private static let shortestDuration = Nanoseconds.milliseconds(300)
    /// Pages wait meanwhile, so a page that stops acknowledging must not prolong it beyond this.
    private static let longestDuration = Nanoseconds.seconds(20)
    /// A smaller gain, in percent of the stream, may be random.
    private static let leastGainPercent = 10
    /// A withdrawn feed that owes an acknowledgement for so long no longer loads the uplink.
    private static let silenceTime = Nanoseconds.seconds(4)

    /// The feeds that were behind and stay.
    let kept: [Baseline]
    let withdrawn: [Baseline]
    /// The bytes a second of all feeds before the withdrawal.
    private let load: Int
    private let start: Instant
    /// When the withdrawn feeds last had chunks on their way.
    private var drainedAt: Instant

    init(_ table: FeedTable, kept: [FeedDemand], withdrawn: [FeedDemand], at now: Instant) {
        self.kept = kept.map { Baseline($0, table) }
        self.withdrawn = withdrawn.map { Baseline($0, table) }
        load = (table.feeds.values.map(\.demand) + withdrawn).reduce(0) { $0 + $1.presentRate }
        start = now
        drainedAt = now
    }

    /// The rate of what was sent to the kept feeds since the withdrawal and has arrived.
    private func rateOfNewChunks(_ table: FeedTable, at now: Instant) -> Int {
        let byteCount = kept.reduce(0) {
            $0 + max(0, table.meter(of: $1.page).receivedByteCount - $1.sentCount)
        }
        return FeedMeter.rate(byteCount, in: max(now - start, Self.shortestDuration))
    }

    /// The rate of a kept `feed` before the withdrawal.
    ///
    /// TCP holds back what follows a lost segment, so the path may have carried more than the page had acknowledged
    /// by then. Whatever has arrived since, beyond the feed's present rate, was therefore carried before.
    private func formerRate(ofKept feed: Baseline, _ meter: FeedMeter) -> Int {
        guard let origin = feed.origin, let last = meter.acknowledgement(before: .zero) else {
            return feed.deliveryRate
        }
        let laterCount = FeedMeter.byteCount(at: meter.latestRate, in: last.time - start)
        let earlierCount = last.total - origin.total - laterCount
        return max(feed.deliveryRate, FeedMeter.rate(earlierCount, in: start - origin.time))
    }

    /// The same for a withdrawn `feed`, whose path stays as loaded as before until its last chunk has arrived.
    private func formerRate(ofWithdrawn feed: Baseline, _ meter: FeedMeter) -> Int {
        guard let origin = feed.origin, let last = meter.acknowledgement(before: .zero) else {
            return feed.deliveryRate
        }
        return max(feed.deliveryRate, FeedMeter.rate(last.total - origin.total, in: last.time - origin.time))
    }

    /// The result; `nil` until there is one. The uplink has just delivered `capacity`.
    mutating func advance(_ table: FeedTable, capacity: Int, at now: Instant) -> Result? {
        if max(capacity, rateOfNewChunks(table, at: now)) >= load { return .inconclusive }
        let isDraining = withdrawn.contains { feed in
            let silence = table.meter(of: feed.page).silence(at: now)
            return table.feeds[feed.page] == nil && silence > .zero && silence < Self.silenceTime
        }
        if isDraining { drainedAt = now }
        if now - start > Self.longestDuration { return .didNotHelp }
        let remaining = kept.filter { feed in
            guard let demand = table.feeds[feed.page]?.demand else { return false }
            return feed.viewerCount > 1 || demand.rate(atStep: 0) * 4 > feed.streamRate * 3
        }
        if remaining.isEmpty { return .inconclusive }
        let viewerCount = remaining.reduce(0) { $0 + $1.viewerCount }
        let recovered = remaining.filter { feed in
            let meter = table.meter(of: feed.page)
            guard let rate = meter.rate(over: Self.duration, after: start) else { return false }
            // A tree may have stepped down, and then needs less.
            if feed.viewerCount > 1, !meter.hasQueue { return true }
            // What a retransmission releases at once makes a slow feed seem fast, so the last second counts too.
            return rate >= feed.streamRate && meter.latestRate * 10 >= feed.streamRate * 9
        }
        // The others may have slow lines of their own too.
        if !recovered.isEmpty, 3 * recovered.reduce(0, { $0 + $1.viewerCount }) >= viewerCount {
            return .helped
        }
        var gain = 0
        for feed in remaining {
            let meter = table.meter(of: feed.page)
            if meter.rate(over: Self.duration, after: drainedAt) == nil { return nil }
            gain += feed.value(at: meter.latestRate) - feed.value(at: formerRate(ofKept: feed, meter))
        }
        // Most of what the withdrawn feeds gave up must reach viewers, and not a download.
        let loss = withdrawn.reduce(0) { sum, feed in
            sum + feed.value(at: formerRate(ofWithdrawn: feed, table.meter(of: feed.page)))
        }
        return gain > Self.leastGainPercent * viewerCount && 2 * gain >= loss ? .helped : .didNotHelp
    }
}
