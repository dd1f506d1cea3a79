internal import FreshetCore

/// How much retransmission a receiver may request, so that it does not add to congestion.
struct RepairThrottle: Sendable {
    /// What ``CongestionMonitor`` has decided.
    struct Setting: Equatable, Sendable {
        /// The delay of a standing queue, or zero. With a queue, each request is for one copy and waits that much longer.
        var queueDelay = Nanoseconds.zero
        /// Only a share of the packets may be requested, once each.
        var isCapped = false

        /// True when anything is limited.
        var isActive: Bool { isCapped || queueDelay > .zero }
    }

    /// Requests that can be saved up, in hundredths.
    private static let creditLimit: Int64 = 800

    var setting = Setting()
    private let percent: Int64
    private var credit: Int64 = 0
    private var lastPosition: Int64 = 0

    /// The cap is `percent` of the stream's packets.
    init(percent: Int) { self.percent = Int64(percent) }

    /// True when one more packet may be requested. `position` counts the packets of the stream.
    mutating func admits(at position: Int64) -> Bool {
        guard setting.isCapped else { return true }
        let passed = min(max(position &- lastPosition, 0), RepairThrottle.creditLimit)
        lastPosition = position
        credit = min(credit + passed * percent, RepairThrottle.creditLimit)
        if credit < 100 { return false }
        credit -= 100
        return true
    }

    /// What is left of `plan` for a gap with `slack` to its deadline. A retransmission that would be late only fills the
    /// queue.
    mutating func limit(
        _ plan: RepairPolicy.Plan, isFirst: Bool, slack: Nanoseconds, roundTrip: Nanoseconds, position: Int64
    ) -> RepairPolicy.Plan {
        let trip = max(roundTrip, setting.queueDelay)
        guard plan.choice != .hopeless, slack >= trip, isFirst || !setting.isCapped, admits(at: position)
        else {
            return .init(choice: .hopeless, quarterCopies: 0, nackCount: 0, nextRound: nil, nackWindow: .zero)
        }
        let next = setting.isCapped ? nil : plan.nextRound.map { max($0, trip + trip / 4) }
        return .init(
            choice: .oneCopy, quarterCopies: 4, nackCount: 1, nextRound: next, nackWindow: plan.nackWindow)
    }
}
