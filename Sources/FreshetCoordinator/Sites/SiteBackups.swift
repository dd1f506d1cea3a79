import FreshetCore
import FreshetWire

/// Backups within a site. Only the entry and one of its children, the successor, have backups outside. The entry's other
/// children have theirs in the successor's subtree, so its failure brings one new copy in.
enum SiteBackups {
    /// True if the backups of `member` must be in its site.
    static func stayInSite(_ member: Int, _ stripe: Int, in tree: borrowing TreeModel) -> Bool {
        guard let site = tree.site(of: member), tree.hasParentInSite(member, stripe) else { return false }
        return successor(site, stripe, in: tree) != member
    }

    static func successor(_ site: Int, _ stripe: Int, in tree: borrowing TreeModel) -> Int? {
        guard let member = tree.members.index(of: tree.sites[site].successors[stripe]),
            tree.site(of: member) == site,
            let parent = tree.forest.parent(member, stripe), tree.entry(above: member, stripe) == parent
        else { return nil }
        return member
    }

    /// Restricts `search` to the backups that `member` may have below `parent`.
    static func restrict(
        _ search: inout ParentSearch, for member: Int, below parent: Int, in tree: borrowing TreeModel
    ) {
        let stripe = search.stripe
        search.staysInSite = stayInSite(member, stripe, in: tree)
        guard search.staysInSite == true, let site = tree.site(of: member),
            let successor = successor(site, stripe, in: tree),
            tree.forest.parent(successor, stripe) == parent
        else { return }
        search.avoided = []
        search.root = successor
    }

    /// The parent of the entry, if `member` is the successor. Even a full one has a slot once the entry is gone.
    static func parentOfEntry(for member: Int, _ stripe: Int, in tree: borrowing TreeModel) -> Int? {
        guard let site = tree.site(of: member), successor(site, stripe, in: tree) == member,
            let entry = tree.forest.parent(member, stripe), let parent = tree.forest.parent(entry, stripe),
            tree.isOfferable(parent), tree.members.canReach(parent, from: member)
        else { return nil }
        return parent
    }

    /// True if `member` has a backup on the wrong side of its uplink, or one that would fail with the entry.
    static func areMisplaced(_ member: Int, _ stripe: Int, in tree: borrowing TreeModel) -> Bool {
        guard tree.site(of: member) != nil, let parent = tree.forest.parent(member, stripe) else {
            return false
        }
        var search = ParentSearch(stripe: stripe)
        restrict(&search, for: member, below: parent, in: tree)
        return tree.forest[member, stripe].backups.contains {
            tree.members.shareSite($0, member) != search.staysInSite
                || !tree.forest.isAtOrAbove(search.root ?? $0, of: $0, stripe)
        }
    }

    /// Appoints a successor if the site needs one, and corrects the backups of the entry's children.
    static func review(_ site: Int, _ stripe: Int, in tree: inout TreeModel) {
        guard
            let entry = tree.sites[site].entries[stripe].last(where: {
                tree.forest[$0, stripe].childCount > 0
            })
        else { return }
        // During a failover, a new successor would bring a second copy in.
        guard tree.isDelivering(entry, stripe), tree.members[entry].ping.deadline == nil else {
            return tree.sites.requestReview(of: site, now: tree.now)
        }
        let children = tree.childrenInSite(entry, stripe)
        let former = tree.members.index(of: tree.sites[site].successors[stripe])
        let best = children.reversed().cheapest { child in
            // A member whose own link is slow would fail over to its backups outside again and again.
            guard tree.isDelivering(child, stripe), !tree.members[child].health.isWithdrawn,
                !SiteEntries.wasReplaced(child, in: tree)
            else { return nil }
            return (tree.members[child].slots.limit > 0 ? 0 : 4) + (tree.members[child].health.isWell ? 0 : 2)
                + (child == former ? 0 : 1)
        }
        tree.sites[site].successors[stripe] = best.map { tree.members[$0].id } ?? .none
        let changed = best == former ? [] : [former, best].compactMap { $0 }
        for member in changed { tree.members[member].coldBackupsGiven = nil }
        for member in changed + children { WarmBackups.improve(for: member, in: &tree) }
    }
}
