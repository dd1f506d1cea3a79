internal import FreshetCore

/// Grants the copies that enter one site, for all channels together. Rates are in bytes a second.
///
/// Until a limit is stated or met, the copies may double whenever the former ones are on time. Copies that serve more
/// pages come first, and then those that were granted earlier.
struct SiteBudget {
    typealias PageID = BrowserDirector.PageID

    /// What follows from an update, beside the grants.
    struct Actions {
        var padding: [(page: PageID, byteCount: Int)] = []
        var slowRoot: PageID?
        var hasNewGrants = false
    }

    /// After congestion, queues have so long to drain before anything is judged or added.
    private static let drainTime = Nanoseconds.seconds(2)
    /// The uplink counts as full for so long after congestion.
    private static let fullTime = Nanoseconds.seconds(10)
    /// Until a feed has been on time, at most so much of its stream may wait in queues.
    private static let trialWindow = Nanoseconds.milliseconds(600)
    /// So much of the load stays after congestion during a large keyframe.
    private static let keptPercentInBurst = 80

    /// What the operator allows.
    var limit: Int?
    var table = FeedTable()
    private(set) var step = SiteStep()
    private(set) var state = UplinkState.open
    private var estimate = UplinkEstimate()
    /// The page whose feed comes before all others.
    private var firstPage: PageID?
    private var detector = CongestionDetector()
    private var drainDeadline = Instant.zero
    private var fullDeadline = Instant.zero

    private var budget: Int? { [limit, estimate.ceiling].compactMap { $0 }.min() }
    /// What can be sent without a trial.
    private var safeRate: Int { budget ?? estimate.burstRate / 2 }

    mutating func noteReceived(_ total: Int, by page: PageID, at now: Instant) {
        estimate.noteBurst(rate: table.noteReceived(total, by: page, at: now))
    }

    /// What `page` may be sent; `nil` for nothing. One that `isContinuing` lacks only the newest chunks.
    func grant(of page: PageID, isContinuing: Bool) -> FeedGrant? {
        guard let feed = table.feeds[page] else { return nil }
        var grant = FeedGrant()
        guard feed.startedAt != nil else {
            if !isContinuing || feed.demand.viewerCount == 1 { grant.ageLimit = feed.ageLimit }
            return grant
        }
        if table.feeds.count > 1, page != firstPage, !feed.hasBeenOnTime {
            let rate = feed.demand.measuredRate ?? feed.demand.rate(atStep: step.count)
            let meter = table.meter(of: page)
            let milliseconds = Int((Self.trialWindow + meter.roundTrip).count / 1_000_000)
            grant.byteLimit = meter.receivedByteCount + rate * milliseconds / 1000
        }
        return grant
    }

    /// Shares the budget among `demands`. Any other page loses its feed.
    mutating func update(_ demands: [FeedDemand], at now: Instant) -> Actions {
        // While the first feed is behind, the site's other pages cannot take over from a brief one.
        let isBehind = firstPage.map { table.meter(of: $0).hasStandingQueue(at: now) } ?? false
        let demands = adopt(demands.filter { !isBehind || !$0.reason.isBrief })
        firstPage = demands.first { !$0.reason.isBrief }?.page
        let verdict = now < drainDeadline ? CongestionDetector.Verdict() : detector.judge(table, at: now)
        if verdict.isCongested { noteCongestion(at: now) }
        let lasting = demands.filter(\.isLasting)
        let isOverLimit = table.load(atStep: step.count, where: \.demand.isLasting) > limit ?? .max
        step.update(
            lasting, budget: budget, isOverloaded: verdict.isCongested || isOverLimit,
            isWaiting: lasting.contains { table.feeds[$0.page] == nil }, at: now)
        var actions = Actions(slowRoot: verdict.slowRoot)
        actions.hasNewGrants = allocate(demands, isCongested: verdict.isCongested, at: now)
        if actions.hasNewGrants { estimate.cancelProbe(at: now) }

        let need = lasting.reduce(0) { $0 + $1.rate(atStep: 0) }
        let isShort = budget != nil && table.load(atStep: step.count, where: \.demand.isLasting) < need
        if isShort {
            fullDeadline = max(fullDeadline, now + Self.drainTime)
            actions.padding = estimate.probe(
                for: min(need * SiteStep.marginPercent / 100, limit ?? .max), table,
                load: table.load(atStep: step.count),
                waiting: lasting.first { table.feeds[$0.page] == nil }?.page, at: now)
        } else {
            estimate.noteSufficient(at: now)
        }
        state = now < fullDeadline ? .full : estimate.ceiling == nil ? .open : .limited
        return actions
    }

