import FreshetCore
import FreshetWire

/// Swaps a member with one nearer to the source. Early members are near the source whatever their links, and a slow
/// link there counts twice for every descendant. A member that serves them sooner takes over the slot and the children.
struct SwapSearch {
    private static let candidateLimit = 96
    /// What a swap must save for each member that it moves, in millionths of the direct delay from the source.
    private static let leastGain: Int64 = 50_000
    /// The direct delay counts as at least so many microseconds, since shorter ones are mostly noise.
    private static let leastDirectDelay: Int64 = 40_000
    /// A member is not swapped within this time of a move.
    private static let moveInterval = Nanoseconds.seconds(5)

    let member: Int
    let stripe: Int

    /// Begins the best swap, if there is one. Returns how many members it moves.
    func run(_ swaps: inout SwapSchedule, in tree: inout TreeModel) -> Int {
        guard mayRise(in: tree), let formerParent = tree.forest.parent(member, stripe),
            let other = bestPartner(in: tree),
            let parent = tree.forest.parent(other, stripe), tree.isSettled(other, stripe)
        else { return 0 }
        if tree.members[parent].moves.isSwappingChild(now: tree.now) {
            tree.members[member].moves.postponeReview()
            return 0
        }
        let children = tree.forest.children(other, stripe)
        tree.setParent(other, stripe, to: nil)
        tree.setParent(member, stripe, to: parent)
        for child in children { tree.setParent(child, stripe, to: member) }
        let destination = ReservedSlots.reclaimableCount(of: member, in: tree) > 0 ? member : formerParent
        let swap = Swap(
            stripe: stripe, promoted: member, formerParent: formerParent, parent: parent, demoted: other,
            destination: destination, children: children)
        swaps.begin(swap, in: &tree)
        WarmBackups.replaceOverbooked(member, in: &tree)
        return children.count + 2
    }

    private func isMovable(_ member: Int, in tree: borrowing TreeModel) -> Bool {
        tree.members[member].location.isReliable && tree.site(of: member) == nil
            && !tree.members[member].moves.hasMoved(within: Self.moveInterval, now: tree.now)
    }

    private func mayRise(in tree: borrowing TreeModel) -> Bool {
        guard isMovable(member, in: tree), tree.members[member].reputation.isStable, tree.isOfferable(member),
            tree.members[member].role != .standby, tree.isUplinkTrusted(member),
            !SiteExports.isLimited(member, in: tree)
        else { return false }
        return !tree.isStarving(member, stripe) && !tree.isBelowFailover(member, stripe)
    }

    /// Looks at the siblings of the member's ancestors. An ancestor would refuse the member as a loop.
    private func bestPartner(in tree: borrowing TreeModel) -> Int? {
        guard var ancestor = tree.forest.parent(member, stripe) else { return nil }
        var candidates: [Int] = []
        while let parent = tree.forest.parent(ancestor, stripe), candidates.count < Self.candidateLimit {
            for sibling in tree.forest.children(parent, stripe) where sibling != ancestor {
                candidates.append(sibling)
            }
            ancestor = parent
        }
        return candidates.cheapest { gain(replacing: $0, in: tree).map { -$0 } }
    }

    /// The delay that all moved members and their children save; `nil` if it is too little, or the swap is not allowed.
    /// Each delay is relative to the direct one, since a millisecond is much to a neighbour of the source.
    private func gain(replacing other: Int, in tree: borrowing TreeModel) -> Int64? {
        let position = tree.forest[other, stripe]
        let slots = ReservedSlots.reclaimableCount(of: member, in: tree)
        // The slot of a member that is leaving goes to its successor.
        guard position.childCount <= slots, tree.members[other].role == .viewer,
            tree.members[other].connection != nil,
            isMovable(other, in: tree), !tree.isSuspended(other), !tree.isNeededBridge(other),
            Int(position.depth) >= tree.leastDepth(of: member, stripe),
            let formerParent = tree.forest.parent(member, stripe)
        else { return nil }
        let (old, new) = (
            Int64(position.delay), Int64(tree.delay(of: member, below: Int(position.parent), stripe))
        )
        var gain = (Int64(tree.forest[member, stripe].delay) - new) * weight(of: member, in: tree)
        let demoted =
            position.childCount < slots
            ? new + tree.members.hopDelay(member, other)
            : Int64(tree.delay(of: other, below: formerParent, stripe))
        gain -= (demoted - old) * 1_000_000 / directDelay(to: other, in: tree)
        var child = Int(position.firstChild)
        while child >= 0 {
            let saved = old + tree.members.hopDelay(other, child) - new - tree.members.hopDelay(member, child)
            gain += saved * weight(of: child, in: tree)
            child = Int(tree.forest[child, stripe].nextSibling)
        }
        return gain >= (Int64(position.childCount) + 2) * Self.leastGain ? gain : nil
    }

    /// The value of a microsecond to `member` and its children, which are assumed to be near it.
    private func weight(of member: Int, in tree: borrowing TreeModel) -> Int64 {
        Int64(tree.forest[member, stripe].childCount + 1) * 1_000_000 / directDelay(to: member, in: tree)
    }

    private func directDelay(to member: Int, in tree: borrowing TreeModel) -> Int64 {
        guard let source = tree.source else { return Self.leastDirectDelay }
        return max(Self.leastDirectDelay, tree.members.hopDelay(source, member))
    }
}
