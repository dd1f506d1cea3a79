import FreshetCore

/// What trials have shown of the source's uplink, and how many children may be on trial at once. That number doubles as in
/// TCP's slow start. After a failure it is halved, and the trials follow each other more slowly.
struct SourceGrowth {
    /// After a failure, trials begin at this interval. It is longer than most GOPs and token buckets.
    private static let roundInterval = Nanoseconds.milliseconds(2_500)
    /// A failure limits the trials for so long.
    private static let cautionInterval = Nanoseconds.seconds(60)

    /// The slots that the uplink has carried.
    var provenCount = 0
    private var failure: (window: Int, at: Instant)?
    /// When the last round of trials since the failure began, and how many children it has.
    private var round = (start: Instant.zero, count: 0)
    /// All children suffer from a failed trial, so the wait is longer than a site's.
    private var backOff = TrialBackOff(firstWait: .seconds(8))

    /// True while the uplink counts as full, because it has not carried one more child.
    func isFull(now: Instant) -> Bool { now < backOff.deadline }

    /// True if a trial may begin beside `pendingCount` others, while `establishedCount` children have passed theirs.
    func admits(pendingCount: Int, establishedCount: Int, now: Instant) -> Bool {
        guard let failure, now - max(failure.at, backOff.deadline) < Self.cautionInterval else {
            return pendingCount < max(1, establishedCount)
        }
        return now - round.start < Self.roundInterval ? round.count < failure.window : pendingCount == 0
    }

    mutating func noteTrial(now: Instant) {
        if now - round.start >= Self.roundInterval { round = (now, 0) }
        round.count += 1
    }

    /// The uplink has not carried `childCount` children more than `slotCount` slots.
    mutating func noteFailure(of childCount: Int, above slotCount: Int, now: Instant) {
        provenCount = min(provenCount, slotCount)
        failure = (max(1, childCount / 2), now)
        round = (now, .max / 2)
        if childCount <= 1 { backOff.noteFailure(now: now) }
    }
}
