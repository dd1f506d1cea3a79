import FreshetCore
import FreshetWire

/// A relay near the source has gone, and each of its children is the top of a whole branch. No free place is near enough to
/// the source for so many levels: a leaf succeeds the relay, and the branches come below it, as deep as they were.
extension Coordinator {
    /// What a relay that goes leaves behind on one stripe: a free place, and branches that had theirs below it.
    struct Legacy {
        var parent: MemberID
        var stripe: Int
        /// The cell of the network that the relay was in.
        var cell: Int
        var tops: [MemberID]
    }

    /// Children that leave one after the other within this span leave for the same reason.
    private static let lossSpan = Nanoseconds.seconds(3)
    /// So many of them are remembered.
    private static let lossLimit = 256

    /// `child` has left `parent` by itself, as it does when that is silent or says goodbye.
    mutating func noteLoss(of child: Int, by parent: Int) {
        if let last = records[parent].childLost, now - last > Coordinator.lossSpan {
            records[parent].lostChildren = []
        }
        records[parent].childLost = now
        let id = records[child].id
        guard records[parent].lostChildren.count < Coordinator.lossLimit,
            !records[parent].lostChildren.contains(id)
        else { return }
        records[parent].lostChildren.append(id)
    }

    /// What `member` leaves behind, while its parents and children are still as they were.
    func legacies(of member: Int) -> [Legacy] {
        let lost = records[member].lostChildren
        guard Int(records[member].childCount) + lost.count > 1 else { return [] }
        return (0..<forest.stripeCount).compactMap { stripe in
            guard let parent = forest.parent(member, stripe) else { return nil }
            let tops = forest.children(member, stripe).map { records[$0].id } + lost
            return Legacy(
                parent: records[parent].id, stripe: stripe, cell: records[member].cell, tops: tops)
        }
    }

    /// Lets a leaf succeed the relay, where two branches or more would hang too deep without.
    mutating func appointSuccessor(for legacy: Legacy) {
        let stripe = legacy.stripe
        guard settledAt == nil, configuration.moveBudgetPerSecond > 0,
            let parent = indexOfMember[legacy.parent],
            canTake(parent, Search(stripe: stripe, takesPromised: true))
        else { return }
        let usual = usualDepth
        // The free place may have come below one of the branches since.
        let homeless = legacy.tops.compactMap { indexOfMember[$0] }.filter {
            isHomeless($0, stripe, usual) && !forest.isAtOrAbove($0, of: parent, stripe)
        }
        guard homeless.count > 1, let successor = successor(for: legacy, below: parent, above: homeless)
        else { return }
        let tops = homeless.prefix(Int(freePlaces(successor)))
        // Who has no parent at all is told of the new one with all others that are in the same plight.
        let moved = [successor] + tops.filter { forest.parent($0, stripe) != nil }
        setParent(successor, stripe, to: parent)
        for top in tops { setParent(top, stripe, to: successor) }
        for member in moved { finishMove(member, stripe) }
        tally.successionCount += 1
    }

    /// True when there are members below `member`, and it hangs nowhere, with them too deep, or where a place is kept for
    /// the next branch in need.
    private func isHomeless(_ member: Int, _ stripe: Int, _ usual: Int) -> Bool {
        guard forest[member, stripe].firstChild >= 0 else { return false }
        return forest.parent(member, stripe) == nil || isTooDeep(member, stripe, usual)
            || isOnKeptPlace(member, stripe)
    }

    /// The best of the deepest members that have no children, and room for most of `tops`.
    private mutating func successor(for legacy: Legacy, below parent: Int, above tops: [Int]) -> Int? {
        let stripe = legacy.stripe
        var best: (score: Int64, member: Int)?
        var depth = Buckets.depthCount - 1
        while best == nil, depth > Int(forest[parent, stripe].depth) + 1 {
            for candidate in candidates(near: legacy.cell, stripe: stripe, depth: depth)
            where canSucceed(candidate, below: parent, above: tops, stripe) {
                let missing = max(0, tops.count - Int(freePlaces(candidate)))
                let score =
                    Int64(delay(of: candidate, below: parent, stripe)) + Int64(missing) * 100_000
                    + (records[candidate].isMature ? 0 : 30_000)
                if best == nil || score < best!.score { best = (score, candidate) }
            }
            depth -= 1
        }
        return best?.member
    }

    private func canSucceed(_ member: Int, below parent: Int, above tops: [Int], _ stripe: Int) -> Bool {
        guard records[member].childCount == 0, freePlaces(member) > 1, canReach(parent, from: member),
            !isHungry(member, stripe), isAtRest(member, stripe),
            Int(forest[parent, stripe].depth) + 1 >= leastDepth(of: member, stripe)
        else { return false }
        // Somebody below a top would be above it and below it for a moment.
        return tops.allSatisfy {
            canReach(member, from: $0) && !forest.isAtOrAbove($0, of: member, stripe)
        }
    }
}
