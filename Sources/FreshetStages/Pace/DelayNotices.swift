import FreshetCore

/// Counts and reports the corrections of a ``LiveSchedule``. Those that follow each other closely are one.
struct DelayNotices {
    private static let countInterval = Nanoseconds.seconds(2)
    private static let noticeInterval = Nanoseconds.seconds(60)
    /// For so long after a stall, a backlog belongs to it.
    private static let recoveryInterval = Nanoseconds.seconds(10)

    private var recoveryEnd = Instant.zero
    private var nextCount = Instant.zero
    private var nextStallNotice = Instant.zero
    private var nextBacklogNotice = Instant.zero

    mutating func note(_ correction: LiveSchedule.Correction, context: inout StageContext) {
        if case .stall = correction {
            context.counters.add(.underruns)
            recoveryEnd = context.now + DelayNotices.recoveryInterval
        } else if context.now < recoveryEnd {
            return
        }
        guard context.now >= nextCount else { return }
        nextCount = context.now + DelayNotices.countInterval
        context.counters.add(.delayCorrections)
        switch correction {
        case .stall(let duration) where context.now >= nextStallNotice:
            nextStallNotice = context.now + DelayNotices.noticeInterval
            context.report(
                .notice("the live source stalled for \(duration.count / 1_000_000) ms; the stream catches up")
            )
        case .backlog where context.now >= nextBacklogNotice:
            nextBacklogNotice = context.now + DelayNotices.noticeInterval
            context.report(
                .notice(
                    "the live source runs ahead of real time; it is sent early, so that no delay builds up"))
        default: break
        }
    }
}
