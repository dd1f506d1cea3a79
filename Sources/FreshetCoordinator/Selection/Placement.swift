import FreshetCore
import FreshetWire

/// Finds a parent for a member that must have one, by ever weaker conditions, and completes moves.
enum Placement {
    /// Gives new members parents and backups on every stripe, and tells them.
    static func placeNew(_ members: [Int], in tree: inout TreeModel) {
        // All get parents first. Otherwise backups would reserve the slots near the source.
        let placed = members.map { member in
            tree.stripes.filter { tree.forest.parent(member, $0) == nil && place(member, $0, in: &tree) }
        }
        for (member, stripes) in zip(members, placed) {
            var set = StripeSet()
            for stripe in stripes {
                WarmBackups.choose(for: member, stripe, in: &tree)
                set.insert(StripeSet(stripe))
            }
            Signalling.assign(member, set, isFirst: true, in: &tree)
        }
    }

    /// Gives `member` a parent, in the model only. If there is none, it queues the member and returns false.
    static func place(_ member: Int, _ stripe: Int, awayFrom former: Int? = nil, in tree: inout TreeModel)
        -> Bool
    {
        var search = ParentSearch.moving(member, stripe, excluding: former.map { [$0] } ?? [], in: tree)
        // The subtree of a failed parent has no stream either.
        if former != tree.source { search.avoided = search.excluded }
        let outcome = SitePlacement.place(member, search, in: &tree)
        if outcome == .placed || outcome == .needsOutside && placeOutside(member, search, in: &tree) {
            return true
        }
        tree.orphans.add([.init(member: tree.members[member].id, stripe: stripe)], now: tree.now)
        if !tree.expectsMedia(member) { tree.members[member].trial.hasWaited = true }
        StarvationReview.noteOrphan(member, stripe, in: &tree)
        return false
    }

    private static func placeOutside(_ member: Int, _ search: ParentSearch, in tree: inout TreeModel) -> Bool
    {
        var search = search
        let stripe = search.stripe
        let cautious = CautiousPlacement.placeIfNeeded(member, search, in: &tree)
        if cautious != .refused { return cautious == .placed }
        defer { CautiousPlacement.notePlacement(of: member, stripe, in: &tree) }
        if search.within(depth: tree.targetDepth).attach(member, in: &tree) { return true }
        tree.noteTooDeep(member)
        if search.attach(member, in: &tree) { return true }
        let depthBelow = tree.configuration.depthLimit - search.height + 1
        if mayDisplace(member, in: tree),
            displaceLeaf(by: member, stripe, avoiding: search.avoided, depthBelow: depthBelow, in: &tree)
        {
            return true
        }
        (search.slot, search.avoided) = (.unused, [])
        if search.attach(member, in: &tree) { return true }
        let outcome = SourceSlots.place(member, search, in: &tree)
        if outcome != .refused { return outcome == .placed }
        if SlotExchange.undo(for: member, stripe, in: &tree) { return true }
        search.excluded = []
        return search.attach(member, in: &tree) || placeAcrossNetworks(member, search, in: &tree)
            || takeSourceSlot(member, stripe, in: &tree) { _, _ in true }
            || replaceSuspendedLeaf(by: member, stripe, in: &tree)
            || SiteExports.placeOnTrial(member, search, in: &tree)
    }

    /// A leaf that plays is handed to an unproven uplink only as a last resort, and if that is likely to work.
    private static func mayDisplace(_ member: Int, in tree: borrowing TreeModel) -> Bool {
        if tree.isUplinkTrusted(member) { return true }
        return SourceSlots.areExhausted(in: tree) && !tree.census.expectsSlowUplinks
            && tree.now >= max(tree.members[member].trial.displacementDeadline, tree.exchangeBackOff.deadline)
    }

