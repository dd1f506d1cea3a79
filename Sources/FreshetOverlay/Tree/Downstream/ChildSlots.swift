import FreshetCore
import FreshetWire

/// A parent's child slots, one per child and stripe. A full parent may admit a child before the one that it replaces has
/// left. That overlap stays within ``ChildOverlap``, whatever the coordinator says meanwhile.
struct ChildSlots {
    /// A child has completed or given up its move within this time.
    private static let revocationInterval = Nanoseconds.seconds(2)

    var limit = 0
    private(set) var usedCount = 0

    /// Frees or borrows the slots that the child on `link` lacks for `stripes`; false if that is not possible.
    mutating func makeAvailable(
        _ stripes: StripeSet, for link: Int?, mayOverlap: Bool, in state: inout TreeNodeState
    ) -> Bool {
        let count = stripes.subtracting(link.flatMap { state.links[$0]?.down?.stripes } ?? []).count
        evictRemoved(usedCount + count - limit, except: link, in: &state)
        if count == 0 || usedCount + count <= limit { return true }
        return mayOverlap && beginOverlap(usedCount + count - limit, except: link, in: &state)
    }

    /// Gives the child on `link` slots for `stripes`, of which it holds none.
    mutating func take(_ stripes: StripeSet, for link: Int, in state: inout TreeNodeState) {
        state.links.entries[link]?.down?.stripes.formUnion(stripes)
        state.links.entries[link]?.down?.leaving.subtract(stripes)
        state.links.entries[link]?.down?.isGone = false
        if usedCount + stripes.count > limit {
            if usedCount <= limit {
                // Earlier overlaps are over.
                for other in state.links.indices { state.links.entries[other]?.down?.borrowed = [] }
            }
            state.links.entries[link]?.down?.borrowed.formUnion(stripes)
        }
        usedCount += stripes.count
        for stripe in state.stripes.indices where stripes.has(stripe) {
            state.stripes[stripe].children.append(UInt16(link))
        }
    }

    mutating func release(_ stripes: StripeSet, of link: Int, in state: inout TreeNodeState) {
        guard let freed = state.links[link]?.down?.stripes.intersection(stripes), !freed.isEmpty else {
            return
        }
        usedCount -= freed.count
        for stripe in state.stripes.indices where freed.has(stripe) {
            state.stripes[stripe].children.removeAll { $0 == UInt16(link) }
        }
        state.links.entries[link]?.down?.stripes.subtract(freed)
        state.links.entries[link]?.down?.parked.subtract(freed)
        state.outbox.post(.childrenChanged)
    }

    /// Notes which of its slots the child on `link` is about to give up.
    mutating func note(_ message: ForwardMessage, for link: Int, in state: inout TreeNodeState) {
        guard let down = state.links[link]?.down, state.links[link]?.member == message.child else { return }
        state.links.entries[link]?.down?.leaving = down.stripes.subtracting(message.stripes)
        state.links.entries[link]?.down?.isGone = message.isGone
        let earlier = down.revokedStripes(at: state.now)
        let revoked = earlier.union(message.stoppedStripes).subtracting(
            message.stripes.union(message.backupStripes))
        state.links.entries[link]?.down?.revoked = (revoked, state.now + Self.revocationInterval)
        release(message.stoppedStripes, of: link, in: &state)
    }

    /// Frees `count` slots of children that the coordinator has removed, without waiting for their timeout.
    private mutating func evictRemoved(_ count: Int, except kept: Int?, in state: inout TreeNodeState) {
        var missing = count
        for link in state.links.indices where missing > 0 && link != kept {
            guard let down = state.links[link]?.down, down.isGone else { continue }
            missing -= down.stripes.count
            release(down.stripes, of: link, in: &state)
        }
    }

    // MARK: Overlap

    /// True if `count` slots are about to be free. Their holders then get a deadline.
    private func beginOverlap(_ count: Int, except kept: Int?, in state: inout TreeNodeState) -> Bool {
        if count > ChildOverlap.overlap(of: limit) { return false }
        // A refusal must set no deadline, which would prolong an overlap that is under way.
        let available = state.links.indices.reduce(0) { $1 == kept ? $0 : $0 + leavingCount($1, in: state) }
        guard available >= count else { return false }
        var missing = count
        for link in state.links.indices where missing > 0 && link != kept {
            let leaving = leavingCount(link, in: state)
            missing -= leaving
            guard leaving > 0, state.links[link]?.down?.stopDeadline == nil else { continue }
            state.links.entries[link]?.down?.stopDeadline = state.now + ChildOverlap.overlapInterval
            state.checkLinks(by: state.now + ChildOverlap.overlapInterval)
        }
        return true
    }

    /// At its deadline, the child on `link` loses the slots that it should have left, if they are needed.
    mutating func endOverlap(of link: Int, in state: inout TreeNodeState) {
        guard let down = state.links[link]?.down, let deadline = down.stopDeadline else { return }
        if deadline > state.now { return state.checkLinks(by: deadline) }
        state.links.entries[link]?.down?.stopDeadline = nil
        if usedCount > limit { release(down.leaving, of: link, in: &state) }
        if usedCount > limit { recallBorrowed(in: &state) }
    }

    /// The coordinator has cancelled a move, so nobody leaves. The children beyond the limit are handed over.
    private mutating func recallBorrowed(in state: inout TreeNodeState) {
        evictRemoved(lastingExcess(in: state), except: nil, in: &state)
        for link in state.links.indices {
            guard let down = state.links[link]?.down else { continue }
            let borrowed = down.borrowed.intersection(down.stripes)
            guard !borrowed.isEmpty, lastingExcess(in: state) > 0 else { continue }
            state.send(.handover(token: down.token, stripes: borrowed, milliseconds: 0), on: link)
            release(borrowed, of: link, in: &state)
        }
    }

    private func leavingCount(_ link: Int, in state: borrowing TreeNodeState) -> Int {
        state.links[link]?.down.map { $0.leaving.intersection($0.stripes).count } ?? 0
    }

    /// The slots beyond the limit that remain when all children with a deadline have left.
    private func lastingExcess(in state: borrowing TreeNodeState) -> Int {
        var excess = usedCount - limit
        for link in state.links.indices where state.links[link]?.down?.stopDeadline != nil {
            excess -= leavingCount(link, in: state)
        }
        return excess
    }
}
