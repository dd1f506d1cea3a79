import FreshetCore
import FreshetWire

/// `promoted` goes from `formerParent` to `parent`, where it takes the slot and the `children` of `demoted`. That goes
/// to `destination`.
struct Swap<Member> {
    var stripe: Int
    var promoted, formerParent, parent: Member
    var demoted, destination: Member
    var children: [Member] = []

    func map<Other>(_ transform: (Member) -> Other) -> Swap<Other> {
        Swap<Other>(
            stripe: stripe, promoted: transform(promoted), formerParent: transform(formerParent),
            parent: transform(parent), demoted: transform(demoted), destination: transform(destination),
            children: children.map(transform))
    }
}

/// Announces swaps top-down: the promoted member, then its new children, then the demoted member. If all moved at once,
/// subtrees would briefly hang below the demoted member at its new depth.
struct SwapSchedule {
    /// Who is told next.
    enum Step { case children, demoted }

    /// One or two RTTs. The demoted member keeps its slot meanwhile, for at most ``ChildOverlap/overlapInterval``.
    private static let stepInterval = Nanoseconds.milliseconds(250)

    /// In the order of their deadlines. Members are named by ID, since they may be removed meanwhile.
    private var pending: [(swap: Swap<MemberID>, step: Step, deadline: Instant)] = []

    var isEmpty: Bool { pending.isEmpty }

    /// Attaches the demoted member and tells the promoted one. The others have their new parents in the model.
    mutating func begin(_ swap: Swap<Int>, in tree: inout TreeModel) {
        tree.setParent(swap.demoted, swap.stripe, to: swap.destination)
        Signalling.release(swap.demoted, from: swap.parent, in: &tree)
        if swap.destination == swap.formerParent {
            Signalling.release(swap.promoted, from: swap.formerParent, in: &tree)
        }
        tree.members[swap.parent].moves.childSwappedAt = tree.now
        // Within a site, the uplink may carry both until the demoted member has moved.
        let isUrgent = swap.children.isEmpty && tree.members.shareSite(swap.promoted, swap.demoted)
        // This comes first: the move gives others new backups, and those messages must not name their new parents yet.
        schedule(isUrgent ? .demoted : .children, of: swap.map { tree.members[$0].id }, in: &tree)
        Placement.completeMove(swap.promoted, swap.stripe, in: &tree)
        tree.tally.exchangeCount += 1
    }

    /// Withholds the new parents from the members of `step` and of the step after it.
    mutating func schedule(_ step: Step, of swap: Swap<MemberID>, in tree: inout TreeModel) {
        for id in (step == .children ? swap.children : []) + [swap.demoted] {
            guard let member = tree.members.index(of: id) else { continue }
            tree.members[member].moves.movedAt = tree.now
            tree.members[member].moves.unannounced.insert(StripeSet(swap.stripe))
        }
        pending.append((swap, step, tree.now + Self.stepInterval))
    }

    mutating func advance(in tree: inout TreeModel) {
        let due = pending.prefix { $0.deadline <= tree.now }
        pending.removeFirst(due.count)
        for (swap, step, _) in due {
            if Self.hasFailed(swap, in: tree), Self.undo(swap, in: &tree) { continue }
            switch step {
            case .children:
                Self.announce(swap.children, below: swap.promoted, swap.stripe, in: &tree)
                schedule(.demoted, of: swap, in: &tree)
            case .demoted:
                Self.announce([swap.demoted], below: swap.destination, swap.stripe, in: &tree)
                SiteEntries.completeReplacement(swap, in: &tree)
            }
        }
    }

    /// A member that has another parent by now has been told of that one.
    private static func announce(
        _ ids: [MemberID], below parent: MemberID, _ stripe: Int, in tree: inout TreeModel
    ) {
        for id in ids {
            guard let member = tree.members.index(of: id), tree.parentID(of: id, stripe) == parent else {
                continue
            }
            tree.members[member].moves.unannounced.subtract(StripeSet(stripe))
            Placement.completeMove(member, stripe, in: &tree)
        }
    }

    /// True when the promoted member was refused, or is leaving.
    private static func hasFailed(_ swap: Swap<MemberID>, in tree: borrowing TreeModel) -> Bool {
        guard let promoted = tree.members.index(of: swap.promoted), !tree.isSuspended(promoted) else {
            return true
        }
        return tree.parentID(of: swap.promoted, swap.stripe) == swap.formerParent
    }

    /// Lets the demoted member keep its slot and children, if it still can.
    private static func undo(_ swap: Swap<MemberID>, in tree: inout TreeModel) -> Bool {
        let stripe = swap.stripe
        guard let demoted = tree.members.index(of: swap.demoted), tree.isOfferable(demoted),
            let parent = tree.members.index(of: swap.parent), tree.isOfferable(parent),
            !tree.forest.isAtOrAbove(demoted, of: parent, stripe),
            tree.parentID(of: swap.demoted, stripe) ?? swap.destination == swap.destination
        else { return false }
        tree.setParent(demoted, stripe, to: parent)
        var moved = [demoted]
        for id in swap.children {
            guard let child = tree.members.index(of: id),
                tree.parentID(of: id, stripe) ?? swap.promoted == swap.promoted,
                !tree.forest.isAtOrAbove(child, of: demoted, stripe)
            else { continue }
            tree.setParent(child, stripe, to: demoted)
            moved.append(child)
        }
        for member in moved { Placement.completeMove(member, stripe, in: &tree) }
        return true
    }
}
