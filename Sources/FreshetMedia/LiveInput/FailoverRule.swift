import FreshetCore

/// Decides which of two sources plays. Every change is made at a keyframe of the source that takes over.
///
/// The backup takes over when the primary has been silent for the timeout. The primary returns when it has delivered for
/// two seconds. That time doubles, up to 32 s, while it fails again within 30 s.
struct FailoverRule {
    /// One of the two sources.
    enum Side { case primary, backup }

    private struct Source {
        var lastFrame: Instant?
        /// The last two distances of its frames.
        var intervals = (Nanoseconds.zero, Nanoseconds.zero)
        /// Since when it has delivered without a pause.
        var since = Instant.zero
    }

    private static let holds = (first: Nanoseconds.seconds(2), last: Nanoseconds.seconds(32))
    private static let stableInterval = Nanoseconds.seconds(30)

    /// The source whose frames pass; `nil` before the first.
    private(set) var active: Side?
    private let timeout: Nanoseconds
    private let start: Instant
    private var primary = Source()
    private var backup = Source()
    private var hold = holds.first
    private var lastReturn: Instant?

    /// A rule that begins at `now`.
    init(timeout: Nanoseconds, now: Instant) { (self.timeout, start) = (timeout, now) }

    /// When the primary counts as away unless a frame comes.
    var primaryDeadline: Instant { deadline(of: primary) }

    /// True while the backup plays, or is to take over.
    func needsBackup(at now: Instant) -> Bool { active == .backup || now >= primaryDeadline }

    /// Takes a frame of `side`, at which decoding can begin if it `isStart`; true when the frame passes.
    mutating func take(_ side: Side, isStart: Bool, now: Instant) -> Bool {
        if side == .primary { primary = noting(now, in: primary) } else { backup = noting(now, in: backup) }
        guard side != active, isStart else { return side == active }
        if side == .backup {
            guard now >= primaryDeadline else { return false }
            let isFlapping = lastReturn.map { now - $0 < FailoverRule.stableInterval } ?? false
            hold = isFlapping ? min(hold * 2, FailoverRule.holds.last) : FailoverRule.holds.first
        } else if active == .backup {
            guard now - primary.since >= hold || now >= deadline(of: backup) else { return false }
            lastReturn = now
        }
        active = side
        return true
    }

    /// Video of a few frames a minute is not away between them.
    private func deadline(of source: Source) -> Instant {
        (source.lastFrame ?? start)
            + max(timeout, min(min(source.intervals.0, source.intervals.1) * 2, .seconds(20)))
    }

    private func noting(_ now: Instant, in source: Source) -> Source {
        let isResumed = source.lastFrame == nil || now >= deadline(of: source)
        return Source(
            lastFrame: now, intervals: (source.intervals.1, now - (source.lastFrame ?? now)),
            since: isResumed ? now : source.since)
    }
}
