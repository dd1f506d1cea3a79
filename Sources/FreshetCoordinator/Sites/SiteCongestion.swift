import FreshetCore

/// Congestion as a site has it. When an entry loses packets, either its own link or the uplink is too slow. The
/// successor replaces it once; if the loss stays, it is the uplink's, and nobody is blamed or moved.
enum SiteCongestion {
    /// A new entry has recovered within this time, if it does.
    private static let trialInterval = Nanoseconds.seconds(4)
    /// The verdict outlasts the last report of loss by so long.
    private static let holdInterval = Nanoseconds.seconds(3)

    /// True if the loss of `member` on `stripe` arises at the entry of its site or before.
    static func explainsLoss(of member: Int, _ stripe: Int, in tree: borrowing TreeModel) -> Bool {
        if tree.isSiteCongested(member) { return true }
        guard let entry = tree.entry(above: member, stripe), entry != member else { return false }
        return !tree.members[entry].health.isWell || tree.isStarving(entry, stripe)
    }

    /// True if one slow link explains why two children of `parent` lose packets, and so they count as one against it.
    static func shareLink(_ first: Int, _ second: Int, from parent: Int, in tree: borrowing TreeModel) -> Bool
    {
        if first == second { return true }
        guard let id = tree.members[first].site.id, !tree.sites.ofSource.contains(id) else { return false }
        return id == tree.members[second].site.id && id != tree.members[parent].site.id
    }

    /// `member` loses packets below a parent that does not. True if that is dealt with here.
    static func review(_ member: Int, _ swaps: inout SwapSchedule, in tree: inout TreeModel) -> Bool {
        guard let site = tree.site(of: member) else { return false }
        let stripes = tree.stripes.filter {
            tree.entry(above: member, $0) == member && !tree.childrenInSite(member, $0).isEmpty
        }
        if stripes.isEmpty { return tree.stripes.contains { explainsLoss(of: member, $0, in: tree) } }
        let replacedAt = tree.sites[site].entryReplacedAt
        if replacedAt.isWithin(trialInterval, before: tree.now) { return true }
        if tree.isSiteCongested(member)
            || replacedAt.isWithin(SiteEntries.replacementInterval, before: tree.now)
        {
            tree.sites[site].congestionDeadline = tree.now + holdInterval
            return true
        }
        var isReplaced = false
        for stripe in stripes {
            guard let successor = SiteBackups.successor(site, stripe, in: tree),
                tree.forest.parent(successor, stripe) == member,
                SiteEntries.replace(member, by: successor, stripe, &swaps, in: &tree)
            else { continue }
            isReplaced = true
        }
        return isReplaced
    }
}
