internal import FreshetCore

/// The copies that the gateway sends into one site, and how they arrive. It decides nothing.
struct FeedTable {
    typealias PageID = BrowserDirector.PageID

    /// One granted copy.
    struct Feed {
        var demand: FeedDemand
        let grantedAt: Instant
        /// How old its first chunk may be.
        var ageLimit: Nanoseconds?
        fileprivate(set) var startedAt: Instant?
        fileprivate(set) var hasBeenOnTime = false

        /// False while it is on trial. A slow viewer's trial ends too, so that it holds up nobody.
        func isEstablished(at now: Instant) -> Bool {
            hasBeenOnTime || startedAt.map { now - $0 > FeedTable.longestTrial } ?? false
        }
    }

    private static let shortestTrial = Nanoseconds.milliseconds(700)
    private static let longestTrial = Nanoseconds.seconds(4)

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

    /// See ``FeedMeter/noteReceived(_:at:)``.
    mutating func noteReceived(_ total: Int, by page: PageID, at now: Instant) -> Int {
        let rate = meters[page]?.noteReceived(total, at: now) ?? 0
        if let start = feeds[page]?.startedAt, now - start >= Self.shortestTrial, isOnTime(page, at: now) {
            feeds[page]?.hasBeenOnTime = true
        }
        return rate
    }

    mutating func remove(_ page: PageID) {
        feeds[page] = nil
        meters[page] = nil
    }

    func isOnTime(_ page: PageID, at now: Instant) -> Bool {
        meters[page].map { $0.onTimeSince != nil && $0.hasRecentSample(at: now) } ?? false
    }

    /// What arrives at all pages, in bytes a second.
    func deliveryRate(at now: Instant) -> Int { meters.values.reduce(0) { $0 + $1.rate(at: now) } }

    /// The bytes a second of the feeds that `counts`.
    func load(atStep step: Int, where counts: (Feed) -> Bool = { _ in true }) -> Int {
        feeds.values.reduce(0) { $0 + (counts($1) ? $1.demand.rate(atStep: step) : 0) }
    }
}
