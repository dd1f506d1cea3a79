internal import FreshetCore

/// What the gateway has learned of a site's uplink. Rates are in bytes a second.
struct UplinkEstimate {
    typealias PageID = BrowserDirector.PageID

    /// Feeds may use so much of what a full link has delivered. The rest drains its queue after a keyframe.
    private static let usablePercent = 85
    /// A ceiling that has held nobody back for so long is forgotten.
    private static let lifetime = Nanoseconds.seconds(120)
    private static let firstProbeWait = Nanoseconds.seconds(3)
    private static let longestProbeWait = Nanoseconds.seconds(12)

    /// What feeds may use; `nil` while the link has not been full.
    private(set) var ceiling: Int?
    /// The highest rate of a burst since the link was last full.
    private(set) var burstRate = 0
    private var probe: UplinkProbe?
    private var probeWait = UplinkEstimate.firstProbeWait
    private var probeDeadline = Instant.zero
    private var expiry = Instant.zero

    mutating func noteBurst(rate: Int) { burstRate = max(burstRate, rate) }

    /// The link is full, and delivers `deliveryRate`. It is known to carry `floor`.
    mutating func noteCongestion(deliveryRate: Int, floor: Int, at now: Instant) {
        self = UplinkEstimate()
        ceiling = max(floor, deliveryRate * Self.usablePercent / 100)
        probeDeadline = now + probeWait
        expiry = now + Self.lifetime
    }

    /// Nobody is held back.
    mutating func noteSufficient(at now: Instant) {
        probe = nil
        if now >= expiry { ceiling = nil }
    }

    /// The feeds have changed.
    mutating func cancelProbe(at now: Instant) {
        if probe.take() != nil { probeDeadline = now + .seconds(1) }
    }

    /// Probes for `need` when that is due, and returns the padding to send. `waiting` is the first page without a feed.
    mutating func probe(for need: Int, _ table: FeedTable, load: Int, waiting: PageID?, at now: Instant)
        -> [(page: PageID, byteCount: Int)]
    {
        guard let ceiling, ceiling < need else { return [] }
        expiry = now + Self.lifetime
        if probe == nil, now >= probeDeadline {
            var receivers = table.feeds.keys.filter { table.isOnTime($0, at: now) }.sorted()
            // The only feed may be that of a slow viewer.
            let isSlow = table.feeds.allSatisfy {
                $1.demand.viewerCount == 1 && table.meter(of: $0).isFallingBehind(at: now)
            }
            if isSlow, let waiting { receivers = [waiting] }
            if !receivers.isEmpty { probe = UplinkProbe(receivers: receivers, load: load, at: now) }
        }
        guard var current = probe.take() else { return [] }
        if let byteCount = current.advance(table, goal: need * 101 / Self.usablePercent, at: now) {
            probe = current
            return byteCount == 0 ? [] : current.receivers.map { ($0, byteCount) }
        }
        self.ceiling = max(ceiling, current.deliveryRate * Self.usablePercent / 100)
        probeWait = current.hasMetLimit ? min(probeWait * 2, Self.longestProbeWait) : Self.firstProbeWait
        probeDeadline = now + probeWait
        return []
    }
}
