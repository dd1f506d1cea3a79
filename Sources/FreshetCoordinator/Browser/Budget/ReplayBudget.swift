package import FreshetCore

/// A page's need for a replay.
package struct ReplayDemand: Equatable, Sendable {
    /// The bytes a second of its chunks.
    let rate: Int
    /// How far the chunks that it has been sent are ahead of its picture.
    let lead: Nanoseconds

    /// The need of a page that has these.
    package init(rate: Int, lead: Nanoseconds) {
        self.rate = max(1, rate)
        self.lead = lead
    }
}

/// Whether a page may have its replay.
package enum ReplayGrant: Equatable, Sendable {
    case waiting, refused
    /// No chunk follows once the connection has carried so many bytes of chunks and padding.
    case granted(byteLimit: Int)
}

/// Gives a site's replays what its live feeds leave of the uplink. Rates are in bytes a second.
///
/// A replay has few bytes in flight, so it cannot build a queue, and none while the live feeds have one.
struct ReplayBudget {
    typealias PageID = BrowserDirector.PageID

    private struct Replay {
        var demand: ReplayDemand
        let requestedAt: Instant
        var grantedAt: Instant?
        var isRefused = false
        /// When it was granted, or last had the least lead.
        var suppliedAt = Instant.zero
        /// How many bytes its connection may have carried by the site's limit; `nil` without one.
        var creditLimit: Int?
    }

    /// A page that has waited so long is refused.
    private static let waitingTime = Nanoseconds.seconds(2)
    /// A replay that stays below the least lead for so long does not fit.
    private static let starvingTime = Nanoseconds.seconds(6)
    private static let leastLead = Nanoseconds.seconds(1)
    /// One that has gained this lead has shown that there is capacity for more.
    private static let provingLead = Nanoseconds.seconds(4)
    /// After one has not fitted, their number does not grow again for so long.
    private static let backOffTime = Nanoseconds.seconds(20)
    /// Twice the bytes after which a page acknowledges a replay.
    private static let leastWindow = 16 << 10

    private var replays: [PageID: Replay] = [:]
    private var isHeld = false
    private var backOff = (count: 0, deadline: Instant.zero)
    private var updatedAt = Instant.zero

    var isEmpty: Bool { replays.isEmpty }

    func isGranted(_ page: PageID) -> Bool { replays[page]?.grantedAt != nil }

    /// Notes what `page` needs; `nil` for no replay. Returns true for a new request.
    mutating func note(_ demand: ReplayDemand?, of page: PageID, at now: Instant) -> Bool {
        let former = replays[page]
        replays[page] = demand.map { former ?? Replay(demand: $0, requestedAt: now) }
        guard let demand else { return false }
        replays[page]?.demand = demand
        if demand.lead >= Self.leastLead { replays[page]?.suppliedAt = now }
        return former == nil
    }

    func grant(of page: PageID, _ meter: FeedMeter, at now: Instant) -> ReplayGrant {
        guard let replay = replays[page], !replay.isRefused else { return .refused }
        guard replay.grantedAt != nil else { return .waiting }
        if isHeld { return .granted(byteLimit: 0) }
        // That is enough for twice the speed.
        let duration = meter.hasRecentSample(at: now) ? .milliseconds(100) + meter.roundTrip * 5 / 2 : .zero
        let window = max(Self.leastWindow, FeedMeter.byteCount(at: replay.demand.rate, in: duration))
        return .granted(byteLimit: min(meter.receivedByteCount + window, replay.creditLimit ?? .max))
    }

    /// Refuses all replays. Returns true if any was granted.
    @discardableResult
    mutating func withdrawAll() -> Bool {
        let hasGranted = replays.values.contains { $0.grantedAt != nil }
        for page in Array(replays.keys) { refuse(page) }
        return hasGranted
    }

    /// Shares `spareRate` among the replays; `nil` where no limit is known. They wait while the live feeds `areLate`.
    mutating func update(_ table: FeedTable, spareRate: Int?, areLate: Bool, at now: Instant) {
        isHeld = areLate
        var granted = replays.compactMap { page, replay in replay.grantedAt.map { ($0, page) } }.sorted(by: <)
            .map(\.1)
        // A page that changes to a replay gives up its own copy.
        func cost(_ page: PageID) -> Int {
            let own = table.feeds[page]?.demand
            return (replays[page]?.demand.rate ?? 0) - (own?.viewerCount == 1 ? own?.presentRate ?? 0 : 0)
        }
        var load = granted.reduce(0) { $0 + cost($1) }
        while load > spareRate ?? .max, let newest = granted.popLast() {
            load -= cost(newest)
            refuse(newest)
        }
        withdrawStarving(among: &granted, hasLiveFeeds: !table.feeds.isEmpty, at: now)
        let waiting = replays.filter { $1.grantedAt == nil && !$1.isRefused }.map { ($1.requestedAt, $0) }
        for (requestedAt, page) in waiting.sorted(by: <) {
            if !isHeld, load + cost(page) <= spareRate ?? .max, mayAdd(to: granted, at: now) {
                replays[page]?.grantedAt = now
                replays[page]?.suppliedAt = now
                load += cost(page)
                granted.append(page)
            } else if now - requestedAt >= Self.waitingTime {
                refuse(page)
            }
        }
        addCredit(to: granted, table, spareRate: spareRate, at: now)
    }

    private mutating func refuse(_ page: PageID) {
        replays[page]?.grantedAt = nil
        replays[page]?.isRefused = true
    }

    /// Withdraws the newest replay that does not get its rate. One that is alone on the uplink may take its time.
    private mutating func withdrawStarving(among granted: inout [PageID], hasLiveFeeds: Bool, at now: Instant)
    {
        let starving = granted.filter { now - (replays[$0]?.suppliedAt ?? now) >= Self.starvingTime }
        guard let newest = starving.last, hasLiveFeeds || starving.count > 1 else { return }
        refuse(newest)
        granted.removeAll { $0 == newest }
        backOff = (granted.count, now + Self.backOffTime)
        for page in starving { replays[page]?.suppliedAt = now - Self.starvingTime / 2 }
    }

    /// As in slow start, each replay that has gained its lead lets another begin.
    private func mayAdd(to granted: [PageID], at now: Instant) -> Bool {
        if now < backOff.deadline, granted.count >= backOff.count { return false }
        let all = granted.compactMap { replays[$0] }
        let provenCount = all.count { $0.demand.lead >= Self.provingLead }
        // An older one without a lead may have a slow line of its own.
        let newCount = all.count {
            $0.demand.lead < Self.provingLead && now - ($0.grantedAt ?? now) <= Self.starvingTime
        }
        return newCount < max(1, provenCount)
    }

    /// Paces the replays so that together they stay within `spareRate`. Each can save up for a second.
    private mutating func addCredit(
        to granted: [PageID], _ table: FeedTable, spareRate: Int?, at now: Instant
    ) {
        let elapsed = min(now - exchange(&updatedAt, with: now), .seconds(1))
        let load = granted.reduce(0) { $0 + (replays[$1]?.demand.rate ?? 0) }
        for page in granted {
            guard let replay = replays[page], let spareRate else {
                replays[page]?.creditLimit = nil
                continue
            }
            let meter = table.meter(of: page)
            let sentCount = meter.receivedByteCount + meter.unacknowledgedByteCount
            let rate = replay.demand.rate + max(0, spareRate - load) / granted.count
            let limit = (replay.creditLimit ?? sentCount) + FeedMeter.byteCount(at: rate, in: elapsed)
            replays[page]?.creditLimit = min(limit, sentCount + rate)
        }
    }
}
