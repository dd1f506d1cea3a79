internal import FreshetCore

/// Grants the copies that enter one site, for all channels together. Rates are in bytes a second.
///
/// Every page gets its copy until a limit is stated, or an experiment has shown that fewer copies help. Copies that serve
/// more pages come first, then those that are healthy, and then those that were granted earlier. Replays come last.
struct SiteBudget {
    typealias PageID = BrowserDirector.PageID

    /// What follows from an update, beside the grants.
    struct Actions {
        var padding: [(page: PageID, byteCount: Int)] = []
        var slowRoot: PageID?
        var hasNewGrants = false
    }

    /// After congestion, feeds have so long to settle before they are judged again.
    private static let settlingTime = Nanoseconds.seconds(2)
    /// The uplink counts as full for so long after congestion.
    private static let fullTime = Nanoseconds.seconds(10)
    /// While a feed is on trial, at most so much of its stream may wait in queues.
    private static let trialWindow = Nanoseconds.milliseconds(600)
    /// The same for any feed on an uplink that has been congested. A feed cannot skip what a proxy holds.
    private static let limitedWindow = Nanoseconds.seconds(2)

    var limit = StatedLimit()
    var table = FeedTable()
    var replays = ReplayBudget()
    private(set) var step = SiteStep()
    private(set) var state = UplinkState.open
    private var estimate = UplinkEstimate()
    private var detector = CongestionDetector()
    private var probes = ProbeSchedule()
    private var briefFeeds = BriefFeedGate()
    /// The experiment that is under way, and the estimate to restore if it fails.
    private var pending: (experiment: WithdrawalExperiment, estimate: UplinkEstimate)?
    /// The page whose feed comes before all others.
    private var firstPage: PageID?
    /// What all pages need at the present step; `nil` where a tree would be put at risk for other copies.
    private var need: Int? = 0
    /// The load after the last update. A root that has been removed since leaves its share to its successor.
    private var formerLoad = 0
    private var settlingDeadline = Instant.zero
    private var fullDeadline = Instant.zero

    /// What feeds may use by measurement; `nil` while the uplink has not been congested.
    private var ceiling: Int? { estimate.ceiling(for: need ?? .max) }
    private var budget: Int? { [limit.rate, ceiling].compactMap { $0 }.min() }

    mutating func noteReceived(_ total: Int, by page: PageID, at now: Instant) {
        estimate.noteBurst(rate: table.noteReceived(total, by: page, isFull: state == .full, at: now))
    }

    /// What `page` may be sent; `nil` for nothing. One that `isContinuing` lacks only the newest chunks.
    func grant(of page: PageID, isContinuing: Bool, at now: Instant) -> FeedGrant? {
        guard let feed = table.feeds[page] else { return nil }
        var grant = FeedGrant()
        guard feed.startedAt != nil else {
            if !isContinuing || feed.demand.viewerCount == 1 { grant.ageLimit = feed.ageLimit }
            return grant
        }
        let isOnTrial = table.feeds.count > 1 && page != firstPage && feed.isOnTrial(at: now)
        if isOnTrial || ceiling != nil {
            let meter = table.meter(of: page)
            // A stream's rate can jump, as when slides give way to a video.
            let rate = max(feed.demand.presentRate, isOnTrial ? 0 : (ceiling ?? 0) / table.feeds.count)
            let duration = isOnTrial ? Self.trialWindow : Self.limitedWindow
            grant.byteLimit = meter.receivedByteCount + meter.window(rate: rate, duration: duration, at: now)
        }
        return grant
    }

