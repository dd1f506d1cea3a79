import FreshetCore
import FreshetWire

/// Keeps each bridge at least as near to the source as the members of its island. They take a stripe from the bridge
/// only then, because a deeper bridge may depend on them.
///
/// Each report of a member compares two depths per stripe, and causes at most one move or swap.
extension Coordinator {
    /// `member` has reported. If it is above its bridge in some stripe, one of the two moves.
    mutating func reviewIsland(of member: Int) {
        let id = records[member].id
        islands.note(records[member], now: now)
        guard let bridge = bridge(of: member) else { return }
        // The FEC stripe is never parked.
        let dataCount = forest.stripeCount - (configuration.hasParity ? 1 : 0)
        let inverted = (0..<dataCount).filter {
            forest.isAttached(bridge, $0) && forest[member, $0].depth < forest[bridge, $0].depth
        }
        if inverted.isEmpty, records[member].paths.fed == .island { islands.noteSuccess(for: id) }
        guard settledAt == nil, !hasEnded, configuration.moveBudgetPerSecond > 0,
            islands.mayAttempt(for: id, now: now), !isConvicted(member), isFit(bridge)
        else { return }
        let ready = inverted.filter { isReady(bridge, toPass: member, $0) }
        if ready.isEmpty { return }
        islands.noteAttempt(for: id, freeCount: dataCount, now: now)
        if ready.contains(where: { reorder(bridge, member, $0) }) { tally.promotionCount += 1 }
    }

    /// The least depth to which optimisation may move `member`: that of its bridge.
    func leastDepth(of member: Int, _ stripe: Int) -> Int {
        guard let bridge = bridge(of: member), forest.isAttached(bridge, stripe) else { return 1 }
        return Int(forest[bridge, stripe].depth)
    }

    /// True for a bridge that other members depend on. Optimisation does not move it deeper.
    func isNeededBridge(_ member: Int) -> Bool { islands.isNeeded(records[member].id, now: now) }

    private func bridge(of member: Int) -> Int? {
        islands.bridge(of: records[member].id).flatMap { indexOfMember[$0] }
    }

    private func isFit(_ member: Int) -> Bool {
        records[member].connection != nil && records[member].health.isWell && !isConvicted(member)
    }

    /// True when nothing else is changing around the two.
    private func isReady(_ bridge: Int, toPass member: Int, _ stripe: Int) -> Bool {
        guard let parent = forest.parent(member, stripe) else { return false }
        if let last = records[parent].exchangedBelow, now - last < ChildPlaces.overlapSpan { return false }
        return [bridge, member].allSatisfy {
            isAtRest($0, stripe) && !isHungry($0, stripe) && !isBelowSilence($0, stripe)
        }
    }

    /// Makes the first change that is possible towards a tree in which `bridge` is no deeper than `member`.
    private mutating func reorder(_ bridge: Int, _ member: Int, _ stripe: Int) -> Bool {
        if raise(bridge, toDepthOf: member, stripe) { return true }
        // A slot near the source is better used by a member that forwards.
        if records[bridge].slotLimit == 0, let parent = forest.parent(bridge, stripe), isFit(parent),
            forest[parent, stripe].depth > forest[member, stripe].depth,
            leastDepth(of: parent, stripe) <= Int(forest[member, stripe].depth),
            swap(parent, with: member, for: bridge, stripe)
        {
            return true
        }
        return swap(bridge, with: member, for: bridge, stripe) || lower(member, toDepthOf: bridge, stripe)
    }

    /// Moves `bridge` to a free slot that is no deeper than `member`.
    private mutating func raise(_ bridge: Int, toDepthOf member: Int, _ stripe: Int) -> Bool {
        relocate(bridge, Search(stripe: stripe, depthBelow: Int(forest[member, stripe].depth)))
    }

    /// Moves `member` to a free slot that is at least as deep as `bridge`.
    private mutating func lower(_ member: Int, toDepthOf bridge: Int, _ stripe: Int) -> Bool {
        if forest.isAtOrAbove(member, of: bridge, stripe) { return false }
        var search = Search(stripe: stripe, height: forest.height(of: member, stripe))
        search.leastDepth = Int(forest[bridge, stripe].depth) - 1
        // The optimiser would undo a move that makes the tree too deep.
        search.depthBelow = max(search.leastDepth + 1, usualDepth - search.height)
        return relocate(member, search)
    }

    private mutating func relocate(_ member: Int, _ search: Search) -> Bool {
        guard let parent = bestParent(for: member, search), isAtRest(parent, search.stripe) else {
            return false
        }
        setParent(member, search.stripe, to: parent)
        finishMove(member, search.stripe)
        return true
    }

    /// Gives the slot of `member` to `riser`, which is `bridge` or its parent. The member moves down once the riser has
    /// arrived: below it, to a free slot, or to the one that it has left. Each keeps its children.
    private mutating func swap(_ riser: Int, with member: Int, for bridge: Int, _ stripe: Int) -> Bool {
        guard let above = forest.parent(member, stripe), let former = forest.parent(riser, stripe),
            isOfferable(above), canReach(above, from: riser)
        else { return false }
        setParent(member, stripe, to: nil)
        setParent(riser, stripe, to: above)
        var search = Search(stripe: stripe, height: forest.height(of: member, stripe))
        search.leastDepth = Int(forest[bridge, stripe].depth) - 1
        let free = bestParent(for: member, search).flatMap { isAtRest($0, stripe) ? $0 : nil }
        search.takesPromised = true
        let choices = [unkeptPlaces(riser) > 0 ? riser : nil, free, former].compactMap { $0 }
        guard let next = choices.first(where: { canTake($0, search) && isAllowed($0, for: member, search) })
        else {
            setParent(riser, stripe, to: nil)
            setParent(member, stripe, to: above)
            setParent(riser, stripe, to: former)
            return false
        }
        setParent(member, stripe, to: next)
        release(member, from: above)
        if next == former { release(riser, from: former) }
        records[above].exchangedBelow = now
        follow(
            PendingExchange(
                member: records[riser].id, other: records[member].id, above: records[above].id,
                former: records[former].id, next: records[next].id, stripe: stripe, children: []))
        finishMove(riser, stripe)
        takeBackPromises(of: next)
        tally.exchangeCount += 1
        return true
    }
}
