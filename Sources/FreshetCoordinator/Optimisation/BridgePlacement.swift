import FreshetCore
import FreshetWire

/// Keeps a bridge at least as near to the source as a member of its island. The member takes a stripe from the bridge
/// only then, because a deeper bridge may depend on it.
///
/// Each report of a member compares two depths per stripe, and causes at most one move or swap.
struct BridgePlacement {
    private let bridge: Int
    private let member: Int
    private let stripe: Int

    /// `member` has reported. If it is above its bridge in some stripe, one of the two moves.
    static func review(_ member: Int, _ swaps: inout SwapSchedule, in tree: inout TreeModel) {
        let id = tree.members[member].id
        tree.islands.note(tree.members[member], now: tree.now)
        guard let bridge = tree.bridge(of: member) else { return }
        // The FEC stripe is never parked.
        let mediaStripes = tree.stripes.dropLast(tree.configuration.hasParity ? 1 : 0)
        let inverted = mediaStripes.filter {
            tree.forest.isAttached(bridge, $0) && tree.depth(member, $0) < tree.depth(bridge, $0)
                // A bridge that does not forward cannot be the entry of its site.
                && (tree.members[bridge].slots.limit > 0 || tree.entry(above: bridge, $0) != member)
        }
        if inverted.isEmpty, tree.members[member].reception.paths.fed == .island {
            tree.islands.noteSuccess(for: id)
        }
        guard tree.allowsOptimisation, !tree.run.hasEnded, tree.islands.mayAttempt(for: id, now: tree.now),
            !tree.isSuspended(member), isHealthy(bridge, in: tree)
        else { return }
        let ready = inverted.map { BridgePlacement(bridge: bridge, member: member, stripe: $0) }.filter {
            $0.isReady(in: tree)
        }
        if ready.isEmpty { return }
        tree.islands.noteAttempt(for: id, freeCount: mediaStripes.count, now: tree.now)
        if ready.contains(where: { $0.reorder(&swaps, in: &tree) }) { tree.tally.promotionCount += 1 }
    }

    private static func isHealthy(_ member: Int, in tree: borrowing TreeModel) -> Bool {
        tree.members[member].connection != nil && tree.members[member].health.isWell
            && !tree.isSuspended(member)
    }

    /// True when nothing else is changing around the two.
    private func isReady(in tree: borrowing TreeModel) -> Bool {
        guard let parent = tree.forest.parent(member, stripe),
            !tree.members[parent].moves.isSwappingChild(now: tree.now)
        else { return false }
        return [bridge, member].allSatisfy {
            tree.isSettled($0, stripe) && !tree.isStarving($0, stripe) && !tree.isOnSilentPath($0, stripe)
        }
    }

    /// Makes the first change that is possible: raises the bridge, swaps the two, or lowers the member.
    private func reorder(_ swaps: inout SwapSchedule, in tree: inout TreeModel) -> Bool {
        let depth = tree.depth(member, stripe)
        if move(bridge, ParentSearch(stripe: stripe, depthBelow: depth), in: &tree) { return true }
        // A slot near the source is better used by a member that forwards.
        if tree.members[bridge].slots.limit == 0, let parent = tree.forest.parent(bridge, stripe),
            Self.isHealthy(parent, in: tree), tree.depth(parent, stripe) > depth,
            tree.leastDepth(of: parent, stripe) <= depth, promote(parent, &swaps, in: &tree)
        {
            return true
        }
        if promote(bridge, &swaps, in: &tree) || raiseBridgeInSite(to: depth, in: &tree) { return true }
        if tree.forest.isAtOrAbove(member, of: bridge, stripe) { return false }
        var search = searchBelowBridge(in: tree)
        // The optimiser would undo a move that makes the tree too deep.
        search.depthBelow = max(search.leastDepth + 1, tree.targetDepth - search.height)
        return move(member, search, in: &tree)
    }

    /// Gives the bridge a reserved slot in its site, or that of a child outside.
    private func raiseBridgeInSite(to depth: Int, in tree: inout TreeModel) -> Bool {
        let search = ParentSearch(stripe: stripe, depthBelow: depth).inSite
        guard tree.hasParentInSite(bridge, stripe),
            SitePlacement.takeAnySlot(bridge, search, in: &tree)
        else { return false }
        Placement.completeMove(bridge, stripe, in: &tree)
        return true
    }

    /// A search for a slot for the member that is at least as deep as the bridge.
    private func searchBelowBridge(in tree: borrowing TreeModel) -> ParentSearch {
        var search = ParentSearch.moving(member, stripe, in: tree)
        search.leastDepth = tree.depth(bridge, stripe) - 1
        return search
    }

    private func move(_ moved: Int, _ search: ParentSearch, in tree: inout TreeModel) -> Bool {
        var search = search
        search.addsExports = false
        guard let parent = search.best(for: moved, in: &tree), tree.isSettled(parent, stripe) else {
            return false
        }
        Placement.move(moved, stripe, to: parent, in: &tree)
        return true
    }

    /// Gives the member's slot to `promoted`, which is the bridge or its parent. The member then moves below that, to a
    /// free slot, or to the vacated one. Each keeps its children.
    private func promote(_ promoted: Int, _ swaps: inout SwapSchedule, in tree: inout TreeModel) -> Bool {
        guard let parent = tree.forest.parent(member, stripe),
            let formerParent = tree.forest.parent(promoted, stripe),
            tree.site(of: promoted) == tree.site(of: member),
            tree.isOfferable(parent) || tree.hasParentInSite(member, stripe),
            tree.members.canReach(parent, from: promoted)
        else { return false }
        tree.setParent(member, stripe, to: nil)
        tree.setParent(promoted, stripe, to: parent)
        var search = searchBelowBridge(in: tree)
        search.staysInSite = tree.site(of: member) != nil
        // In a small site, backups have reserved most slots.
        if search.staysInSite == true { search.slot = .unused }
        search.addsExports = false
        var choices = ReservedSlots.reclaimableCount(of: promoted, in: tree) > 0 ? [promoted] : []
        if let free = search.best(for: member, in: &tree), tree.isSettled(free, stripe) {
            choices.append(free)
        }
        choices.append(formerParent)
        guard
            let destination = choices.first(where: {
                search.using(.unused).accepts($0, for: member, in: tree)
            })
        else {
            tree.setParent(promoted, stripe, to: nil)
            tree.setParent(member, stripe, to: parent)
            tree.setParent(promoted, stripe, to: formerParent)
            return false
        }
        let swap = Swap(
            stripe: stripe, promoted: promoted, formerParent: formerParent, parent: parent, demoted: member,
            destination: destination)
        swaps.begin(swap, in: &tree)
        WarmBackups.replaceOverbooked(destination, in: &tree)
        return true
    }
}
