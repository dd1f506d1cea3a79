import FreshetCore
import FreshetWire

/// An exchange goes from the top down: the member first, then the children that it gets, at last the one whose place it
/// takes. Were all told at once, branches would hang below that one when it is already where the member was, levels deeper.
extension Coordinator {
    /// An exchange that the records know, and of which not everybody has been told.
    struct PendingExchange {
        /// Who takes the place of `other` below `above`.
        var member: MemberID
        var other: MemberID
        var above: MemberID
        /// Who had `member` for a child.
        var former: MemberID
        /// Where `other` is to go.
        var next: MemberID
        var stripe: Int
        /// Who was below `other` and is to be below `member`.
        var children: [MemberID]
        var haveChildrenMoved = false
        /// When the next of them are told.
        var due = Instant.zero
    }

    /// So long each has to be served at its new place: a round trip or two. The one that was there keeps its own meanwhile,
    /// for no longer than ``ChildPlaces/overlapSpan``.
    private static let exchangeStepSpan = Nanoseconds.milliseconds(250)

    /// The records have changed, and the member is told now; the others follow.
    mutating func follow(_ exchange: PendingExchange) {
        for id in (exchange.haveChildrenMoved ? [] : exchange.children) + [exchange.other] {
            guard let waiting = indexOfMember[id] else { continue }
            records[waiting].lastMoved = now
            records[waiting].unannounced.insert(StripeSet(exchange.stripe))
        }
        var exchange = exchange
        exchange.due = now + Coordinator.exchangeStepSpan
        exchanges.append(exchange)
    }

    /// Tells those that are next, or takes back what can be when the member is not there after all.
    mutating func continueExchanges() {
        let due = exchanges.prefix { $0.due <= now }
        exchanges.removeFirst(due.count)
        for var exchange in due {
            if hasFailed(exchange), takeBack(exchange) { continue }
            if exchange.haveChildrenMoved {
                finishMoves(of: [exchange.other], below: exchange.next, exchange.stripe)
                continue
            }
            finishMoves(of: exchange.children, below: exchange.member, exchange.stripe)
            exchange.haveChildrenMoved = true
            follow(exchange)
        }
    }

    /// Who has another parent by now has been told of that one.
    private mutating func finishMoves(of members: [MemberID], below parent: MemberID, _ stripe: Int) {
        guard let parent = indexOfMember[parent] else { return }
        for id in members {
            guard let member = indexOfMember[id], forest.parent(member, stripe) == parent else { continue }
            records[member].unannounced.subtract(StripeSet(stripe))
            finishMove(member, stripe)
        }
    }

    /// True when the member was refused or goes.
    private func hasFailed(_ exchange: PendingExchange) -> Bool {
        guard let member = indexOfMember[exchange.member], !isConvicted(member) else { return true }
        return parent(of: exchange.member, stripe: exchange.stripe) == exchange.former
    }

    /// The one whose place the member was to take is still there: it keeps that, and all that was below it.
    private mutating func takeBack(_ exchange: PendingExchange) -> Bool {
        let stripe = exchange.stripe
        guard let other = indexOfMember[exchange.other], isOfferable(other),
            let above = indexOfMember[exchange.above], isOfferable(above),
            !forest.isAtOrAbove(other, of: above, stripe),
            parent(of: exchange.other, stripe: stripe) ?? exchange.next == exchange.next
        else { return false }
        setParent(other, stripe, to: above)
        var moved = [other]
        let member = indexOfMember[exchange.member]
        for child in exchange.children.compactMap({ indexOfMember[$0] }) {
            let parent = forest.parent(child, stripe)
            guard parent == nil || parent == member, !forest.isAtOrAbove(child, of: other, stripe) else {
                continue
            }
            setParent(child, stripe, to: other)
            moved.append(child)
        }
        for member in moved { finishMove(member, stripe) }
        return true
    }
}