    /// A relay with a slow uplink may be suspended and hold the source's last slot, while its former subtree starves.
    /// `member`, the root of that subtree, takes the slot, and the relay moves below it.
    private static func replaceSuspendedLeaf(by member: Int, _ stripe: Int, in tree: inout TreeModel) -> Bool
    {
        guard let source = source(for: member, stripe, in: tree), tree.forest.height(of: member, stripe) > 0,
            let leaf = tree.forest.children(source, stripe).first(where: {
                tree.isSuspended($0) && tree.isAlive($0) && tree.members[$0].health.uplinkLimit != nil
                    && tree.forest[$0, stripe].childCount == 0
            })
        else { return false }
        tree.setParent(member, stripe, to: source)
        var search = ParentSearch(stripe: stripe, slot: .unused, root: member)
        search.staysInSite = tree.members.shareSite(member, leaf)
        guard search.attach(leaf, in: &tree) else {
            tree.setParent(member, stripe, to: nil)
            return false
        }
        tree.members[leaf].moves.movedAt = tree.now
        announce(leaf, stripe, displacedFrom: source, in: &tree)
        return true
    }

    /// Moves `member` and its subtree to another parent, and tells it.
    static func reassign(_ member: Int, _ stripe: Int, awayFrom former: Int?, in tree: inout TreeModel) {
        guard member != tree.source else { return }
        if former == tree.source, CautiousPlacement.staysAtSource(member, stripe, in: &tree) {
            return announce(member, stripe, in: &tree)
        }
        tree.tally.regraftCount += 1
        tree.setParent(member, stripe, to: nil)
        if reattach(member, stripe, awayFrom: former, in: &tree) { announce(member, stripe, in: &tree) }
    }

    /// As ``place(_:_:awayFrom:in:)``, and counts as a move.
    static func reattach(_ member: Int, _ stripe: Int, awayFrom former: Int? = nil, in tree: inout TreeModel)
        -> Bool
    {
        guard place(member, stripe, awayFrom: former, in: &tree) else { return false }
        tree.members[member].moves.movedAt = tree.now
        return true
    }

    static func retryOrphans(in tree: inout TreeModel) {
        guard let (batch, rest) = tree.orphans.takeDue(now: tree.now) else { return }
        for orphan in batch {
            guard let member = tree.members.index(of: orphan.member),
                tree.forest.parent(member, orphan.stripe) == nil
            else { continue }
            if reattach(member, orphan.stripe, in: &tree) { announce(member, orphan.stripe, in: &tree) }
        }
        tree.orphans.add(rest, now: tree.now)
    }

    /// Chooses backups for the present position of `member`, and tells it. `former` has given its slot to another.
    static func announce(
        _ member: Int, _ stripe: Int, displacedFrom former: Int? = nil, in tree: inout TreeModel
    ) {
        WarmBackups.choose(for: member, stripe, in: &tree)
        if let former { Signalling.release(member, from: former, in: &tree) }
        Signalling.assign(member, StripeSet(stripe), in: &tree)
    }

    /// Announces a planned move. `member` stops being the backup of members whose parent is now its ancestor.
    static func completeMove(_ member: Int, _ stripe: Int, in tree: inout TreeModel) {
        tree.members[member].moves.movedAt = tree.now
        announce(member, stripe, in: &tree)
        for user in tree.members[member].slots.backupUsers {
            guard tree.forest[user, stripe].hasBackup(member), let parent = tree.forest.parent(user, stripe),
                parent != tree.source, tree.forest.isAtOrAbove(parent, of: member, stripe)
            else { continue }
            announce(user, stripe, in: &tree)
        }
    }

    static func move(_ member: Int, _ stripe: Int, to parent: Int, in tree: inout TreeModel) {
        tree.setParent(member, stripe, to: parent)
        completeMove(member, stripe, in: &tree)
    }

