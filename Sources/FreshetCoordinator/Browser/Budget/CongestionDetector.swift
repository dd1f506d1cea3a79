internal import FreshetCore

/// Tells a congested uplink from a slow viewer, by which of a site's feeds fall behind.
struct CongestionDetector {
    /// What the feeds show.
    struct Verdict {
        var isCongested = false
        /// A page that may be slow itself, and holds up others.
        var slowRoot: BrowserDirector.PageID?
    }

    /// A site's only feed is congested when it is still late after this time, in which another root has been tried.
    private static let confirmationTime = Nanoseconds.seconds(3)
    private static let replacementDelay = Nanoseconds.milliseconds(500)
    /// A root is replaced once in this time, unless one has been on time in between.
    private static let replacementInterval = Nanoseconds.seconds(30)

    /// Since when roots have been falling behind, and when one last was.
    private var lateness: (start: Instant, last: Instant)?
    private var replacementDeadline = Instant.zero

    mutating func judge(_ table: FeedTable, at now: Instant) -> Verdict {
        let measured = table.feeds.values.filter { table.meter(of: $0.demand.page).hasRecentSample(at: now) }
        let behind = measured.filter { table.meter(of: $0.demand.page).isFallingBehind(at: now) }
        let queued = measured.filter { table.meter(of: $0.demand.page).hasStandingQueue(at: now) }
        // A feed that has never been on time may be that of a slow viewer.
        if !behind.isEmpty, queued.count >= 2,
            2 * queued.count(where: \.hasBeenOnTime) >= measured.count(where: \.hasBeenOnTime)
        {
            lateness = nil
            replacementDeadline = max(replacementDeadline, now + Self.confirmationTime * 2)
            return Verdict(isCongested: true)
        }
        if measured.contains(where: {
            $0.demand.viewerCount > 1 && $0.hasBeenOnTime && table.isOnTime($0.demand.page, at: now)
        }) {
            replacementDeadline = min(replacementDeadline, now + Self.confirmationTime)
        }
        guard let root = behind.filter({ $0.demand.viewerCount > 1 }).map(\.demand.page).min() else {
            return Verdict()
        }
        let start = lateness.flatMap { now - $0.last < Self.confirmationTime ? $0.start : nil } ?? now
        lateness = (start, now)
        if now >= replacementDeadline, now - start >= Self.replacementDelay {
            replacementDeadline = now + Self.replacementInterval
            return Verdict(slowRoot: root)
        }
        let isAnyOnTime = measured.contains { $0.hasBeenOnTime && table.isOnTime($0.demand.page, at: now) }
        // A feed of a lower rendition can stay on time on a full link.
        return Verdict(isCongested: now - start >= Self.confirmationTime * (isAnyOnTime ? 2 : 1))
    }
}
