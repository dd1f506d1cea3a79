import FreshetCore
import FreshetWire

/// Parent selection within a site. Any parent there is better than a second copy, so members forward every stripe, and
/// a bad record only raises the cost.
struct SiteSearch {
    /// In a larger site, a sample of this size is tried first.
    private static let sampleCount = 64

    let conditions: ParentSearch
    private var stripe: Int { conditions.stripe }

    func best(for member: Int, in tree: inout TreeModel) -> Int? {
        guard let site = tree.site(of: member) else { return nil }
        let all = tree.sites[site].members
        if all.count > Self.sampleCount {
            let sample = (0..<Self.sampleCount).map { _ in all[Int(tree.random.below(UInt64(all.count)))] }
            let best = cheapest(of: sample, for: member, in: tree)
            // Only a member that must have a parent is worth a look at all.
            if best != nil || conditions.slot != .unused { return best }
        }
        return cheapest(of: all, for: member, in: tree)
    }

    func accepts(_ candidate: Int, for member: Int, in tree: borrowing TreeModel) -> Bool {
        conditions.hasSlot(candidate, in: tree) && Self.hasShare(candidate, stripe, in: tree)
            && suits(candidate, for: member, in: tree)
    }

    /// The same, whether or not `candidate` has a slot.
    func suits(_ candidate: Int, for member: Int, in tree: borrowing TreeModel) -> Bool {
        guard tree.members.shareSite(candidate, member), tree.members[candidate].connection != nil,
            !tree.isLeaving(candidate), conditions.allows(candidate, for: member, in: tree)
        else { return false }
        if tree.forest.isAttached(candidate, stripe) { return conditions.fitsDepth(candidate, in: tree) }
        // The path above the site is being repaired, or is not known yet.
        return tree.entry(above: candidate, stripe) != nil
            || tree.isRebuilding && tree.members[candidate].hasResumed
    }

    /// Each stripe has an equal share of a member's slots, so that an entry can pass all of them on.
    static func hasShare(_ member: Int, _ stripe: Int, in tree: borrowing TreeModel) -> Bool {
        let share = max(1, Int(tree.members[member].slots.limit) / tree.forest.stripeCount)
        return tree.forest[member, stripe].childCount < share
            || tree.childrenInSite(member, stripe).count < share
    }

    private func cheapest(of candidates: [Int], for member: Int, in tree: borrowing TreeModel) -> Int? {
        candidates.cheapest { candidate in
            guard accepts(candidate, for: member, in: tree) else { return nil }
            // Coordinates say nothing within a LAN.
            var cost =
                Int64(tree.depth(candidate, stripe)) * 20_000 + conditions.penalty(of: candidate, in: tree)
            if tree.isSuspended(candidate) || !tree.members[candidate].health.isWell { cost += 200_000 }
            if conditions.isForBackup, WarmBackups.backsUpSibling(candidate, of: member, stripe, in: tree) {
                cost += 50_000
            }
            if conditions.isForBackup, ReservedSlots.wouldOverreserve(candidate, in: tree) { cost += 50_000 }
            return cost
        }
    }
}
