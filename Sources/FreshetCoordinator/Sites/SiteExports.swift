import FreshetCore
import FreshetWire

/// Exports: the stripes that a site's members send to children outside. They all share one budget, and are the last
/// choice of a search.
enum SiteExports {
    private static let limitInterval = Nanoseconds.seconds(60)

    /// True if a child outside would load the uplink that `member` shares. A relay that states its capacity is there
    /// for that purpose.
    static func isLimited(_ member: Int, in tree: borrowing TreeModel) -> Bool {
        tree.members[member].site.sharesUplink
            && !(tree.members[member].role == .relay && tree.members[member].slots.isStated)
    }

    static func isExport(to child: Int, _ stripe: Int, in tree: borrowing TreeModel) -> Bool {
        guard let parent = tree.forest.parent(child, stripe) else { return false }
        return isLimited(parent, in: tree) && !tree.members.shareSite(parent, child)
    }

    static func all(of member: Int, in tree: borrowing TreeModel) -> [(child: Int, stripe: Int)] {
        tree.stripes.flatMap { stripe in
            tree.forest.children(member, stripe).filter { !tree.members.shareSite(member, $0) }.map {
                ($0, stripe)
            }
        }
    }

    /// The exports of the site of `member`, in whole streams.
    static func copyCount(at member: Int, in tree: borrowing TreeModel) -> Int {
        guard isLimited(member, in: tree), let site = tree.site(of: member) else { return 0 }
        return tree.sites[site].exportCount / tree.forest.stripeCount
    }

    /// True while the whole site exports less than `member` could alone.
    static func hasBudget(_ member: Int, in tree: borrowing TreeModel) -> Bool {
        guard isLimited(member, in: tree), let site = tree.site(of: member) else { return true }
        let count = tree.sites[site].exportCount
        if let limit = tree.sites[site].exportLimit, tree.now < limit.until, count >= limit.count {
            return false
        }
        var slots = tree.members[member].slots
        if slots.measuredKilobits == 0, let entry = tree.entry(above: member, 0) {
            slots.measuredKilobits = tree.members[entry].slots.measuredKilobits
        }
        return count < slots.capacity(streamKilobits: tree.run.kilobits, tree.configuration)
    }

    /// True if no parent but its present one would spare the uplinks of other sites.
    static func areOnlyAlternative(for member: Int, _ stripe: Int, in tree: inout TreeModel) -> Bool {
        guard tree.sites.sharingCount > 0, let parent = tree.forest.parent(member, stripe) else {
            return false
        }
        var search = ParentSearch.moving(member, stripe, excluding: [parent], in: tree)
        search.addsExports = false
        return search.best(for: member, in: &tree) == nil
    }

    /// Moves `member` away from a site that feeds it, if a parent without a shared uplink has a slot.
    static func review(_ member: Int, in tree: inout TreeModel) {
        for stripe in tree.stripes where isExport(to: member, stripe, in: tree) {
            guard tree.allowsOptimisation, tree.isSettled(member, stripe) else { continue }
            var search = ParentSearch.moving(member, stripe, in: tree)
            search = search.within(depth: max(tree.targetDepth, tree.subtreeDepth(member, stripe)))
            search.addsExports = false
            if LoadShedding.move(member, search, in: &tree) || tree.site(of: member) == nil { continue }
            // The source's slots go to entries first.
            let isMoved = Placement.takeSourceSlot(member, stripe, in: &tree) {
                $1.site(of: $0) == nil && $1.forest[$0, stripe].childCount == 0
            }
            if isMoved { Placement.completeMove(member, stripe, in: &tree) }
        }
    }

    /// The uplink that `member` shares is too slow, so its site exports one stream less. False if it has no such child.
    static func reduce(at member: Int, in tree: inout TreeModel) -> Bool {
        let exports = all(of: member, in: tree)
        guard isLimited(member, in: tree), let site = tree.site(of: member), !exports.isEmpty else {
            return false
        }
        let count = max(0, tree.sites[site].exportCount - tree.forest.stripeCount)
        tree.sites[site].exportLimit = (count, tree.now + limitInterval)
        for (child, stripe) in exports.prefix(tree.forest.stripeCount) {
            _ = LoadShedding.move(child, ParentSearch(stripe: stripe, slot: .unused), in: &tree)
        }
        return true
    }
}
