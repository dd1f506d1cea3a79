import FreshetCore
import FreshetWire

/// Congestion: finds out whose link is too slow, and takes it out of other members' paths.
///
/// A member that loses packets below a parent that does not has a slow downlink, or that parent has a slow uplink. The
/// parent is limited when it says that its uplink is full, or when all of several children that were well lose packets.
/// Otherwise the member loses its children and is tried below one other parent.
struct CongestionReview {
    /// A parent that is congested too has said so within this time.
    private static let reviewDelay = Nanoseconds.milliseconds(1_200)
    private static let reviewInterval = Nanoseconds.milliseconds(500)
    /// A child's bad report counts against its parent for so long.
    private static let evidenceInterval = Nanoseconds.seconds(5)
    /// A member that recovers so soon after a move has recovered because of it.
    private static let recoveryInterval = Nanoseconds.seconds(15)
    /// An uplink is tried again after so long, and after twice as long each further time.
    private static let uplinkPenalty = Nanoseconds.seconds(60)
    /// A child's report covers only the time after its parent was limited, if it comes so much later.
    private static let limitTrialInterval = Nanoseconds.seconds(2)
    /// A child that recovers from an overloaded parent receives at least this share.
    private static let recoveringPerMille = 750

    /// Members that report congestion or a full uplink.
    private var suspects: Set<MemberID> = []
    private(set) var deadline: Instant?

    mutating func note(
        _ report: ReportMessage, from member: Int, _ swaps: inout SwapSchedule, in tree: inout TreeModel
    ) {
        let (id, now) = (tree.members[member].id, tree.now)
        if let limit = tree.members[member].health.uplinkLimit, limit.until <= now {
            tree.members[member].health.uplinkLimit = nil
            ChildLimits.update(member, in: &tree)
        }
        if member == tree.source {
            if let slots = SourceSlots.review(member, in: &tree) {
                _ = SourceSlots.giveUp(to: slots, at: member, in: &tree)
            }
            return
        }
        let lossy = Monitoring.lossyStripes(of: report, in: tree)
        let wasCongested = tree.members[member].health.isCongested
        tree.members[member].health.note(report, poorStripes: lossy, now: now)
        let health = tree.members[member].health
        if wasCongested, !health.isCongested { Self.noteRecovery(of: member, &swaps, in: &tree) }
        for stripe in lossy where health.isCongested || health.poorReportCount >= 2 {
            guard let parent = tree.members.index(of: stripe.parent), parent != member,
                health.excusedUntil <= now || Self.outlastsLimit(stripe, of: parent, in: tree),
                !SiteCongestion.explainsLoss(of: member, Int(stripe.stripe), in: tree)
            else { continue }
            tree.members[parent].health.noteLossyChild(
                .init(member: id, stripeReport: stripe, at: now), since: now - Self.evidenceInterval)
        }
        // Another parent has not helped, and all members below an entry share its loss.
        if !health.isCongested, health.poorReportCount > 3, Self.hasWellParents(member, in: tree) {
            _ = SiteCongestion.review(member, &swaps, in: &tree)
        }
        guard health.isCongested || health.isUplinkFull else { return }
        suspects.insert(id)
        deadline = deadline ?? now + Self.reviewInterval
    }

    mutating func advance(_ swaps: inout SwapSchedule, in tree: inout TreeModel) {
        guard let due = deadline, due <= tree.now else { return }
        for id in suspects.sorted() {
            guard let member = tree.members.index(of: id),
                tree.members[member].health.isCongested || tree.members[member].health.isUplinkFull
            else {
                suspects.remove(id)
                continue
            }
            if tree.run.hasEnded || tree.isRebuilding { continue }
            if tree.members[member].health.isCongested {
                Self.reviewDownlink(of: member, &swaps, in: &tree)
            } else {
                _ = Self.reviewUplink(of: member, &swaps, in: &tree)
            }
        }
        deadline = suspects.isEmpty ? nil : tree.now + Self.reviewInterval
    }

    /// True if a child's `report` shows that the limit of `parent` is still too high. That cannot wait until the child's
    /// excuse ends, because its circuit breaker would trip first.
    private static func outlastsLimit(_ report: StripeReport, of parent: Int, in tree: borrowing TreeModel)
        -> Bool
    {
        guard let limit = tree.members[parent].health.uplinkLimit else { return false }
        return tree.now - limit.since >= limitTrialInterval
            && Int(report.receivedPerMille) < recoveringPerMille
    }

    private static func hasWellParents(_ member: Int, in tree: borrowing TreeModel) -> Bool {
        tree.stripes.compactMap { tree.forest.parent(member, $0) }.allSatisfy {
            tree.members[$0].health.isWell
        }
    }