    /// Shares the budget among `demands`. Any other page loses its feed.
    mutating func update(_ demands: [FeedDemand], at now: Instant) -> Actions {
        let allowsBrief = briefFeeds.isOpen(table, firstPage: firstPage, isLimited: ceiling != nil, at: now)
        let demands = adopt(demands.filter { allowsBrief || !$0.reason.isBrief }, at: now)
        // A page whose link is still opening does not displace the feed that its parent may have.
        let eligible = demands.filter { $0.reason != .slowLink || table.feeds[$0.page] != nil }
        firstPage = eligible.first { !$0.reason.isBrief }?.page
        let lasting = demands.filter(\.isLasting)
        let risksTree = lasting.count > 1 && lasting.contains { $0.viewerCount > 1 }
        need = risksTree ? nil : lasting.reduce(0) { $0 + $1.rate(atStep: step.count) }
        let hasProof = concludeExperiment(at: now)

        var actions = Actions()
        if pending == nil, now >= settlingDeadline {
            switch detector.judge(table, isMeasured: ceiling != nil, at: now) {
            case .congested where replays.withdrawAll(): settlingDeadline = now + Self.settlingTime
            case .congested(let behind): beginExperiment(for: behind, among: demands, at: now)
            case .slowRoot(let page): actions.slowRoot = page
            case nil: break
            }
        }
        if pending == nil {
            let isOverLimit = table.load(atStep: step.count, where: \.demand.isLasting) > limit.maximum
            let isWaiting = lasting.contains { table.feeds[$0.page] == nil }
            step.update(
                lasting, budget: budget, isOverloaded: isOverLimit || hasProof, isWaiting: isWaiting, at: now)
        }
        // Feeds stay when the stream's rate rises above the ceiling, but they give way to those of a higher rank.
        let keptRate = ceiling.map { max($0, formerLoad, table.load(atStep: step.count)) } ?? .max
        actions.hasNewGrants = admit(demands, at: now)
        limit.note(load: table.load(atStep: step.count, where: \.demand.isLasting), at: now)
        withdraw(demands, beyond: min(keptRate, limit.maximum)) { [step] in $0.rate(atStep: step.count) }
        formerLoad = table.load(atStep: step.count)

        let wanted = lasting.reduce(0) { $0 + $1.rate(atStep: 0) }
        let isShort = budget != nil && table.load(atStep: step.count, where: \.demand.isLasting) < wanted
        estimate.update(table, holdsBack: isShort, at: now)
        updateReplays(isShort: isShort, at: now)
        // The uplink is not called full before the proof.
        guard pending == nil else { return actions }
        if isShort { fullDeadline = max(fullDeadline, now + Self.settlingTime) }
        state = now < fullDeadline ? .full : ceiling == nil ? .open : .limited
        actions.padding = probe(for: isShort ? wanted : 0, among: lasting, at: now)
        return actions
    }

    /// Replays get nothing while a live page waits or has stepped down for the uplink.
    private mutating func updateReplays(isShort: Bool, at now: Instant) {
        if replays.isEmpty { return }
        if isShort || pending != nil || now < fullDeadline { replays.withdrawAll() }
        let lateCount = table.viewerCount { !detector.isExempt($0) && table.isQueueing($0, at: now) }
        replays.update(
            table, spareRate: budget.map { $0 - table.load(atStep: step.count) },
            areLate: lateCount > 0 && 2 * lateCount >= table.viewerCount(), at: now)
    }

    /// Gives the feeds their present demands, and returns all demands in the order in which they are served.
    private mutating func adopt(_ demands: [FeedDemand], at now: Instant) -> [FeedDemand] {
        let former = exchange(&table.feeds, with: [:])
        let ranked = demands.map { demand in
            var feed = former[demand.page]
            feed?.demand = demand
            table.feeds[demand.page] = feed
            let isProven = table.healthySince(demand.page, at: now).map { now - $0 >= .seconds(1) } ?? false
            // A page that is slow for reasons of its own comes even after those that wait.
            let health = isProven ? 0 : detector.isExempt(demand.page) ? 2 : 1
            let rank = (
                demand.reason.isBrief ? 1 : 0, -demand.viewerCount, health,
                feed?.grantedAt.nanoseconds ?? .max, demand.page
            )
            return (rank: rank, demand: demand)
        }
        return ranked.sorted { $0.rank < $1.rank }.map(\.demand)
    }

    /// Cuts the load to what arrives. One of the feeds that are `behind` stays in any case, to show whether that helps.
    private mutating func beginExperiment(
        for behind: Set<PageID>, among demands: [FeedDemand], at now: Instant
    ) {
        let former = estimate
        let fed = demands.filter { table.feeds[$0.page] != nil }
        estimate.noteCongestion(capacity: table.backloggedRate(at: now), at: now)
        // Pages without peers step down by themselves, so their site does that only after the proof.
        let hasTree = fed.contains { $0.viewerCount > 1 && behind.contains($0.page) }
        if hasTree {
            let lasting = demands.filter(\.isLasting)
            step.update(lasting, budget: budget, isOverloaded: true, isWaiting: false, at: now)
        }
        // A lower rendition begins only at the next keyframe, so the present rates count.
        let sparedCount = fed.prefix { !behind.contains($0.page) }.count + 1
        let sparedLoad = fed.prefix(sparedCount).reduce(0) { $0 + $1.presentRate }
        let keptLoad = max(ceiling ?? 0, sparedLoad, (estimate.capacity ?? 0) * 9 / 10)
        withdraw(demands, beyond: keptLoad, counting: \.presentRate)
        let withdrawn = fed.filter { table.feeds[$0.page] == nil }
        // If a tree's only feed is behind, its root has been replaced in vain.
        if withdrawn.isEmpty, hasTree { return noteCongestion(at: now) }
        let kept = fed.filter { table.feeds[$0.page] != nil && behind.contains($0.page) }
        if withdrawn.isEmpty {
            // All fit, so those that are far behind are slow for reasons of their own.
            estimate = former
            return excuse(kept.map(\.page).filter { table.meter(of: $0).isLate }, withdrawn: [], at: now)
        }
        pending = (WithdrawalExperiment(table, kept: kept, withdrawn: withdrawn, at: now), former)
    }

