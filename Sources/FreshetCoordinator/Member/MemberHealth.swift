import FreshetCore
import FreshetWire

/// What a member's reports, and those of its children, say of its links.
struct MemberHealth: Sendable {
    /// A child that loses packets on one stripe.
    struct LossyChild: Sendable {
        var member: MemberID
        var stripeReport: StripeReport
        var at: Instant
    }

    /// So many children that lose packets are remembered.
    private static let lossyChildLimit = 64

    /// It says that its path carries less than the stream, and since when.
    private(set) var isCongested = false
    private(set) var congestedSince = Instant.zero
    /// It says that its uplink is full.
    private(set) var isUplinkFull = false
    /// It is congested and not excused, so it gets no new children.
    private(set) var isAvoided = false
    /// Its own link is taken for the cause, so it has no slots.
    var isWithdrawn = false
    /// Until then its congestion is put down to a cause above it that is gone.
    private(set) var excusedUntil = Instant.zero
    /// The stripes on which too few packets came, by its last report; and how many such reports it sent in a row.
    private(set) var poorStripes: [StripeReport] = []
    private(set) var poorReportCount = 0
    private var goodReportCount = 0
    /// Its children that have lost packets lately.
    private(set) var lossyChildren: [LossyChild] = []
    /// The slots that its uplink has proved to carry, and how often it was limited so.
    var uplinkLimit: (slots: Int, since: Instant, until: Instant)?
    private var uplinkLimitCount = 0
    /// The parent that it was moved from to see whether that helps.
    var trialMove: (from: MemberID, at: Instant)?
    /// The last child that recovered when it was moved away from here.
    var relieved: (member: MemberID, at: Instant)?

    /// It receives the stream.
    var isWell: Bool { !isCongested && poorStripes.isEmpty }
    /// Its link has carried the stream at some time.
    var wasWell: Bool { goodReportCount >= 2 }
    /// The most slots that it may have.
    var slotCeiling: Int { isWithdrawn ? 0 : uplinkLimit?.slots ?? .max }

    /// Its own report came.
    mutating func note(_ report: ReportMessage, poorStripes poor: [StripeReport], now: Instant) {
        if report.congestion.isCongested, !isCongested { congestedSince = now }
        isCongested = report.congestion.isCongested
        isUplinkFull = report.congestion.isUplinkFull
        isAvoided = isCongested && excusedUntil <= now
        poorStripes = poor
        poorReportCount = poor.isEmpty ? 0 : poorReportCount + 1
        if isWell, report.delivery.kilobits > 0 { goodReportCount += 1 }
    }

    /// Limits its slots for `penalty`, which doubles with each further limit, five times at most.
    mutating func limitUplink(to slots: Int, penalty: Nanoseconds, now: Instant) {
        let end = now + penalty.doubled(times: min(uplinkLimitCount, 5))
        if uplinkLimit == nil { uplinkLimitCount += 1 }
        uplinkLimit = (slots, now, end)
        forgetUplinkEvidence()
    }

    mutating func forgetUplinkEvidence() {
        lossyChildren = []
        isUplinkFull = false
    }

    /// Its congestion had a cause further up, which is gone.
    mutating func excuse(until end: Instant) {
        (excusedUntil, lossyChildren, isAvoided, isWithdrawn) = (end, [], false, false)
    }

    /// A child's report came. Those from before `since` are forgotten.
    mutating func noteLossyChild(_ child: LossyChild, since: Instant) {
        lossyChildren.removeAll {
            $0.at < since || $0.member == child.member && $0.stripeReport.stripe == child.stripeReport.stripe
        }
        if lossyChildren.count < MemberHealth.lossyChildLimit { lossyChildren.append(child) }
    }
}