    /// Gives `member`, which forwards `stripe`, the slot of a leaf that does not. The leaf becomes its child.
    /// With `delayBelow` the move is optional, and spares bridges and leaves that have just moved.
    static func displaceLeaf(
        by member: Int, _ stripe: Int, avoiding avoided: [Int] = [], depthBelow: Int,
        delayBelow: Int32 = .max,
        in tree: inout TreeModel
    ) -> Bool {
        guard tree.members[member].slots.isHome(stripe), ReservedSlots.freeCount(of: member, in: tree) > 0,
            delayBelow == .max || tree.site(of: member) == nil,
            !SiteExports.isLimited(member, in: tree) || !SiteExports.isUnproven(at: member, in: tree)
        else {
            return false
        }
        let roots = avoided + [member]
        for depth in 1..<max(1, min(depthBelow, tree.configuration.depthLimit - 1)) {
            let leaf = tree.slotIndex.leaves(stripe: stripe, depth: depth, random: &tree.random).cheapest {
                leaf in
                guard leaf != member, let parent = tree.forest.parent(leaf, stripe),
                    !tree.hasParentInSite(leaf, stripe), tree.members[leaf].trial.keepsSlotUntil <= tree.now,
                    delayBelow == .max || !SiteExports.isLimited(parent, in: tree),
                    !roots.contains(where: { tree.forest.isAtOrAbove($0, of: parent, stripe) }),
                    tree.members.canReach(parent, from: member), tree.members.canReach(member, from: leaf),
                    delayBelow == .max || tree.isSettled(leaf, stripe) && !tree.isNeededBridge(leaf)
                else { return nil }
                let delay = tree.delay(of: member, below: parent, stripe)
                return delay < delayBelow ? Int64(delay) : nil
            }
            guard let leaf, let parent = tree.forest.parent(leaf, stripe) else { continue }
            tree.setParent(leaf, stripe, to: nil)
            tree.setParent(member, stripe, to: parent)
            tree.setParent(leaf, stripe, to: member)
            if !tree.isUplinkTrusted(member) {
                tree.members[leaf].trial.displacer = (tree.members[member].id, tree.now)
            }
            announce(leaf, stripe, displacedFrom: parent, in: &tree)
            return true
        }
        return false
    }

    /// Nobody on the network of `member` has a slot. If the source's slots went to other networks, one of its children
    /// moves down in its own network, and `member` takes the slot. Failing that, `member` tries the other networks.
    private static func placeAcrossNetworks(_ member: Int, _ search: ParentSearch, in tree: inout TreeModel)
        -> Bool
    {
        guard let source = tree.source, tree.members[member].endpoint.networks.via != nil else {
            return false
        }
        guard
            tree.forest.children(source, search.stripe).contains(where: {
                tree.members.isApart($0, from: member)
            })
        else { return false }
        if takeSourceSlot(member, search.stripe, in: &tree, from: { $1.members.isApart($0, from: member) }) {
            return true
        }
        tree.members[member].endpoint.networks.triesAnyNetwork = true
        defer { tree.members[member].endpoint.networks.triesAnyNetwork = false }
        return search.attach(member, in: &tree)
    }

    /// Gives `member` the slot of a child of the source that `yields`, and for which there is another parent.
    static func takeSourceSlot(
        _ member: Int, _ stripe: Int, in tree: inout TreeModel,
        from yields: (Int, borrowing TreeModel) -> Bool
    ) -> Bool {
        guard let source = source(for: member, stripe, in: tree), tree.members[source].slots.unusedCount >= 0
        else { return false }
        for child in tree.forest.children(source, stripe).filter({ yields($0, tree) }).prefix(16) {
            var lower = ParentSearch.moving(child, stripe, excluding: [source], in: tree).using(.unused)
            lower.uplink = tree.members.isApart(child, from: member) ? .any : .proven
            guard lower.attach(child, in: &tree) else { continue }
            tree.setParent(member, stripe, to: source)
            tree.members[child].moves.movedAt = tree.now
            announce(child, stripe, displacedFrom: source, in: &tree)
            return true
        }
        return false
    }

    /// The source, if it could be the parent of `member` and its subtree.
    private static func source(for member: Int, _ stripe: Int, in tree: borrowing TreeModel) -> Int? {
        guard let source = tree.source, tree.isOfferable(source), tree.members.canReach(source, from: member),
            tree.forest.height(of: member, stripe) < tree.configuration.depthLimit
        else { return nil }
        return source
    }
}