    /// Gives the feeds their present demands, and returns all demands in the order in which they are served.
    private mutating func adopt(_ demands: [FeedDemand]) -> [FeedDemand] {
        let former = exchange(&table.feeds, with: [:])
        let ranked = demands.map { demand in
            var feed = former[demand.page]
            feed?.demand = demand
            table.feeds[demand.page] = feed
            let rank = (
                demand.reason.isBrief ? 1 : 0, -demand.viewerCount, feed?.grantedAt.nanoseconds ?? .max,
                demand.page
            )
            return (rank: rank, demand: demand)
        }
        return ranked.sorted { $0.rank < $1.rank }.map(\.demand)
    }

    /// The feeds that were added last are taken for the cause. If they are not, the next verdict reaches the others.
    private mutating func noteCongestion(at now: Instant) {
        let established = table.load(atStep: step.count) { $0.hasBeenOnTime && !$0.demand.reason.isBrief }
        let hasAdditions =
            established < table.load(atStep: step.count) && now >= drainDeadline + Self.drainTime
        var floor = hasAdditions ? established : 0
        // Pages acknowledge whole chunks, so little seems to arrive while large keyframes are on their way.
        if table.feeds.keys.contains(where: { table.meter(of: $0).isInBurst(at: now) }) {
            floor = max(floor, established * Self.keptPercentInBurst / 100)
        }
        estimate.noteCongestion(deliveryRate: table.deliveryRate(at: now), floor: floor, at: now)
        drainDeadline = now + Self.drainTime
        fullDeadline = now + Self.fullTime
    }

    /// Withdraws the feeds that do not fit, and grants those that do. Returns whether it has granted any.
    private mutating func allocate(_ demands: [FeedDemand], isCongested: Bool, at now: Instant) -> Bool {
        // A feed that is on time stays, also when the stream's rate rises above what was measured.
        let carried = estimate.ceiling.map { isCongested ? $0 : max($0, table.load(atStep: step.count)) }
        let keptRate = min(limit ?? .max, carried ?? .max)
        let established = table.load(atStep: step.count) {
            $0.isEstablished(at: now) && !$0.demand.reason.isBrief
        }
        var load = 0
        // The same, with the higher renditions that feeds have until their next keyframe.
        var presentLoad = 0
        var briefCount = table.feeds.values.count(where: \.demand.reason.isBrief)
        var hasGranted = false
        for demand in demands {
            let rate = demand.rate(atStep: step.count)
            let isFirst = demand.page == firstPage
            if table.feeds[demand.page] != nil {
                if !isFirst, load + rate > keptRate {
                    table.feeds[demand.page] = nil
                    continue
                }
            } else {
                let allowed =
                    switch demand.reason {
                    case .noParent, .slowLink: budget ?? max(safeRate, established + max(established, rate))
                    case .gap: briefCount < BrowserDirector.childLimit ? safeRate - rate : 0
                    case .start: briefCount == 0 ? safeRate - rate : 0
                    }
                guard isFirst || now >= drainDeadline && presentLoad + rate <= allowed else { continue }
                var feed = FeedTable.Feed(demand: demand, grantedAt: now)
                if demand.reason.isBrief || (isFirst ? limit : budget) != nil {
                    // The backlog must pass within a second.
                    feed.ageLimit = .milliseconds(
                        Int64(max(500, (safeRate - presentLoad - rate) * 1000 / rate)))
                }
                table.feeds[demand.page] = feed
                if demand.reason.isBrief { briefCount += 1 }
                hasGranted = true
            }
            load += rate
            presentLoad += max(rate, demand.measuredRate ?? 0)
        }
        return hasGranted
    }
}
