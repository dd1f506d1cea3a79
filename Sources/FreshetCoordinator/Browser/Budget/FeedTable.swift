internal import FreshetCore

/// The copies that the gateway sends into one site, and how they arrive. It decides nothing. Rates are in bytes a second.
struct FeedTable {
    typealias PageID = BrowserDirector.PageID

    /// One granted copy.
    struct Feed {
        var demand: FeedDemand
        /// Among equals, the earlier feed stays.
        var grantedAt: Instant
        /// How old its first chunk may be.
        var ageLimit: Nanoseconds?
        fileprivate(set) var startedAt: Instant?
        fileprivate(set) var firstAcknowledgedAt: Instant?
        /// Since when it has been healthy, as of its last acknowledgement.
        fileprivate(set) var healthySince: Instant?
        /// It has fallen behind, and has not been healthy since.
        fileprivate(set) var isBehind = false

        /// True from its grant until a few seconds after its first acknowledgement.
        func isOnTrial(at now: Instant) -> Bool { now - (firstAcknowledgedAt ?? now) < FeedTable.trialTime }
    }

    private static let trialTime = Nanoseconds.seconds(4)
    /// A new feed is healthy while its messages are acknowledged within this time.
    private static let promptTime = Nanoseconds.milliseconds(500)
    /// It is behind if a message takes so long.
    private static let lateTime = Nanoseconds.seconds(2)
    /// An established feed of one viewer is behind only when it is about to skip. While a download fills a queue of a
    /// second, all connections lose up to that much, and then recover by themselves.
    private static let singleLateDelay = Nanoseconds.milliseconds(2800)
    /// Pages acknowledge what they have within about this time.
    private static let acknowledgementTime = Nanoseconds.milliseconds(300)

    var feeds: [PageID: Feed] = [:]
    private var meters: [PageID: FeedMeter] = [:]

    func meter(of page: PageID) -> FeedMeter { meters[page] ?? FeedMeter() }

    mutating func noteSent(_ byteCount: Int, total: Int, dueAt: Instant, to page: PageID, at now: Instant) {
        if let feed = feeds[page], feed.startedAt == nil {
            feeds[page]?.startedAt = now
            meters[page]?.forgetSamples()
        }
        meters[page, default: FeedMeter()].noteSent(byteCount, total: total, dueAt: dueAt, at: now)
    }

    /// See ``FeedMeter/noteReceived(_:at:)``. On an uplink that `isFull`, a smaller shortfall puts a feed behind.
    mutating func noteReceived(_ total: Int, by page: PageID, isFull: Bool, at now: Instant) -> Int {
        let since = healthySince(page, at: now) ?? now
        // What a former feed has left on the way says nothing about this one.
        let transitTime = min(meter(of: page).transitTime(at: now), now - (feeds[page]?.startedAt ?? now))
        let rate = meters[page]?.noteReceived(total, at: now) ?? 0
        guard let feed = feeds[page], feed.startedAt != nil else { return rate }
        feeds[page]?.firstAcknowledgedAt = feed.firstAcknowledgedAt ?? now
        let meter = meter(of: page)
        let isPrompt = transitTime < Self.promptTime && (feed.isOnTrial(at: now) || !meter.hasQueue)
        let isHealthy = isPrompt || meter.keepsUp(with: feed.demand.presentRate, at: now)
        feeds[page]?.healthySince = isHealthy ? since : nil
        // A page that has hardly begun loses little, so it need not become late first.
        let isNew = feed.isOnTrial(at: now - transitTime) && feed.demand.viewerCount == 1
        let isAboutToSkip = meter.delay > Self.singleLateDelay
        let falls =
            isNew
            ? meter.isSlowing(feed.demand.presentRate, at: now) || transitTime > Self.lateTime && !isHealthy
            : meter.isFallingBehind(feed.demand.presentRate, isStrict: isFull || isAboutToSkip, at: now)
                && (feed.demand.viewerCount > 1 || isFull || isAboutToSkip)
        feeds[page]?.isBehind = falls || feed.isBehind && !isHealthy
        return rate
    }

    mutating func remove(_ page: PageID) {
        feeds[page] = nil
        meters[page] = nil
    }

    /// Since when the feed of `page` has delivered the whole stream; `nil` while it does not.
    func healthySince(_ page: PageID, at now: Instant) -> Instant? {
        meters[page]?.hasRecentSample(at: now) == true ? feeds[page]?.healthySince : nil
    }

    func isHealthy(_ page: PageID, at now: Instant) -> Bool { healthySince(page, at: now) != nil }

    /// True while the chunks of the feed of `page` wait in a queue, or its acknowledgements do. A large keyframe does so
    /// from the start.
    func isQueueing(_ page: PageID, at now: Instant) -> Bool {
        let meter = meter(of: page)
        return isInBurst(page) || meter.hasQueue && meter.hasRecentSample(at: now)
            || meter.transitTime(at: now) > meter.roundTrip + Self.promptTime
    }

    func isTreeCatchingUp(at now: Instant) -> Bool {
        feeds.contains { $1.demand.viewerCount > 1 && meter(of: $0).isCatchingUp(at: now) }
    }

    /// True while the feed of `page` has much more on its way than usual, as after a large keyframe.
    func isInBurst(_ page: PageID) -> Bool {
        let meter = meter(of: page)
        let rate = feeds[page]?.demand.presentRate ?? 0
        let usualCount = FeedMeter.byteCount(at: rate, in: meter.recentRoundTrip + Self.promptTime)
        return meter.unacknowledgedByteCount > usualCount
    }

    /// True when the link of the page of `demand` may be slow only because its signalling waits behind a former feed.
    func awaitsBacklog(_ demand: FeedDemand, at now: Instant) -> Bool {
        demand.reason != .noParent && meter(of: demand.page).recentTransitTime(at: now) > Self.promptTime
    }

    /// The sum of each page's latest rate. It is right while all have a backlog, however large their chunks are.
    func backloggedRate(at now: Instant) -> Int {
        meters.reduce(0) { sum, entry in
            let isBusy = feeds[entry.key] != nil || entry.value.silence(at: now) > .zero
            return sum + (isBusy ? entry.value.latestRate : 0)
        }
    }

    /// A rate at which all pages together have just received for a second. The uplink carries at least that.
    ///
    /// A late acknowledgement moves bytes into one half of that second, so the lower half counts. A retransmission
    /// can move more, so the second before it counts too.
    func deliveryRate(at now: Instant) -> Int {
        let end = now - Self.acknowledgementTime
        let recent = meters.values.filter { $0.hasRecentSample(at: now) }
        let totals = [2000, 1000, 500, 0].map { (age: Int64) in
            recent.reduce(0) { $0 + $1.receivedByteCount(at: end - .milliseconds(age)) }
        }
        return min(
            2 * (totals[2] - totals[1]), 2 * (totals[3] - totals[2]), (totals[3] - totals[0]) * 55 / 100)
    }

    /// The viewers of the feeds whose page `counts`.
    func viewerCount(where counts: (PageID) -> Bool = { _ in true }) -> Int {
        feeds.reduce(0) { $0 + (counts($1.key) ? $1.value.demand.viewerCount : 0) }
    }

    /// The bytes a second of the feeds that `counts`.
    func load(atStep step: Int, where counts: (Feed) -> Bool = { _ in true }) -> Int {
        feeds.values.reduce(0) { $0 + (counts($1) ? $1.demand.rate(atStep: step) : 0) }
    }
}
