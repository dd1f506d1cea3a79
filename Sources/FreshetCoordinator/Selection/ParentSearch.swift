import FreshetCore
import FreshetWire

/// Parent selection: the conditions of one search, and the best member that meets them.
struct ParentSearch {
    /// The kind of slot that will do.
    enum Slot {
        case free
        /// A share of a reserved slot.
        case backup
        /// Any slot without a child, even a reserved one.
        case unused
    }

    /// What must be known of a parent's uplink.
    enum Uplink {
        case any
        /// It is stated, or it carries the stream to a child now.
        case proven
        /// The parent is the source, or a relay that states it.
        case stated
    }

    var stripe: Int
    /// Neither these members nor their subtrees.
    var avoided: [Int] = []
    /// Not these members.
    var excluded: [Int] = []
    /// The levels below the member, which move with it.
    var height = 0
    var slot = Slot.free
    /// The parent's depth is in `leastDepth..<depthBelow`.
    var depthBelow = Buckets.depthCount
    var leastDepth = 0
    /// Prefers a backup that need not reserve a further slot. On one LAN all members rank the candidates alike, and the
    /// best parents would otherwise reserve half of their slots.
    var isForBackup = false
    /// Only this member or its subtree.
    var root: Int?
    /// Whether the parent is in the member's site or outside it; `nil` for the side that its present parent is on.
    var staysInSite: Bool?
    /// A member of another site will do if nobody else has a slot.
    var addsExports = true
    /// The same, even if its site has not carried so many exports yet.
    var allowsTrial = false
    var uplink = Uplink.any

    /// The same search within the member's site.
    var inSite: Self {
        var search = self
        search.staysInSite = true
        return search
    }

    /// A search for `member` with its subtree.
    static func moving(_ member: Int, _ stripe: Int, excluding: [Int] = [], in tree: borrowing TreeModel)
        -> Self
    {
        ParentSearch(stripe: stripe, excluded: excluding, height: tree.forest.height(of: member, stripe))
    }

    /// The same search among parents below which the subtree stays within `depth`.
    func within(depth: Int) -> Self {
        var search = self
        search.depthBelow = max(0, depth - height)
        return search
    }

    /// The same search for another kind of slot.
    func using(_ slot: Slot) -> Self {
        var search = self
        search.slot = slot
        return search
    }

    /// The best parent for `member` in a sample of the tree; `nil` if none has a slot.
    func best(for member: Int, in tree: inout TreeModel) -> Int? {
        if staysInSite ?? tree.hasParentInSite(member, stripe) {
            return SiteSearch(conditions: self).best(for: member, in: &tree)
        }
        var found = sample(for: member, ofExports: false, in: &tree)
        if found.isEmpty, tree.sites.hasUplinks {
            // The successors' reservations do not keep entries from the source.
            if !isForBackup, let source = tree.source, using(.unused).accepts(source, for: member, in: tree) {
                return source
            }
            if addsExports { found = sample(for: member, ofExports: true, in: &tree) }
        }
        return cheapest(of: found, for: member, in: tree)
    }

    private func sample(for member: Int, ofExports: Bool, in tree: inout TreeModel) -> [Int] {
        let layer = ofExports ? tree.slotIndex.exports(of: stripe) : stripe
        var found: [Int] = []
        var levelsWithChoice = 0
        for depth in 0..<min(depthBelow, tree.configuration.depthLimit) where depth >= leastDepth {
            guard tree.slotIndex.hasFreeSlots(stripe: layer, depth: depth) else { continue }
            let cell = tree.members[member].location.cell
            for candidate in tree.slotIndex.candidates(
                near: cell, stripe: layer, depth: depth, random: &tree.random)
            where accepts(candidate, for: member, in: tree) {
                found.append(candidate)
            }
            // The search ends one level below the first with a dozen candidates.
            if found.count >= 12 { levelsWithChoice += 1 }
            if levelsWithChoice >= 2 { break }
        }
        if found.isEmpty {
            // A member with uplink to spare may forward a second stripe (Magharei and Rejaie).
            found = tree.slotIndex.someSpare(random: &tree.random).filter {
                SiteExports.isLimited($0, in: tree) == ofExports && accepts($0, for: member, in: tree)
            }
        }
        return found
    }

    /// Puts `member` below the best parent, in the model only; false if there is none.
    func attach(_ member: Int, in tree: inout TreeModel) -> Bool {
        guard let parent = best(for: member, in: &tree) else { return false }
        tree.setParent(member, stripe, to: parent)
        return true
    }

    /// True when `candidate` has a suitable slot at a suitable depth.
    func fits(_ candidate: Int, in tree: borrowing TreeModel) -> Bool {
        guard tree.isOfferable(candidate), hasSlot(candidate, in: tree),
            tree.forest.isAttached(candidate, stripe), fitsDepth(candidate, in: tree),
            SiteExports.hasBudget(candidate, in: tree)
        else { return false }
        guard tree.members[candidate].slots.home == nil else { return true }
        let share = tree.members[candidate].slots.limit / Int32(tree.forest.stripeCount)
        return tree.forest[candidate, stripe].childCount < max(1, share)
    }

