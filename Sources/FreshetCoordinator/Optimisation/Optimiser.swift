import FreshetCore
import FreshetWire

/// Optimisation: moves stable members nearer to the source, within a budget of moves.
struct Optimiser {
    private static let turnInterval = Nanoseconds.milliseconds(100)
    /// The token bucket counts thousandths of a move.
    private static let tokensPerMove: Int64 = 1_000

    var swaps = SwapSchedule()
    private var depthLimiter = DepthLimiter()
    /// Members whose review is due.
    private var queue: [MemberID] = []
    private var tokens: Int64 = 0
    private var lastTurn = Instant.zero

    mutating func start(at now: Instant) { lastTurn = now }

    func deadline(in tree: borrowing TreeModel) -> Instant? {
        if queue.isEmpty, swaps.isEmpty, tree.tooDeep.isEmpty, tree.staleBackups.isEmpty { return nil }
        return lastTurn + Self.turnInterval
    }

    /// `member` receives well. Once it is stable, it is reviewed from time to time.
    mutating func noteGoodReport(from member: Int, in tree: inout TreeModel) {
        guard
            tree.members[member].reputation.noteGoodReport(
                stableAfter: tree.configuration.maturityInterval, now: tree.now),
            tree.members[member].moves.beginReview(
                interval: tree.configuration.reviewInterval, now: tree.now),
            queue.count < tree.configuration.memberLimit
        else { return }
        queue.append(tree.members[member].id)
    }

    mutating func advance(in tree: inout TreeModel) {
        let elapsed = tree.now - lastTurn
        guard elapsed >= Self.turnInterval else { return }
        lastTurn = tree.now
        swaps.advance(in: &tree)
        WarmBackups.improveStale(in: &tree)
        depthLimiter.advance(in: &tree)
        let rate = Int64(tree.configuration.moveBudgetPerSecond) * Int64(max(1, tree.members.count / 25))
        tokens = min(max(1, rate) * Self.tokensPerMove, tokens + rate * elapsed.count / 1_000_000)
        // All members are reviewed within some seconds, at any size of the tree.
        let limit = min(queue.count, max(64, tree.members.count / 100))
        var count = 0
        while tokens >= Self.tokensPerMove, count < limit {
            defer { count += 1 }
            guard let member = tree.members.index(of: queue[count]), tree.members[member].connection != nil
            else { continue }
            let moves = review(member, in: &tree)
            tokens -= Int64(moves) * Self.tokensPerMove
            if moves > 0 { tree.tally.promotionCount += 1 }
            if moves > 0 || tree.members[member].location.isReliable {
                tree.members[member].moves.endReview(hasMoved: moves > 0)
            }
        }
        queue.removeFirst(count)
    }

    /// Returns how many members have moved.
    private mutating func review(_ member: Int, in tree: inout TreeModel) -> Int {
        guard let promotion = Promotion(member, in: &tree) else { return 0 }
        if promotion.displaceLeaf(in: &tree) { return 2 }
        let swapped = SwapSearch(member: member, stripe: promotion.stripe).run(&swaps, in: &tree)
        if swapped > 0 { return swapped }
        return promotion.takeFreeSlot(isUrgent: false, in: &tree) ? 1 : 0
    }
}
