import FreshetCore
import FreshetWire

/// Keeps one entry per site and stripe. Others arise from failovers, restarts and a lack of slots.
enum SiteEntries {
    /// So many surplus entries are tried in one review.
    private static let attemptLimit = 8
    private static let retryInterval = Nanoseconds.milliseconds(500)
    /// An entry is replaced on trial at most so often.
    static let replacementInterval = Nanoseconds.seconds(20)

    /// Reviews the sites that have changed.
    static func advance(_ swaps: inout SwapSchedule, in tree: inout TreeModel) {
        for site in tree.sites.takeDueReviews(now: tree.now) where !tree.run.hasEnded {
            guard let member = tree.sites[site].members.first, tree.site(of: member) != nil else { continue }
            for stripe in tree.stripes {
                if tree.sites[site].entries[stripe].count > 1 { merge(site, stripe, in: &tree) }
                if tree.isRebuilding { continue }
                SiteBackups.review(site, stripe, in: &tree)
                replaceEntryWithoutSlots(site, stripe, &swaps, in: &tree)
            }
        }
    }

    /// True if `member` has lately lost its place as the entry, since its own link may be slow.
    static func wasReplaced(_ member: Int, in tree: borrowing TreeModel) -> Bool {
        tree.members[member].site.replacedAt.isWithin(replacementInterval, before: tree.now)
    }

    /// An entry that has lost its slots still feeds the site if the moves of its children have failed.
    private static func replaceEntryWithoutSlots(
        _ site: Int, _ stripe: Int, _ swaps: inout SwapSchedule, in tree: inout TreeModel
    ) {
        guard tree.sites[site].entries[stripe].count == 1,
            let successor = SiteBackups.successor(site, stripe, in: tree),
            let entry = tree.forest.parent(successor, stripe), tree.members[entry].slots.limit == 0,
            tree.members[successor].slots.limit > 0, !tree.isLeaving(entry),
            !tree.members[entry].moves.movedAt.isWithin(retryInterval, before: tree.now)
        else { return }
        _ = replace(entry, by: successor, stripe, &swaps, in: &tree)
    }

    /// Moves the other entries below the best one.
    private static func merge(_ site: Int, _ stripe: Int, in tree: inout TreeModel) {
        tree.sites.requestReview(of: site, now: tree.now)
        let entries = tree.sites[site].entries[stripe].filter { tree.isAlive($0) }
        guard var kept = entries.cheapest({ cost(ofKeeping: $0, stripe, in: tree) }) else { return }
        // A path may leave the site and come back.
        for entry in entries where tree.forest.isAtOrAbove(entry, of: kept, stripe) { kept = entry }
        for entry in tree.sites[site].entries[stripe] where !tree.isDelivering(entry, stripe) {
            let isHandingOver =
                tree.members[entry].departure.isAnnounced && tree.forest[entry, stripe].childCount > 0
            guard entry != kept, !isHandingOver, let parent = tree.forest.parent(entry, stripe) else {
                continue
            }
            Signalling.stop(stripe, to: entry, from: parent, in: &tree)
        }
        guard !move(entries, below: kept, stripe, in: &tree),
            tree.members[kept].slots.unusedCount <= 0
        else { return }
        // The best entry has no slot. One that has may do, unless its own link is too slow.
        let others = entries.filter {
            $0 != kept && tree.members[$0].slots.unusedCount > 0 && !tree.members[$0].health.isCongested
        }
        guard let other = others.cheapest({ cost(ofKeeping: $0, stripe, in: tree) }) else { return }
        _ = move(entries, below: other, stripe, in: &tree)
    }

    /// Returns false if `entries` has some to move, and none of them has found a slot.
    private static func move(_ entries: [Int], below kept: Int, _ stripe: Int, in tree: inout TreeModel)
        -> Bool
    {
        let surplus = entries.filter {
            $0 != kept && tree.members[$0].connection != nil && tree.members[$0].ping.deadline == nil
        }
        var hasSucceeded = surplus.isEmpty
        let first = Int(tree.random.below(UInt64(max(1, surplus.count))))
        for entry in (surplus[first...] + surplus[..<first]).prefix(attemptLimit) {
            guard let former = tree.forest.parent(entry, stripe) else { continue }
            var search = ParentSearch.moving(entry, stripe, in: tree).inSite
            search.root = kept
            guard SitePlacement.takeAnySlot(entry, search, in: &tree) else { continue }
            tree.tally.regraftCount += 1
            tree.members[entry].coldBackupsGiven = nil
            Signalling.release(entry, from: former, in: &tree)
            Placement.completeMove(entry, stripe, in: &tree)
            // On a slow link, the handshake may get through only once the old feed stops.
            if wasReplaced(entry, in: tree) { Signalling.stop(stripe, to: entry, from: former, in: &tree) }
            hasSucceeded = true
        }
        return hasSucceeded
    }