    /// Ends the experiment if it has a result. Returns whether it has shown a shared bottleneck.
    private mutating func concludeExperiment(at now: Instant) -> Bool {
        guard let result = pending?.experiment.advance(table, capacity: estimate.capacity ?? 0, at: now),
            let ended = pending.take()
        else { return false }
        switch result {
        case .helped:
            detector.noteProof()
            noteCongestion(at: now)
        case .inconclusive:
            estimate = ended.estimate
            settlingDeadline = now + Self.settlingTime
        case .didNotHelp:
            estimate = ended.estimate
            excuse(
                ended.experiment.kept.map(\.page), withdrawn: ended.experiment.withdrawn.map(\.page), at: now)
        }
        return result == .helped
    }

    /// The feeds that were `kept` and `withdrawn` do not slow each other. The next experiment keeps other feeds.
    private mutating func excuse(_ kept: [PageID], withdrawn: [PageID], at now: Instant) {
        if kept.isEmpty { return }
        detector.exempt(kept + withdrawn, at: now)
        for page in kept { table.feeds[page]?.grantedAt = now + .seconds(1) }
    }

    private mutating func noteCongestion(at now: Instant) {
        probes.noteCongestion(at: now)
        settlingDeadline = now + Self.settlingTime
        fullDeadline = now + Self.fullTime
    }

    /// Probes for the `wanted` rate if the ceiling is below it, and returns the padding to send.
    private mutating func probe(for wanted: Int, among lasting: [FeedDemand], at now: Instant)
        -> [(page: PageID, byteCount: Int)]
    {
        let goal = min(wanted * (step.count > 0 ? SiteStep.marginPercent : 100) / 100, limit.maximum)
        guard let ceiling, ceiling < goal else {
            probes.cancel()
            return []
        }
        let load = table.load(atStep: step.count)
        let shortfall = goal * 100 / UplinkEstimate.usablePercent - min(load, goal)
        let waiting = lasting.map(\.page).filter { table.feeds[$0] == nil }
        let rates = ProbeSchedule.Rates(
            load: load, ceiling: ceiling, shortfall: shortfall, burst: estimate.burstRate)
        return probes.advance(table, waiting: waiting, rates: rates, at: now)
    }

    /// Withdraws the feeds that do not fit in `rate` when each has its `cost`, except the first.
    private mutating func withdraw(
        _ demands: [FeedDemand], beyond rate: Int, counting cost: (FeedDemand) -> Int
    ) {
        var left = rate
        for demand in demands where table.feeds[demand.page] != nil {
            if demand.page == firstPage || cost(demand) <= left {
                left -= cost(demand)
            } else {
                table.feeds[demand.page] = nil
            }
        }
    }

    /// Grants the feeds that fit. Returns whether there were any.
    private mutating func admit(_ demands: [FeedDemand], at now: Instant) -> Bool {
        guard demands.count > table.feeds.count else { return false }
        // More feeds would spoil an experiment, or keep a tree from catching up on a full uplink.
        let isPaused = pending != nil || ceiling != nil && table.isTreeCatchingUp(at: now)
        var ramp = AdmissionRamp(table, ignoring: detector.isExempt, at: now)
        // The load with the higher renditions that feeds have until their next keyframe.
        var load = 0
        let usableLimit = limit.admissionRate(at: now)
        let isFirstFeedPrompt =
            firstPage.map { table.isHealthy($0, at: now) && !table.meter(of: $0).hasQueue } ?? true
        var hasGranted = false
        for demand in demands {
            let rate = demand.rate(atStep: step.count)
            if table.feeds[demand.page] == nil {
                var feed = FeedTable.Feed(demand: demand, grantedAt: now)
                let spareRate = (budget ?? estimate.burstRate) - load - rate
                if demand.page != firstPage {
                    if isPaused || table.awaitsBacklog(demand, at: now) { continue }
                    // The link may be slow because of the queue that the first feed's backlog causes.
                    if demand.reason == .slowLink, !isFirstFeedPrompt { continue }
                    if demand.reason.isBrief {
                        feed.ageLimit = briefFeeds.ageLimit(table, rate: rate, spareRate: spareRate)
                        if feed.ageLimit == nil { continue }
                    } else if budget == nil {
                        guard detector.isExempt(demand.page) || ramp.admit() else { continue }
                    } else if spareRate < 0 || load + rate > usableLimit {
                        continue
                    }
                }
                table.feeds[demand.page] = feed
                hasGranted = true
            }
            load += max(rate, demand.measuredRate ?? 0)
        }
        return hasGranted
    }
}
