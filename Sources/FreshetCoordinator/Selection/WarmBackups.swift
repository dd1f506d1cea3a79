import FreshetCore
import FreshetWire

/// Chooses warm backups: the parents to which a member changes by itself. They are outside its parent's subtree, and
/// near enough to the source for its own.
enum WarmBackups {
    /// So many members with stale backups are handled at once.
    private static let batchLimit = 128

    /// Chooses the backups of `member` on `stripe`, in the model only.
    static func choose(for member: Int, _ stripe: Int, in tree: inout TreeModel) {
        tree.setBackups(member, stripe, to: [])
        tree.setBackups(member, stripe, to: find(for: member, stripe, in: &tree))
    }

    /// Looks again on each stripe where `member` has no backups, or has misplaced or too deep ones.
    static func improve(for member: Int, in tree: inout TreeModel) {
        var changed = StripeSet()
        for stripe in tree.stripes {
            if SiteBackups.areMisplaced(member, stripe, in: tree) {
                choose(for: member, stripe, in: &tree)
                changed.insert(StripeSet(stripe))
                continue
            }
            let position = tree.forest[member, stripe]
            var depth = Int.max
            if position.backup0 >= 0 {
                depth = tree.forest.backupDepth(of: member, stripe)
                guard position.childCount > 0,
                    depth + tree.forest.height(of: member, stripe) > tree.targetDepth
                else { continue }
            }
            tree.setBackups(member, stripe, to: [])
            let found = find(for: member, stripe, in: &tree)
            let isBetter =
                found.count >= max(1, position.backups.count)
                && found.allSatisfy { tree.depth($0, stripe) < depth }
            tree.setBackups(member, stripe, to: isBetter ? found : position.backups)
            if isBetter { changed.insert(StripeSet(stripe)) }
        }
        Signalling.assign(member, changed, in: &tree)
    }

    /// Handles the next batch of ``TreeModel/staleBackups``.
    static func improveStale(in tree: inout TreeModel) {
        let batch = tree.staleBackups.prefix(batchLimit)
        tree.staleBackups.removeFirst(batch.count)
        for id in batch {
            guard let member = tree.members.index(of: id) else { continue }
            tree.members[member].hasStaleBackups = false
            improve(for: member, in: &tree)
        }
    }

    /// All members that have `backup` get new backups.
    static func replaceEverywhere(_ backup: Int, in tree: inout TreeModel) {
        for user in tree.members[backup].slots.backupUsers { replace(backup, of: user, in: &tree) }
    }

    /// The same for those outside the site of `backup`.
    static func replaceOutside(_ backup: Int, in tree: inout TreeModel) {
        for user in tree.members[backup].slots.backupUsers where !tree.members.shareSite(user, backup) {
            replace(backup, of: user, in: &tree)
        }
    }

    /// `backup` has given reserved slots to children. The members that it can no longer back up get new backups.
    static func replaceOverbooked(_ backup: Int, in tree: inout TreeModel) {
        for user in tree.members[backup].slots.backupFor.reversed()
        where ReservedSlots.freeCount(of: backup, in: tree) < 0 {
            replace(backup, of: Int(user), in: &tree)
        }
    }

    private static func replace(_ backup: Int, of member: Int, in tree: inout TreeModel) {
        var changed = StripeSet()
        for stripe in tree.stripes where tree.forest[member, stripe].hasBackup(backup) {
            choose(for: member, stripe, in: &tree)
            // An orphan gets its backups with its next parent.
            if tree.forest.parent(member, stripe) != nil { changed.insert(StripeSet(stripe)) }
        }
        Signalling.assign(member, changed, in: &tree)
    }

    private static func find(for member: Int, _ stripe: Int, in tree: inout TreeModel) -> [Int] {
        guard let parent = tree.forest.parent(member, stripe) else { return [] }
        var search = ParentSearch.moving(member, stripe, in: tree)
        if parent == tree.source { search.excluded = [parent] } else { search.avoided = [parent] }
        search.isForBackup = true
        // A short silence must not move a member from the source, or a whole site, to an uplink that is too slow.
        if parent == tree.source || tree.uplinkSite(of: member) != nil || tree.census.expectsSlowUplinks {
            search.uplink = .proven
        }
        SiteBackups.restrict(&search, for: member, below: parent, in: tree)
        var found: [Int] = []
        if tree.configuration.backupCount > 0,
            let backup = SiteBackups.parentOfEntry(for: member, stripe, in: tree)
        {
            found.append(backup)
            search.excluded.append(backup)
        }
        while found.count < min(2, tree.configuration.backupCount) {
            let standby = found.isEmpty ? standby(for: member, below: parent, search, in: tree) : nil
            guard let backup = standby ?? best(for: member, search, in: &tree) else { break }
            found.append(backup)
            search.excluded.append(backup)
        }
        return found
    }

    private static func best(for member: Int, _ search: ParentSearch, in tree: inout TreeModel) -> Int? {
        if search.staysInSite == true { return search.using(.backup).best(for: member, in: &tree) }
        guard search.height > 0 else { return search.best(for: member, in: &tree) }
        var alone = search
        alone.height = 0
        return search.within(depth: tree.targetDepth).best(for: member, in: &tree)
            ?? reserved(for: member, search.using(.backup), in: &tree)
            ?? search.best(for: member, in: &tree) ?? alone.best(for: member, in: &tree)
    }

    /// Standby relays back up the first two levels.
    private static func standby(
        for member: Int, below parent: Int, _ search: ParentSearch, in tree: borrowing TreeModel
    ) -> Int? {
        guard let source = tree.source,
            tree.forest.parent(parent, search.stripe) == source || parent == source
        else { return nil }
        let search = ParentSearch(
            stripe: search.stripe, excluded: [parent], height: search.height, slot: .backup)
        return tree.members.standbys.first { search.accepts($0, for: member, in: tree) }
    }

    /// The deepest reserved slot that fits, since higher subtrees need the others. It may be one level too deep: a
    /// successor soon adopts the subtree.
    private static func reserved(for member: Int, _ search: ParentSearch, in tree: inout TreeModel) -> Int? {
        for depth in (1..<max(2, tree.targetDepth - search.height + 1)).reversed() {
            let found = tree.slotIndex.reserved(stripe: search.stripe, depth: depth, random: &tree.random)
                .filter {
                    search.accepts($0, for: member, in: tree)
                        && !backsUpSibling($0, of: member, search.stripe, in: tree)
                }
            if let best = search.cheapest(of: found, for: member, in: tree) { return best }
        }
        return nil
    }

    /// Siblings lose their parent at the same time, so they cannot share a slot.
    static func backsUpSibling(
        _ candidate: Int, of member: Int, _ stripe: Int, in tree: borrowing TreeModel
    ) -> Bool {
        guard let parent = tree.forest.parent(member, stripe), parent != tree.source else { return false }
        return tree.members[candidate].slots.backupFor.contains {
            tree.forest.parent(Int($0), stripe) == parent
        }
    }
}
