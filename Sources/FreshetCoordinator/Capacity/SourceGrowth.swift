import FreshetCore

/// What trials have shown of the source's uplink, and when the next may begin. Each pass allows two more, as in TCP's
/// slow start. After a failure, trials go in slow rounds of half the failed number, until the source has as many children
/// as it has failed with.
struct SourceGrowth {
    private struct Failure {
        /// The children of the source when it failed.
        let childCount: Int
        let roundSize: Int
        /// No trial has begun since, so a further failure is the same overload.
        var isLatest = true
    }

    /// The first round begins when the loss is repaired. Each lasts longer than most GOPs and token buckets.
    private static let recoveryInterval = Nanoseconds.milliseconds(2_500)
    private static let roundInterval = Nanoseconds.seconds(5)
    private static let firstRoundSize = 2

    /// The slots that the uplink has carried.
    var provenCount = 0
    private var failure: Failure?
    /// When the present round ends, and how many more trials may begin in it.
    private var round = (deadline: Instant.zero, freeCount: 0)
    /// All children suffer from a failed trial, so the wait is longer than a site's.
    private var backOff = TrialBackOff(firstWait: .seconds(8))

    /// True while the uplink counts as full, because it has not carried one more child.
    func isFull(now: Instant) -> Bool { now < backOff.deadline }

    var hasFailed: Bool { failure != nil }

    /// So many children of `childCount` have passed the first part of their trials.
    mutating func notePasses(_ count: Int, childCount: Int, now: Instant) {
        guard failure == nil, count > 0 else { return }
        round = (
            now + Self.roundInterval, min(round.freeCount + 2 * count, max(childCount, Self.firstRoundSize))
        )
    }

    /// True if a trial may begin beside `childCount` children. No round begins while the source `awaitsTrials`. A
    /// few children whose wait `isUrgent` need not wait for a pass.
    mutating func admitTrial(childCount: Int, awaitsTrials: Bool, isUrgent: Bool, now: Instant) -> Bool {
        if now >= round.deadline, !awaitsTrials {
            if let last = failure, childCount >= last.childCount { failure = nil }
            round = (
                now + Self.roundInterval, failure?.roundSize ?? max(round.freeCount, Self.firstRoundSize)
            )
        }
        guard round.freeCount > (isUrgent && failure == nil ? -Self.firstRoundSize : 0) else { return false }
        round.freeCount -= 1
        failure?.isLatest = false
        return true
    }

    /// The uplink has not carried `droppedCount` children beside the `keptCount` others.
    mutating func noteFailure(droppedCount: Int, keptCount: Int, now: Instant) {
        let formerCount = failure.flatMap { $0.isLatest ? $0.childCount : nil }
        let childCount = max(formerCount ?? 0, keptCount + max(1, droppedCount))
        failure = Failure(childCount: childCount, roundSize: max(1, (childCount - keptCount) / 2))
        round = (now + Self.recoveryInterval, 0)
        if droppedCount <= 1 { backOff.noteFailure(now: now) }
    }
}
