import FreshetCore
import FreshetWire

/// How good a parent a member is, by its own reception and by its children's reports.
package struct MemberReputation: Sendable {
    /// Packets in time at its children; a moving average.
    package private(set) var deliveredPerMille: Int32 = 1000
    /// It has received well for some time.
    var isStable = false
    /// Until then it gets no new children.
    var suspendedUntil: Instant?
    private(set) var lastComplaint: (by: MemberID, at: Instant)?
    private var goodSince: Instant?

    func isSuspended(now: Instant) -> Bool { suspendedUntil.map { $0 > now } ?? false }

    mutating func note(deliveredPerMille sample: Int32) {
        deliveredPerMille += (sample - deliveredPerMille) / 8
    }

    /// It receives well. True once it has done so for `interval`.
    mutating func noteGoodReport(stableAfter interval: Nanoseconds, now: Instant) -> Bool {
        let since = goodSince ?? now
        goodSince = since
        guard now - since >= interval else { return false }
        isStable = true
        return true
    }

    mutating func noteBadReport() { goodSince = nil }

    /// `child` is not served. True if that suspends the member, which takes two different children.
    mutating func noteComplaint(by child: MemberID, _ configuration: CoordinatorConfiguration, now: Instant)
        -> Bool
    {
        defer { lastComplaint = (child, now) }
        guard let last = lastComplaint, last.by != child, now - last.at <= configuration.complaintInterval
        else {
            return false
        }
        suspendedUntil = now + configuration.convictionInterval
        deliveredPerMille /= 2
        (isStable, goodSince) = (false, nil)
        return true
    }
}
