internal import FreshetCore

/// Lengthens the time between the reads of a socket that is read at intervals, while no repair or reader is in a hurry.
struct ReadInterval {
    /// Until then the first packets are awaited.
    private static let startInterval = Nanoseconds.seconds(2)
    /// So many loops of one thread read at the same instants, which saves wake-ups and cache misses.
    private static let groupSize = 64
    /// The groups are spread over this many phases of the interval, to limit bursts.
    private static let phaseCount: Int64 = 20
    /// The phases between consecutive groups; coprime to `phaseCount`.
    private static let phaseStep: Int64 = 7

    /// True while a receiver that takes part in retransmission may use the interval too.
    private(set) var allowsRepair = false
    private let longest: Nanoseconds
    private let start: Instant
    /// `nil` where the interval would leave less than half of the latency for a repair.
    private var margin: RepairMargin?

    /// One of up to `longest`, for a receiver that awaits missing packets for `latency`.
    init(longest: Nanoseconds, latency: Nanoseconds, now: Instant) {
        (self.longest, start) = (longest, now + ReadInterval.startInterval)
        margin = longest * 2 <= latency ? RepairMargin(repairTime: latency - longest) : nil
    }

    /// Called after each turn, to update ``allowsRepair``.
    mutating func noteTurn(group: RepairMargin.Group, context: borrowing StageContext) {
        allowsRepair = margin?.isAmple(after: context.counters, group: group, now: context.now) == true
    }

    /// True until long intervals may begin, unless a reader or a loss already rules them out.
    func isStarting(context: borrowing StageContext) -> Bool {
        context.now < start && !context.isUrgent && allowsRepair
    }

    /// Called before each read. Returns how long the next may wait; zero for no longer than usual.
    func next(context: borrowing StageContext) -> Nanoseconds {
        guard context.now >= start, !context.isUrgent else { return .zero }
        guard let index = context.sharedLoopIndex else { return longest }
        let phase = Int64(index / ReadInterval.groupSize) * ReadInterval.phaseStep
        let offset = longest.count / ReadInterval.phaseCount * (phase % ReadInterval.phaseCount)
        return longest - Nanoseconds((context.now.nanoseconds + offset) % longest.count)
    }
}
