import FreshetCore
import FreshetWire

/// A member as a child on trial, and the parents that have failed it.
struct MemberTrial: Sendable {
    /// A parent reports the result of a trial within this time, while the stream flows.
    private static let resultTimeout = Nanoseconds.seconds(5)
    /// A child that has missed the refusal names its former parent until that link times out.
    private static let dropInterval = Nanoseconds.seconds(8)
    /// For so long after a slow parent, the member prefers a proven one.
    private static let cautionInterval = Nanoseconds.seconds(30)
    /// A site that it could not reach is ruled out for the first time, and is the last choice for the second.
    private static let unreachableIntervals = (
        excluded: Nanoseconds.seconds(4), avoided: Nanoseconds.seconds(120)
    )
    private static let unreachableLimit = 64

    /// The member can test its own uplink.
    var testsUplink = false
    /// The stripes on which it is on trial at its parent.
    var stripes = StripeSet()
    /// Those of them on which it has passed the first part of the trial.
    var passedStripes = StripeSet()
    /// It has waited for a parent when the stream began.
    var hasWaited = false
    /// It has been refused a parent, and has not received well since.
    var isUnserved = false
    /// Until then it takes no other member's slot, because its last attempt has failed.
    var displacementDeadline = Instant.zero
    /// When its last padding test began, and whether that still runs.
    var paddedAt = Instant.zero
    var isPadding = false
    /// The member that has taken its slot without a proven uplink, and has become its parent.
    var displacer: (member: MemberID, at: Instant)?
    /// Until then it keeps its slot, because it could not reach the member that had taken that.
    var keepsSlotUntil = Instant.zero
    /// What it was last told about its lack of a parent.
    var reportedCause: StarvationCause?
    private var startedAt: Instant?
    private var drop: (parent: MemberID, at: Instant)?
    private var slowParentAt: Instant?
    private var unreachable: [(site: SiteID, at: Instant)] = []

    mutating func begin(on stripe: Int, now: Instant) {
        stripes.insert(StripeSet(stripe))
        passedStripes.subtract(StripeSet(stripe))
        startedAt = now
    }

    /// True while the first result of its trial on `stripe` is expected. No trial advances unless the stream `flows`.
    func isPending(on stripe: Int, flows: Bool, now: Instant) -> Bool {
        stripes.has(stripe) && !passedStripes.has(stripe)
            && (!flows || startedAt.isWithin(Self.resultTimeout, before: now))
    }

    mutating func noteDrop(by parent: MemberID, now: Instant) { drop = (parent, now) }

    mutating func noteParent(_ parent: MemberID) {
        if drop?.parent == parent { drop = nil }
    }

    func wasDropped(by parent: MemberID, now: Instant) -> Bool {
        drop.map { $0.parent == parent && now - $0.at < Self.dropInterval } ?? false
    }

    mutating func noteFailedDisplacement(now: Instant) {
        keepsSlotUntil = now + Self.unreachableIntervals.avoided
    }

    mutating func noteSlowParent(now: Instant) { slowParentAt = now }

    func hadSlowParent(now: Instant) -> Bool { slowParentAt.isWithin(Self.cautionInterval, before: now) }

    mutating func noteUnreachable(_ site: SiteID, now: Instant) {
        unreachable.removeAll { $0.site == site }
        if unreachable.count == Self.unreachableLimit { unreachable.removeFirst() }
        unreachable.append((site, now))
    }

    /// True if it has lately found no route to some site.
    func isCutOff(now: Instant) -> Bool { unreachable.last.map { avoids($0.site, now: now) } ?? false }

    func excludes(_ site: SiteID?, now: Instant) -> Bool {
        unreachable.contains { $0.site == site && now - $0.at < Self.unreachableIntervals.excluded }
    }

    func avoids(_ site: SiteID?, now: Instant) -> Bool {
        unreachable.contains { $0.site == site && now - $0.at < Self.unreachableIntervals.avoided }
    }
}
