import FreshetCore
import FreshetWire

/// Moves children away from a member whose link is too slow.
enum LoadShedding {
    /// After the cause is removed, the members below it still report congestion for so long.
    private static let recoveryInterval = Nanoseconds.seconds(5)

    /// The congestion of the members below `member` has a cause there, which is being removed.
    static func excuseDescendants(of member: Int, in tree: inout TreeModel) {
        for stripe in tree.stripes {
            for descendant in tree.forest.branch(of: member, stripe).dropFirst() {
                let wasWithdrawn = tree.members[descendant].health.isWithdrawn
                tree.members[descendant].health.excuse(until: tree.now + recoveryInterval)
                if wasWithdrawn { ChildLimits.update(descendant, in: &tree) }
                tree.reindex(descendant)
            }
        }
    }

    /// Moves the children for which `member` has no slots any more.
    static func shedChildren(of member: Int, _ swaps: inout SwapSchedule, in tree: inout TreeModel) {
        excuseDescendants(of: member, in: &tree)
        tree.reindex(member)
        guard tree.members[member].health.slotCeiling == 0 else {
            return ChildLimits.update(member, in: &tree)
        }
        var successions: [(stripe: Int, successor: Int, parent: Int, siblings: [Int])] = []
        for stripe in tree.stripes {
            let elsewhere = ParentSearch(stripe: stripe, avoided: [member])
            let left = tree.forest.children(member, stripe).filter { child in
                let isEntry = !tree.members.shareSite(child, member)
                return
                    !(isEntry && moveSafely(child, elsewhere, in: &tree) || move(child, elsewhere, in: &tree))
            }
            // Nobody outside this subtree has a slot, so the child with the most replaces the member.
            // One in its site comes first.
            guard let parent = tree.forest.parent(member, stripe) else { continue }
            let able = left.filter { tree.isOfferable($0) && tree.members.canReach(parent, from: $0) }
            let inSite = able.filter { tree.members.shareSite($0, member) }
            guard
                let successor = (inSite.isEmpty ? able : inSite).max(by: {
                    tree.members[$0].slots.unusedCount < tree.members[$1].slots.unusedCount
                })
            else { continue }
            for detached in left + [member] { tree.setParent(detached, stripe, to: nil) }
            tree.setParent(successor, stripe, to: parent)
            successions.append((stripe, successor, parent, left.filter { $0 != successor }))
        }
        ChildLimits.update(member, in: &tree)
        for (stripe, successor, parent, siblings) in successions {
            // The siblings are told when the successor has moved. The member feeds them until then, so it is last.
            for other in siblings + [member] where Placement.place(other, stripe, in: &tree) {
                guard let destination = tree.forest.parent(other, stripe) else { continue }
                let swap = Swap(
                    stripe: stripe, promoted: successor, formerParent: member, parent: parent, demoted: other,
                    destination: destination)
                swaps.schedule(
                    other == member ? .children : .demoted, of: swap.map { tree.members[$0].id }, in: &tree)
            }
            Signalling.release(member, from: parent, in: &tree)
            Placement.completeMove(successor, stripe, in: &tree)
            tree.tally.successionCount += 1
        }
        WarmBackups.replaceEverywhere(member, in: &tree)
    }

    /// Gives `member` and its subtree a parent outside its site whose uplink is proven or on trial; false if there is none.
    static func moveSafely(_ member: Int, _ search: ParentSearch, in tree: inout TreeModel) -> Bool {
        var search = search
        search.height = tree.forest.height(of: member, search.stripe)
        guard CautiousPlacement.place(member, search, in: &tree) == .placed else { return false }
        tree.tally.regraftCount += 1
        Placement.completeMove(member, search.stripe, in: &tree)
        return true
    }

    /// Gives `member` and its subtree the best parent that `search` finds; false if there is none.
    static func move(_ member: Int, _ search: ParentSearch, in tree: inout TreeModel) -> Bool {
        var search = search
        search.height = tree.forest.height(of: member, search.stripe)
        guard let parent = search.best(for: member, in: &tree) else { return false }
        tree.tally.regraftCount += 1
        Placement.move(member, search.stripe, to: parent, in: &tree)
        return true
    }
}
