internal import FreshetCore
package import FreshetWire

/// Which rendition a receiver wants.
package enum Quality: Equatable, Sendable {
    /// The best that its link carries.
    case auto
    case fixed(Rendition)

    /// Reads `auto` or the name of a rendition.
    package init?(_ text: String) {
        guard let quality = text == "auto" ? Quality.auto : Rendition(text).map(Quality.fixed) else {
            return nil
        }
        self = quality
    }
}

/// Chooses among the renditions of a stream: a lower one on overload, and the next higher one after a probe.
package struct RenditionSelector {
    /// What the receiver knows of its renditions and its link.
    package struct Facts {
        /// What the coordinator offers; `nil` while it is away, when no other tree can be joined.
        package var offers: [RenditionOffer]?
        /// What the link carries, in kilobits a second, while that is less than the stream.
        package var overloadKilobits: Int?
        /// What the last probe has found.
        package var probe: DownlinkProbe.Outcome?
        /// A probe does not cross the uplink of its site.
        package var probesInSite = false

        /// Nothing is known.
        package init() {}
    }

    /// A change of rendition.
    package enum Change: Equatable {
        /// At once: the link carries only so many kilobits a second.
        case down(Rendition, kilobits: Int)
        /// At the next keyframe.
        case up(Rendition)
        /// At once: the present one is not sent any more.
        case replace(Rendition)

        /// The new rendition.
        package var target: Rendition {
            switch self {
            case .down(let target, _), .up(let target), .replace(let target): target
            }
        }

        /// What the user of a receiver of `current` is told.
        func notice(from current: Rendition) -> String {
            let reason =
                switch self {
                case .down(_, let kilobits): "too slow: the path from the parent carries \(kilobits) kbit/s"
                case .up: "the link carries more"
                case .replace: "\(current) is not being sent"
                }
            return "\(reason); changing from \(current) to \(target)"
        }
    }

    /// What the receiver is to do.
    enum Decision: Equatable {
        case change(Change)
        /// Probe for so many more kilobits a second.
        case probe(kilobits: Int)
        case cancelProbe
        /// The rendition that the user has named is not among these.
        case missing([Rendition])
    }

    /// A link must carry so many percent of a rendition's mean rate.
    private static let headroomPercent = 125
    /// The first wait for a probe, and the longest after probes that fail.
    private static let probeIntervals = Nanoseconds.seconds(4)...Nanoseconds.seconds(12)
    /// The first wait after a step up that has not lasted, and the longest.
    private static let penalties = Nanoseconds.seconds(30)...Nanoseconds.seconds(480)
    /// A step up has lasted after so long.
    private static let stableInterval = Nanoseconds.seconds(60)
    /// A rendition that is out of the site for less has only changed its entry.
    private static let leftSiteInterval = Nanoseconds.seconds(3)
    /// How long a rendition may be missing from the offers: a new source's begin some seconds after it.
    private static let absenceLimits = (auto: Nanoseconds.seconds(12), fixed: Nanoseconds.seconds(25))

    /// The rendition that is taken.
    package private(set) var current: Rendition
    private let adapts: Bool
    private var probeDeadline = Instant.zero
    private var probeInterval = Doubling(RenditionSelector.probeIntervals)
    private var penalty = Doubling(RenditionSelector.penalties)
    /// The rendition that the running probe is for.
    private var probed: Rendition?
    private var lastStepUp: Instant?
    private var absentSince: Instant?
    /// From then on, a rendition that is in the site may be tried without a probe.
    private var trialDeadline = Instant.zero
    private var hasProbeFailed = false
    /// When the next rendition was last in the site.
    private var inSiteAt = Instant.zero

    /// A selector that begins with the source, unless `quality` names another.
    init(_ quality: Quality) {
        adapts = quality == .auto
        if case .fixed(let rendition) = quality { current = rendition } else { current = .source }
    }

    /// What to do about `facts`. `isDelivering`: the present rendition arrives. `hasEnded`: no more of it will.
    /// `isCongested`: packets stay lost.
    mutating func next(
        _ facts: Facts, isDelivering: Bool, hasEnded: Bool, isCongested: Bool, now: Instant
    ) -> Decision? {
        let offers = facts.offers ?? []
        guard let own = offers.first(where: { $0.rendition == current }) else {
            return replacement(among: offers, hasEnded: hasEnded, now: now)
        }
        absentSince = nil
        guard adapts, !hasEnded else { return nil }
        if let kilobits = facts.overloadKilobits {
            (probed, probeDeadline) = (nil, max(probeDeadline, now + probeInterval.value))
            // A delay also grows while a gap is repaired, or at a peak of the bit rate that the queue will absorb.
            if own.kilobits > 0, kilobits >= own.kilobits, !isCongested { return nil }
            let lower = offers.filter { $0.rendition < current }
            let fitting = lower.first { $0.kilobits > 0 && RenditionSelector.need($0) <= kilobits }
            return (fitting ?? lower.last).map { .change(.down($0.rendition, kilobits: kilobits)) }
        }
        guard isDelivering, let higher = offers.last(where: { $0.rendition > current }) else { return nil }
        // If the rendition has left the site too, the uplink was the cause, unless this member's probes still fail.
        if higher.isInSite { inSiteAt = now }
        if now >= probeDeadline, now - inSiteAt >= Self.leftSiteInterval, !hasProbeFailed {
            trialDeadline = min(trialDeadline, now)
        }
        // A probe across the uplink would need capacity for a second copy, and the step needs none.
        if higher.isInSite, higher.kilobits > 0, !facts.probesInSite, now >= trialDeadline {
            return .change(.up(higher.rendition))
        }
        guard higher.kilobits > 0, facts.probesInSite || !higher.isInSite else {
            return probed.take().map { _ in .cancelProbe }
        }
        if probed == nil, now >= probeDeadline {
            probed = higher.rendition
            return .probe(kilobits: RenditionSelector.need(higher) - own.kilobits)
        }
        guard let outcome = facts.probe, let target = probed.take() else { return nil }
        if outcome == .passed, target == higher.rendition { return .change(.up(target)) }
        // At the same interval as a sibling, every probe would meet that sibling's.
        if outcome == .unanswered { probeInterval.reset() } else { probeInterval.double() }
        probeDeadline = now + probeInterval.value
        hasProbeFailed = outcome == .failed
        if hasProbeFailed { trialDeadline = now + penalty.value }
        return nil
    }

    private static func need(_ offer: RenditionOffer) -> Int { offer.kilobits * headroomPercent / 100 }

    private mutating func replacement(among offers: [RenditionOffer], hasEnded: Bool, now: Instant)
        -> Decision?
    {
        guard let lowest = offers.last else {
            absentSince = nil
            return nil
        }
        let absence = now - (absentSince ?? now)
        absentSince = absentSince ?? now
        guard adapts else {
            return absence >= RenditionSelector.absenceLimits.fixed ? .missing(offers.map(\.rendition)) : nil
        }
        guard hasEnded || absence >= RenditionSelector.absenceLimits.auto else { return nil }
        return .change(.replace((offers.first { $0.rendition < current } ?? lowest).rendition))
    }

    /// The node has left its tree, or joined it again, so its probe is over.
    mutating func interrupt(now: Instant) {
        (probed, probeDeadline) = (nil, max(probeDeadline, now + probeInterval.value))
    }

    /// The receiver takes the target of `change` from now on.
    mutating func complete(_ change: Change, now: Instant) {
        (current, probed, absentSince) = (change.target, nil, nil)
        hasProbeFailed = false
        probeInterval.reset()
        probeDeadline = now + probeInterval.value
        trialDeadline = now + penalty.value
        if case .up = change { lastStepUp = now }
        guard case .down = change, let stepUp = lastStepUp.take() else { return }
        guard now - stepUp < RenditionSelector.stableInterval else {
            return penalty.reset()
        }
        probeDeadline = now + penalty.next()
    }
}
