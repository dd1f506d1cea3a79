import FreshetCore
import FreshetWire

/// An attempt to give one member a better position on its home stripe.
struct Promotion {
    /// A move that saves no level must save at least so many microseconds.
    private static let leastGain: Int64 = 2_000

    let stripe: Int
    private let member: Int
    private let parent: Int
    private let depth: Int
    private let height: Int

    /// `nil` if `member` cannot be moved up now.
    init?(_ member: Int, in tree: inout TreeModel) {
        let stripe = tree.members[member].slots.home ?? 0
        guard tree.forest.isAttached(member, stripe), let parent = tree.forest.parent(member, stripe) else {
            return nil
        }
        // Coordinates have changed since the delays were computed.
        tree.updateSubtree(parent, stripe)
        guard tree.depth(member, stripe) > 1, tree.isSettled(member, stripe) else { return nil }
        (self.member, self.stripe, self.parent) = (member, stripe, parent)
        (depth, height) = (tree.depth(member, stripe), tree.forest.height(of: member, stripe))
    }

    /// Takes the slot of a leaf that is nearer to the source.
    func displaceLeaf(in tree: inout TreeModel) -> Bool {
        guard height + depth <= tree.configuration.depthLimit, tree.leastDepth(of: member, stripe) == 1,
            tree.isUplinkTrusted(member),
            Placement.displaceLeaf(
                by: member, stripe, depthBelow: depth, delayBelow: tree.forest[member, stripe].delay,
                in: &tree)
        else { return false }
        Placement.completeMove(member, stripe, in: &tree)
        return true
    }

    /// Takes a free slot that saves a level, or the configured share of the delay. An urgent move does not wait for the
    /// new parent to settle.
    func takeFreeSlot(isUrgent: Bool, in tree: inout TreeModel) -> Bool {
        var search = ParentSearch(stripe: stripe, excluded: [parent], height: height, depthBelow: depth)
        search.uplink = isUrgent ? .any : .proven
        search.addsExports = SiteExports.isExport(to: member, stripe, in: tree)
        // A shorter path may be a level deeper, within the target depth.
        if !tree.isNeededBridge(member), depth + height < tree.targetDepth { search.depthBelow += 1 }
        search.leastDepth = tree.leastDepth(of: member, stripe) - 1
        guard let next = search.best(for: member, in: &tree), isUrgent || tree.isSettled(next, stripe) else {
            return false
        }
        let delay = Int64(tree.forest[member, stripe].delay)
        let savesLevel = tree.depth(next, stripe) + 1 < depth
        if tree.hasParentInSite(member, stripe), !savesLevel { return false }
        if !isUrgent,
            SiteExports.copyCount(at: next, in: tree) >= max(1, SiteExports.copyCount(at: parent, in: tree))
        {
            return false
        }
        let wanted =
            savesLevel ? 0 : max(Self.leastGain, delay * Int64(tree.configuration.moveGainPerMille) / 1000)
        guard delay - Int64(tree.delay(of: member, below: next, stripe)) >= wanted else { return false }
        Placement.move(member, stripe, to: next, in: &tree)
        return true
    }
}
