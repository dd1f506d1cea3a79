import FreshetCore

/// Gives a member a parent in its own site, if the stream is there.
enum SitePlacement {
    enum Outcome {
        case placed
        /// The member is to be an entry.
        case needsOutside
        /// The site has no slot, and its uplink no capacity for another copy.
        case waits
    }

    /// A member that starves for so long below an entry that seems well may try a parent outside.
    private static let starvationTimeout = Nanoseconds.seconds(3)

    /// Places `member`, which has no parent, in the model only. `search` rules out the one that it has had.
    static func place(_ member: Int, _ search: ParentSearch, in tree: inout TreeModel) -> Outcome {
        guard let site = tree.site(of: member) else { return .needsOutside }
        let stripe = search.stripe
        let entries = tree.sites[site].entries[stripe].filter {
            tree.isAlive($0) && !tree.forest.isAtOrAbove(member, of: $0, stripe)
        }
        if entries.isEmpty, !tree.isRebuilding { return .needsOutside }
        // An entry gains nothing below another one that starves too.
        let wasEntry = search.excluded.contains { !tree.members.shareSite(member, $0) }
        if wasEntry, entries.count == 1, !tree.isDelivering(entries[0], stripe) { return .needsOutside }
        var search = search.inSite
        if attach(member, search, in: &tree) { return .placed }
        // When the uplink or the source fails, all members starve. Only one joins the entry in trying outside.
        if entries.count < 2,
            let starved = tree.members[member].starvation.duration(on: stripe, now: tree.now),
            starved >= starvationTimeout
                || entries.allSatisfy({ !tree.isDelivering($0, stripe) || tree.isSuspended($0) })
        {
            return .needsOutside
        }
        search.avoided = []
        if attach(member, search, in: &tree) { return .placed }
        search.excluded = []
        if takeAnySlot(member, search, in: &tree) { return .placed }
        return tree.isSiteCongested(member) ? .waits : .needsOutside
    }

    /// Takes a free or reserved slot in the site, or else frees one.
    static func takeAnySlot(_ member: Int, _ search: ParentSearch, in tree: inout TreeModel) -> Bool {
        attach(member, search, in: &tree) || freeSlot(for: member, search, in: &tree)
    }

    /// Takes a free slot, or else a reserved one.
    private static func attach(_ member: Int, _ search: ParentSearch, in tree: inout TreeModel) -> Bool {
        search.attach(member, in: &tree) || search.using(.unused).attach(member, in: &tree)
    }

    /// Gives `member` the slot of a child outside the site, or of a member that does not forward.
    private static func freeSlot(for member: Int, _ search: ParentSearch, in tree: inout TreeModel) -> Bool {
        guard let site = tree.site(of: member) else { return false }
        let others = tree.sites[site].members.filter {
            SiteSearch(conditions: search).suits($0, for: member, in: tree)
        }
        return others.contains { replaceExport(of: $0, by: member, search.stripe, in: &tree) }
            || others.contains { displace($0, by: member, search.stripe, in: &tree) }
    }

    private static func replaceExport(of parent: Int, by member: Int, _ stripe: Int, in tree: inout TreeModel)
        -> Bool
    {
        guard tree.members[parent].slots.unusedCount == 0, SiteSearch.hasShare(parent, stripe, in: tree),
            let export = SiteExports.all(of: parent, in: tree).first
        else { return false }
        // Below a member that does not forward, the export needs a slot elsewhere.
        let elsewhere = ParentSearch.moving(export.child, export.stripe, in: tree).using(.unused)
        guard
            tree.members[member].slots.unusedCount > 0 || elsewhere.best(for: export.child, in: &tree) != nil
        else { return false }
        tree.setParent(member, stripe, to: parent)
        Placement.reassign(export.child, export.stripe, awayFrom: nil, in: &tree)
        Signalling.release(export.child, from: parent, in: &tree)
        return true
    }

    private static func displace(_ leaf: Int, by member: Int, _ stripe: Int, in tree: inout TreeModel) -> Bool
    {
        guard tree.members[leaf].slots.limit == 0, tree.members[member].slots.unusedCount > 0,
            let parent = tree.forest.parent(leaf, stripe), tree.members[parent].slots.unusedCount >= 0,
            tree.members.canReach(parent, from: member), tree.members.canReach(member, from: leaf)
        else { return false }
        tree.setParent(member, stripe, to: parent)
        tree.setParent(leaf, stripe, to: member)
        tree.members[leaf].moves.movedAt = tree.now
        Placement.announce(leaf, stripe, displacedFrom: parent, in: &tree)
        return true
    }
}
