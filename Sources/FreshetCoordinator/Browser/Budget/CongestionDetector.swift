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
        let onTime = measured.filter { $0.hasBeenOnTime && table.isOnTime($0.demand.page, at: now) }.map(
            \.demand.viewerCount)
        if onTime.contains(where: { $0 > 1 }) {
            replacementDeadline = min(replacementDeadline, now + Self.confirmationTime)
        }
        guard
            let root = behind.map(\.demand).max(by: { ($0.viewerCount, $0.page) < ($1.viewerCount, $1.page) }
            ),
            root.viewerCount > 1
        else { return Verdict() }
        let start = lateness.flatMap { now - $0.last < Self.confirmationTime ? $0.start : nil } ?? now
        lateness = (start, now)
        if now >= replacementDeadline, now - start >= Self.replacementDelay {
            replacementDeadline = now + Self.replacementInterval
            return Verdict(slowRoot: root.page)
        }
        // A feed of a lower rendition can stay on time on a full link, so the greater number of viewers decides.
        guard root.viewerCount > onTime.reduce(0, +) else { return Verdict() }
        return Verdict(isCongested: now - start >= Self.confirmationTime * (onTime.isEmpty ? 1 : 2))
    }
}