    /// The entry that stays is one that works, and then the one with the most descendants.
    private static func cost(ofKeeping entry: Int, _ stripe: Int, in tree: borrowing TreeModel) -> Int64? {
        guard tree.isDelivering(entry, stripe), tree.members[entry].slots.limit > 0 else { return nil }
        let complaintAt = tree.members[entry].reputation.lastComplaint?.at
        let drawbacks = [
            !tree.members[entry].health.isWell, tree.isSuspended(entry),
            tree.members[entry].ping.deadline != nil,
            complaintAt.isWithin(tree.configuration.complaintInterval, before: tree.now),
            wasReplaced(entry, in: tree),
        ]
        return Int64(drawbacks.count { $0 }) << 32 - Int64(tree.forest.branch(of: entry, stripe).count)
    }

    /// `member` has reported. If it is an entry, its site uses the source's group only while it does.
    static func notePath(of member: Int, in tree: inout TreeModel) {
        guard let site = tree.members[member].site.index, tree.sites[site].entries[0].contains(member) else {
            return
        }
        let usesGroup = tree.sites[site].entries[0].contains {
            tree.members[$0].reception.paths.fed == .group
        }
        guard exchange(&tree.sites[site].usesGroup, with: usesGroup) != usesGroup,
            tree.site(of: member) != nil
        else { return }
        for other in tree.sites[site].members { Signalling.sendSiteState(to: other, in: &tree) }
    }

    /// Makes `member` the entry, if possible with another parent, and  moves `entry` below it; false without a slot.
    static func replace(
        _ entry: Int, by member: Int, _ stripe: Int, _ swaps: inout SwapSchedule,
        in tree: inout TreeModel
    ) -> Bool {
        guard let site = tree.site(of: entry), let outside = tree.forest.parent(entry, stripe),
            let former = tree.forest.parent(member, stripe), tree.isDelivering(member, stripe),
            tree.members.canReach(outside, from: member)
        else { return false }
        var search = ParentSearch.moving(entry, stripe, excluding: [outside], in: tree)
        search.addsExports = false
        let other = search.best(for: entry, in: &tree)
        let parent = other.flatMap { tree.members.canReach($0, from: member) ? $0 : nil } ?? outside
        tree.setParent(member, stripe, to: parent)
        search = ParentSearch.moving(entry, stripe, in: tree).inSite.using(.unused)
        search.root = member
        guard let destination = search.best(for: entry, in: &tree) else {
            tree.setParent(member, stripe, to: former)
            return false
        }
        tree.sites[site].entryReplacedAt = tree.now
        tree.members[entry].site.replacedAt = tree.now
        let swap = Swap(
            stripe: stripe, promoted: member, formerParent: former, parent: outside, demoted: entry,
            destination: destination)
        swaps.begin(swap, in: &tree)
        return true
    }

    /// The old entry has been told to move. If its link is full, the handshake may get through only once its feed stops.
    /// Its children leave it too, since its own link may be the slow one.
    static func completeReplacement(_ swap: Swap<MemberID>, in tree: inout TreeModel) {
        guard let entry = tree.members.index(of: swap.demoted),
            let outside = tree.members.index(of: swap.parent),
            tree.hasParentInSite(entry, swap.stripe), !tree.members.shareSite(entry, outside),
            !tree.members[entry].health.isWell
        else { return }
        Signalling.stop(swap.stripe, to: entry, from: outside, in: &tree)
        for child in tree.childrenInSite(entry, swap.stripe) {
            _ = LoadShedding.move(
                child, ParentSearch(stripe: swap.stripe, avoided: [entry]).inSite.using(.unused), in: &tree)
        }
    }
}
