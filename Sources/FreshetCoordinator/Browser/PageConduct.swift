import FreshetWire
internal import FreshetCore

/// What has gone wrong with one page, and what it may do because of that.
struct PageConduct {
    /// After so many links in a row that did not connect, a page stays on the gateway.
    private static let attemptLimit = 3
    /// The longest suspension. A fault is forgotten after twice this time.
    private static let suspensionLimit = Nanoseconds.seconds(300)

    /// Links in a row that did not connect.
    var failedAttemptCount = 0
    /// Links in a row to its children that did not connect.
    var failedChildCount = 0
    /// It has sent a child a chunk that the gateway had not signed, or one chunk twice.
    var hasForged = false
    /// One of its links has opened.
    var hasLinked = false
    /// The gateway has missed its last report.
    var isSilent = false
    private var faultCount = 0
    private var lastFault = Instant.zero
    private var leafDeadline: Instant?
    private var absenceDeadline: Instant?
    private var complaints = RateLimit(interval: .seconds(60), burst: 3)

    /// True when it may be in a tree.
    var mayJoin: Bool { absenceDeadline == nil && failedAttemptCount < PageConduct.attemptLimit }

    /// True when it may have children.
    var mayForward: Bool { leafDeadline == nil && !hasForged }

    var reliability: SiteForest.Reliability {
        if isSilent || failedAttemptCount > 0 { return .doubtful }
        return hasLinked && failedChildCount == 0 ? .proven : .unknown
    }

    /// Ends its suspensions, and allows one more attempt at a link.
    mutating func allowRetry() {
        leafDeadline = nil
        absenceDeadline = nil
        failedAttemptCount = min(failedAttemptCount, PageConduct.attemptLimit - 1)
    }

    /// Counts a complaint of this page. False when it complains so often that the fault is more likely its own.
    mutating func isBelieved(at now: Instant) -> Bool { complaints.take(at: now) }

    /// It has failed a child, and has none for a while.
    mutating func suspendForwarding(at now: Instant) {
        leafDeadline = now + suspension(.seconds(30), at: now)
    }

    /// It is at fault as a child, or does not answer. It stays on the gateway for a while, and returns as a leaf.
    mutating func suspend(at now: Instant) {
        let duration = suspension(.seconds(2), at: now)
        absenceDeadline = now + duration
        leafDeadline = max(leafDeadline ?? now, now + duration + .seconds(10))
    }

    /// It is frozen or cut off. It stays out of the trees until its next report, and returns as a leaf.
    mutating func suspendUntilReport(at now: Instant) {
        absenceDeadline = max(absenceDeadline ?? now, now)
        suspendForwarding(at: now)
    }

    /// Ends the suspensions that are over. Returns whether there were any.
    mutating func expire(at now: Instant) -> Bool {
        let before = (leafDeadline, absenceDeadline)
        if leafDeadline ?? now <= now { leafDeadline = nil }
        if absenceDeadline ?? now <= now { absenceDeadline = nil }
        return before != (leafDeadline, absenceDeadline)
    }

    /// `first`, doubled for each recent fault.
    private mutating func suspension(_ first: Nanoseconds, at now: Instant) -> Nanoseconds {
        if now - lastFault > PageConduct.suspensionLimit * 2 { faultCount = 0 }
        defer { (faultCount, lastFault) = (faultCount + 1, now) }
        return min(first.doubled(times: min(faultCount, 8)), PageConduct.suspensionLimit)
    }
}
