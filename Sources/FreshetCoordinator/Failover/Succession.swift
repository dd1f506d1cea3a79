import FreshetCore
import FreshetWire

/// Replaces a removed relay by a leaf, on one stripe. No free slot is near enough to the source for the relay's
/// subtrees, so the leaf takes its slot and adopts them.
struct Succession {
    /// The relay's parent.
    var parent: MemberID
    var stripe: Int
    /// The relay's cell in the ``SlotIndex``.
    var cell: Int
    /// The relay's children, and those that have just left it.
    var children: [MemberID]

    /// One for each stripe of `relay`, which is still in the tree.
    static func all(for relay: Int, in tree: borrowing TreeModel) -> [Succession] {
        let former = tree.members[relay].departure.formerChildren
        guard Int(tree.members[relay].slots.childCount) + former.count > 1, tree.site(of: relay) == nil else {
            return []
        }
        return tree.stripes.compactMap { stripe in
            guard let parent = tree.forest.parent(relay, stripe) else { return nil }
            return Succession(
                parent: tree.members[parent].id, stripe: stripe, cell: tree.members[relay].location.cell,
                children: tree.forest.children(relay, stripe).map { tree.members[$0].id } + former)
        }
    }

    /// Promotes a leaf, if at least two subtrees need it.
    func appoint(in tree: inout TreeModel) {
        guard tree.allowsOptimisation, let parent = tree.members.index(of: parent),
            ParentSearch(stripe: stripe, slot: .unused).fits(parent, in: tree)
        else { return }
        // The parent may have moved into one of the subtrees.
        let roots = children.compactMap { tree.members.index(of: $0) }.filter {
            needsSuccessor($0, in: tree) && !tree.forest.isAtOrAbove($0, of: parent, stripe)
        }
        guard roots.count > 1, let successor = successor(below: parent, above: roots, in: &tree) else {
            return
        }
        let adopted = roots.prefix(Int(ReservedSlots.freeCount(of: successor, in: tree)))
        // Orphans are told later, together with the relay's other orphans.
        let moved = [successor] + adopted.filter { tree.forest.parent($0, stripe) != nil }
        tree.setParent(successor, stripe, to: parent)
        for root in adopted { tree.setParent(root, stripe, to: successor) }
        for member in moved { Placement.completeMove(member, stripe, in: &tree) }
        tree.tally.successionCount += 1
    }

    /// True for the root of a subtree that is detached, too deep, or in a reserved slot.
    private func needsSuccessor(_ member: Int, in tree: borrowing TreeModel) -> Bool {
        guard tree.forest[member, stripe].childCount > 0, !tree.hasParentInSite(member, stripe) else {
            return false
        }
        guard let parent = tree.forest.parent(member, stripe) else { return true }
        return tree.isTooDeep(member, stripe) || ReservedSlots.reclaimableCount(of: parent, in: tree) < 0
    }

    /// The best of the deepest leaves, by delay, by slots for `roots`, and by stability.
    private func successor(below parent: Int, above roots: [Int], in tree: inout TreeModel) -> Int? {
        for depth in stride(from: Buckets.depthCount - 1, to: tree.depth(parent, stripe) + 1, by: -1) {
            let candidates = tree.slotIndex.candidates(
                near: cell, stripe: stripe, depth: depth, random: &tree.random)
            let best = candidates.cheapest { leaf in
                guard canSucceed(leaf, below: parent, above: roots, in: tree) else { return nil }
                let missing = max(0, Int64(roots.count) - Int64(ReservedSlots.freeCount(of: leaf, in: tree)))
                let penalty = missing * 100_000 + (tree.members[leaf].reputation.isStable ? 0 : 30_000)
                return Int64(tree.delay(of: leaf, below: parent, stripe)) + penalty
            }
            if let best { return best }
        }
        return nil
    }

    private func canSucceed(_ leaf: Int, below parent: Int, above roots: [Int], in tree: borrowing TreeModel)
        -> Bool
    {
        guard tree.members[leaf].slots.childCount == 0, tree.site(of: leaf) == nil,
            ReservedSlots.freeCount(of: leaf, in: tree) > 1,
            tree.members.canReach(parent, from: leaf), !tree.isStarving(leaf, stripe),
            tree.isSettled(leaf, stripe),
            tree.depth(parent, stripe) + 1 >= tree.leastDepth(of: leaf, stripe)
        else { return false }
        // A leaf from one of the subtrees would form a loop while the two move.
        return roots.allSatisfy {
            tree.members.canReach(leaf, from: $0) && !tree.forest.isAtOrAbove($0, of: leaf, stripe)
        }
    }
}