    /// If `member` has recovered by a move, its former parent may be the cause. Two such cases limit that parent.
    private static func noteRecovery(of member: Int, _ swaps: inout SwapSchedule, in tree: inout TreeModel) {
        let (id, now) = (tree.members[member].id, tree.now)
        tree.members[member].health.isWithdrawn = false
        ChildLimits.update(member, in: &tree)
        guard let move = tree.members[member].health.trialMove.take(), now - move.at <= recoveryInterval,
            let parent = tree.members.index(of: move.from),
            // A member whose move has failed has recovered below that parent.
            !tree.children(of: parent).contains(member),
            let last = exchange(&tree.members[parent].health.relieved, with: (id, now)),
            last.member != id, now - last.at <= uplinkPenalty
        else { return }
        if let other = tree.members.index(of: last.member),
            SiteCongestion.shareLink(member, other, from: parent, in: tree)
        {
            return
        }
        limitUplink(of: parent, to: Int(tree.members[parent].slots.childCount), &swaps, in: &tree)
    }

    private static func reviewDownlink(of member: Int, _ swaps: inout SwapSchedule, in tree: inout TreeModel)
    {
        let health = tree.members[member].health
        guard health.isAvoided, tree.now - health.congestedSince >= reviewDelay else { return }
        var links: [(stripe: Int, parent: Int)] = []
        for report in health.poorStripes {
            // If the parent loses packets too, the fault is further up.
            guard let parent = tree.members.index(of: report.parent), tree.members[parent].health.isWell
            else { continue }
            if reviewUplink(of: parent, &swaps, in: &tree) { return }
            // The exports of a site may each have another parent, and still share its uplink.
            if SiteExports.congestedCount(at: parent, in: tree) > 1, !tree.members.shareSite(parent, member),
                SiteExports.reduce(at: parent, in: &tree)
            {
                return
            }
            links.append((Int(report.stripe), parent))
        }
        if links.isEmpty || health.isWithdrawn || SiteCongestion.review(member, &swaps, in: &tree) { return }
        tree.members[member].health.isWithdrawn = true
        LoadShedding.shedChildren(of: member, &swaps, in: &tree)
        for (stripe, parent) in links where (tree.forest.parent(member, stripe) ?? parent) == parent {
            var search = ParentSearch(stripe: stripe, excluded: [parent], addsExports: false)
            if parent == tree.source { search.uplink = .proven }
            let isEntry = !tree.members.shareSite(member, parent)
            guard
                isEntry && LoadShedding.moveSafely(member, search, in: &tree)
                    || LoadShedding.move(member, search, in: &tree)
            else { continue }
            tree.members[member].health.trialMove = (tree.members[parent].id, tree.now)
        }
    }

    /// Limits `parent` to the children that its uplink has carried; false if the uplink is not why they lose packets.
    private static func reviewUplink(of parent: Int, _ swaps: inout SwapSchedule, in tree: inout TreeModel)
        -> Bool
    {
        guard tree.members[parent].health.isWell else { return false }
        let reports = tree.members[parent].health.lossyChildren.filter {
            tree.now - $0.at <= evidenceInterval
        }
        var (wellCount, starvedCount, carriedPerMille) = (0, 0, 0)
        for report in reports {
            let stripe = Int(report.stripeReport.stripe)
            // A child for which no other parent was found is still served here.
            guard let child = tree.members.index(of: report.member),
                (tree.forest.parent(child, stripe) ?? parent) == parent
            else { continue }
            tree.acceptParent(child, stripe, parent)
            carriedPerMille += Int(report.stripeReport.receivedPerMille)
        }
        for stripe in tree.stripes {
            for child in tree.forest.children(parent, stripe) {
                if tree.isStarving(child, stripe) {
                    starvedCount += 1
                } else if !tree.members[child].health.poorStripes.contains(where: { Int($0.stripe) == stripe }
                ) {
                    wellCount += 1
                }
            }
        }
        let degraded = reports.compactMap { tree.members.index(of: $0.member) }.filter {
            tree.members[$0].health.wasWell
        }
        let areSeveralDegraded = degraded.contains {
            !SiteCongestion.shareLink($0, degraded[0], from: parent, in: tree)
        }
        let isFull = tree.members[parent].health.isUplinkFull && carriedPerMille + starvedCount > 0
        guard isFull || areSeveralDegraded && wellCount == 0 else { return false }
        let fitting = min(
            wellCount + carriedPerMille * 9 / 10_000, Int(tree.members[parent].slots.childCount) - 1)
        limitUplink(of: parent, to: fitting, &swaps, in: &tree)
        return true
    }

    /// `member` has at most `slots` children for a while. The source keeps one whole stream.
    private static func limitUplink(
        of member: Int, to slots: Int, _ swaps: inout SwapSchedule, in tree: inout TreeModel
    ) {
        if SiteExports.reduce(at: member, in: &tree) || SourceSlots.giveUp(to: slots, at: member, in: &tree) {
            return tree.members[member].health.forgetUplinkEvidence()
        }
        for child in tree.children(of: member)
        where !tree.members[child].health.isWell {
            tree.members[child].trial.noteSlowParent(now: tree.now)
            Signalling.explain(.parentUplink, to: child, in: &tree)
        }
        let least = member == tree.source ? tree.forest.stripeCount : 0
        tree.members[member].health.limitUplink(to: max(slots, least), penalty: uplinkPenalty, now: tree.now)
        LoadShedding.shedChildren(of: member, &swaps, in: &tree)
    }
}
