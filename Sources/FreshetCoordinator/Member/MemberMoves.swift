import FreshetCore
import FreshetWire

/// A member's recent moves, and when the optimiser looks at it again.
struct MemberMoves: Sendable {
    /// The review interval doubles after each review without a move, so many times.
    private static let doublingLimit = 2

    var movedAt: Instant?
    /// Stripes on which it has a new parent, of which a later step of a swap will tell it.
    var unannounced = StripeSet()
    /// When one of its children was last swapped for another.
    var childSwappedAt: Instant?
    /// Consecutive attempts to move it up because it is too deep.
    var raiseAttemptCount = 0
    private var reviewedAt: Instant?
    private var idleReviewCount = 0

    func hasMoved(within interval: Nanoseconds, now: Instant) -> Bool {
        movedAt.isWithin(interval, before: now)
    }

    /// True while it may be serving two children from one slot.
    func isSwappingChild(now: Instant) -> Bool {
        childSwappedAt.isWithin(ChildOverlap.overlapInterval, before: now)
    }

    /// True if a review is due. The next interval then begins.
    mutating func beginReview(interval: Nanoseconds, now: Instant) -> Bool {
        if reviewedAt.isWithin(interval.doubled(times: idleReviewCount), before: now) { return false }
        reviewedAt = now
        return true
    }

    /// The review could not decide, and is due again at once.
    mutating func postponeReview() { reviewedAt = nil }

    mutating func endReview(hasMoved: Bool) {
        if hasMoved {
            idleReviewCount = 0
        } else if reviewedAt != nil, idleReviewCount < Self.doublingLimit {
            idleReviewCount += 1
        }
    }
}