    func fitsDepth(_ candidate: Int, in tree: borrowing TreeModel) -> Bool {
        let depth = tree.depth(candidate, stripe)
        return depth >= leastDepth && depth < depthBelow
            && depth + 1 + height <= tree.configuration.depthLimit
    }

    /// True when `candidate` meets all conditions.
    func accepts(_ candidate: Int, for member: Int, in tree: borrowing TreeModel) -> Bool {
        if staysInSite ?? tree.hasParentInSite(member, stripe) {
            return SiteSearch(conditions: self).accepts(candidate, for: member, in: tree)
        }
        return fits(candidate, in: tree) && !tree.members.shareSite(candidate, member)
            && trustsUplink(of: candidate, for: member, in: tree) && allows(candidate, for: member, in: tree)
    }

    private func trustsUplink(of candidate: Int, for member: Int, in tree: borrowing TreeModel) -> Bool {
        let site = tree.members[candidate].site.id
        let hasParent = tree.forest.parent(member, stripe) != nil
        if tree.members[member].trial.excludes(site, now: tree.now)
            || hasParent && tree.members[member].trial.avoids(site, now: tree.now)
        {
            return false
        }
        if SiteExports.isLimited(candidate, in: tree) {
            if uplink == .stated { return false }
            guard SiteExports.isUnproven(at: candidate, in: tree) else { return true }
            return allowsTrial && tree.receivesWell(candidate, stripe)
                && SiteExports.mayTry(member, at: candidate, in: tree)
        }
        if uplink == .any || candidate == tree.source || tree.members[candidate].isDedicated { return true }
        return uplink == .proven && tree.isUplinkTrusted(candidate)
    }

    /// True when `candidate` is not ruled out, can be reached by `member`, and would form no loop.
    func allows(_ candidate: Int, for member: Int, in tree: borrowing TreeModel) -> Bool {
        guard !excluded.contains(candidate),
            tree.forest.isAtOrAbove(root ?? candidate, of: candidate, stripe),
            tree.members.canReach(candidate, from: member),
            !tree.forest.isAtOrAbove(member, of: candidate, stripe)
        else { return false }
        return !avoided.contains { tree.forest.isAtOrAbove($0, of: candidate, stripe) }
    }

    func cheapest(of candidates: [Int], for member: Int, in tree: borrowing TreeModel) -> Int? {
        candidates.cheapest { cost(of: $0, for: member, in: tree) }
    }

    func hasSlot(_ candidate: Int, in tree: borrowing TreeModel) -> Bool {
        switch slot {
        case .free: ReservedSlots.freeCount(of: candidate, in: tree) > 0
        case .backup: ReservedSlots.canBackUp(candidate, in: tree)
        case .unused: tree.members[candidate].slots.unusedCount > 0
        }
    }

    /// What the record of `candidate` adds to its cost, in microseconds.
    func penalty(of candidate: Int, in tree: borrowing TreeModel) -> Int64 {
        var cost: Int64 = 0
        if !tree.members[candidate].reputation.isStable, tree.members[candidate].role == .viewer {
            cost += 30_000
        }
        cost += Int64(1000 - tree.members[candidate].reputation.deliveredPerMille) * 200
        if tree.isStarving(candidate, stripe) || tree.isBelowFailover(candidate, stripe)
            || tree.isOnSilentPath(candidate, stripe)
        {
            cost += 500_000
        }
        if isForBackup, ReservedSlots.wouldOverreserve(candidate, in: tree) { cost += 10_000 }
        return cost
    }

    /// The delay from the source through `candidate`, with penalties, in microseconds.
    private func cost(of candidate: Int, for member: Int, in tree: borrowing TreeModel) -> Int64 {
        var cost = Int64(tree.forest[candidate, stripe].delay) + tree.members.hopDelay(candidate, member)
        cost +=
            penalty(of: candidate, in: tree) + Int64(SiteExports.copyCount(at: candidate, in: tree)) * 50_000
        if tree.members[member].trial.avoids(tree.members[candidate].site.id, now: tree.now) {
            cost += 1_000_000
        }
        // Two stripes from one parent fail together.
        for other in tree.stripes where other != stripe {
            if tree.forest.parent(member, other) == candidate, tree.members[candidate].slots.home != nil {
                cost += 20_000
            }
        }
        return cost
    }
}

extension Array {
    /// The first element of the least cost. Those without a cost are left out.
    func cheapest(_ cost: (Element) -> Int64?) -> Element? {
        var best: (cost: Int64, element: Element)?
        for element in self {
            if let cost = cost(element), cost < best?.cost ?? .max { best = (cost, element) }
        }
        return best?.element
    }
}
