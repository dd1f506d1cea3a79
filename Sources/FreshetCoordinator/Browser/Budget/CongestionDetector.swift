internal import FreshetCore

/// Finds out from a site's feeds when its uplink may be congested, and when a root may be slow itself.
struct CongestionDetector {
    typealias PageID = BrowserDirector.PageID

    /// What the feeds show.
    enum Verdict: Equatable {
        /// Most viewers depend on the feeds of these pages, which fall behind.
        case congested(Set<PageID>)
        /// This page may be slow itself, and holds up others.
        case slowRoot(PageID)
    }

    /// A root is replaced once in this time, unless one has been healthy for `recoveryTime` and caught up in between.
    private static let replacementInterval = Nanoseconds.seconds(30)
    private static let recoveryTime = Nanoseconds.seconds(3)
    /// A site's only feed has so long to recover from the backlog of the feeds before it.
    private static let loneViewerTime = Nanoseconds.seconds(20)
    private static let exemptionTimes = Nanoseconds.seconds(20)...Nanoseconds.seconds(300)

    private var replacementDeadline = Instant.zero
    /// The pages that are slow for reasons of their own, and until when they are not judged.
    private var exemptions: [PageID: Instant] = [:]
    private var exemptionTime = Doubling(CongestionDetector.exemptionTimes)

    func isExempt(_ page: PageID) -> Bool { exemptions[page] != nil }

    /// An experiment has shown that `pages` do not slow each other.
    mutating func exempt(_ pages: [PageID], at now: Instant) {
        for page in pages { exemptions[page] = now + exemptionTime.value }
        exemptionTime.double()
    }

    /// An experiment has shown a shared bottleneck.
    mutating func noteProof() { exemptionTime.reset() }

    /// On an uplink that `isMeasured`, new feeds are known to fit.
    mutating func judge(_ table: FeedTable, isMeasured: Bool, at now: Instant) -> Verdict? {
        exemptions = exemptions.filter { now < $1 }
        let feeds = table.feeds.values.filter { $0.startedAt != nil && !$0.demand.reason.isBrief }
        let additions = feeds.filter { $0.demand.viewerCount == 1 && $0.isOnTrial(at: now) }
        let behind = feeds.filter { feed in
            // A tree does not become late first for the sake of a page that has hardly begun.
            feed.isBehind && !feed.demand.isSteppingDown
                || !additions.isEmpty && !isMeasured && feed.demand.viewerCount > 1
                    && table.meter(of: feed.demand.page).isSlowing(feed.demand.presentRate, at: now)
        }
        // A feed that has just begun is not late yet, even on a congested uplink.
        if additions.allSatisfy({ table.isHealthy($0.demand.page, at: now) }),
            let root = slowRoot(among: feeds, table, at: now)
        {
            return .slowRoot(root)
        }
        // TCP shares a bottleneck about equally, so it slows nearly all feeds. But a tree may have a higher rendition.
        let quarters = behind.contains { $0.isBehind && $0.demand.viewerCount > 1 } ? 2 : 3
        guard !behind.isEmpty, 4 * viewerCount(of: behind) >= quarters * viewerCount(of: feeds) else {
            return nil
        }
        if viewerCount(of: behind) > 1 { return .congested(Set(behind.map(\.demand.page))) }
        // One slow viewer says nothing about the uplink, but should not hold its only copy.
        if feeds.count == 1, viewerCount(of: feeds) == 1, now - behind[0].grantedAt > Self.loneViewerTime {
            exemptions[behind[0].demand.page] = now + Self.exemptionTimes.lowerBound
        }
        return nil
    }

    /// The root that is to be replaced now: one that is behind, and far later than most other `feeds`.
    private mutating func slowRoot(among feeds: [FeedTable.Feed], _ table: FeedTable, at now: Instant)
        -> PageID?
    {
        let roots = feeds.filter { $0.demand.viewerCount > 1 }
        if roots.contains(where: {
            now - (table.healthySince($0.demand.page, at: now) ?? now) > Self.recoveryTime
                && !table.meter(of: $0.demand.page).hasQueue
        }) {
            replacementDeadline = .zero
        }
        let behind = roots.filter(\.isBehind).map { ($0.demand.viewerCount, $0.demand.page) }
        guard now >= replacementDeadline, let root = behind.max(by: <)?.1 else { return nil }
        let meter = table.meter(of: root)
        // A feed that needs less than the root gets says nothing for the uplink.
        let doubtfulCount = feeds.count { feed in
            let isLate = table.meter(of: feed.demand.page).delay * 2 > meter.delay
            return feed.demand.page != root && (isLate || feed.demand.presentRate * 3 < meter.latestRate * 2)
        }
        guard 2 * doubtfulCount < feeds.count else { return nil }
        replacementDeadline = now + Self.replacementInterval
        return root
    }

    private func viewerCount(of feeds: [FeedTable.Feed]) -> Int {
        feeds.reduce(0) { $0 + (isExempt($1.demand.page) ? 0 : $1.demand.viewerCount) }
    }
}
