import FreshetCore
import FreshetWire

/// A member's periodic reports to its coordinator.
struct TreeReports {
    private static let slowChildLimit = 64

    private(set) var deadline: Instant?
    var delivery = DeliveryReport()
    private var interval = Nanoseconds.seconds(2)
    private var slowChildren: [MemberID] = []
    private var trials = TrialReport()

    /// The first report comes at a random time, so that a burst of joins causes no burst of reports.
    mutating func start(_ welcome: WelcomeMessage, in state: inout TreeNodeState) {
        interval = .milliseconds(Int64(welcome.reportMilliseconds))
        let delay = state.random.below(UInt64(max(1, welcome.reportMilliseconds)))
        deadline = state.now + .milliseconds(Int64(delay))
    }

    mutating func stop() { deadline = nil }

    /// A change is reported at once.
    mutating func setCongestion(_ report: CongestionReport, in state: inout TreeNodeState) {
        if report != state.congestion { hasten(to: state.now) }
        state.congestion = report
    }

    mutating func noteNewCoordinate(now: Instant) { hasten(to: now + interval / 4) }

    mutating func hasten(to time: Instant) { deadline = deadline.map { min($0, time) } }

    /// The coordinator waits for these results.
    mutating func note(_ results: TrialReport, now: Instant) {
        trials.merge(results)
        hasten(to: now)
    }

    mutating func noteSlow(_ child: MemberID) {
        if slowChildren.count < Self.slowChildLimit, !slowChildren.contains(child) {
            slowChildren.append(child)
        }
    }

    /// The member's parent and depth on each stripe.
    static func positions(in state: borrowing TreeNodeState) -> [StripeReport] {
        state.stripes.indices.map { stripe in
            var position = StripeReport()
            position.stripe = UInt8(stripe)
            position.parent = state.parent(of: stripe)
            position.depth = UInt8(state.stripes[stripe].ancestry.path.count)
            let link = state.stripes[stripe].parent
            if state.isInSite(link) {
                position.roundTripMicroseconds = state.links[link]?.leastRoundTrip ?? 0
            }
            return position
        }
    }

    /// Sends a report and starts the next interval. Without a coordinator, the counts are kept for later.
    mutating func send(
        childCount: Int, coordinate: NetworkCoordinate?, uplinkKilobits: UInt32, in state: inout TreeNodeState
    ) {
        deadline = state.now + interval
        guard state.outbox.isConnected, state.membership.isAdmitted else { return }
        var message = ReportMessage()
        if !state.isSource { message.stripeReports = Self.positions(in: state) }
        if !state.isSource, let highest = state.received.window.highest {
            for stripe in 0..<state.stripeCount {
                message.stripeReports[stripe].receivedPerMille =
                    state.stripes[stripe].reception.endInterval(at: highest, stripeCount: state.stripeCount)
            }
        }
        message.childCount = UInt32(childCount)
        message.coordinate = coordinate
        message.highestSequence = state.advertisedSequence
        message.uplinkKilobits = uplinkKilobits
        message.slowChildren = slowChildren
        message.delivery = delivery
        message.congestion = state.congestion
        message.trials = exchange(&trials, with: TrialReport())
        slowChildren = []
        (delivery.lostCount, delivery.damagedCount, delivery.repairedCount) = (0, 0, 0)
        state.outbox.report(.report(message))
    }
}

/// The new packets of one stripe.
struct StripeReception {
    private(set) var highest: Int64?
    private var countInInterval = 0
    /// The stream's highest sequence number at the last report.
    private var intervalStart: Int64?

    @inline(__always)
    mutating func note(_ sequence: Int64) {
        countInInterval += 1
        highest = max(highest ?? sequence, sequence)
    }

    /// Returns the thousandths of the expected packets that came since the last call.
    mutating func endInterval(at sequence: Int64, stripeCount: Int) -> UInt16 {
        let expected = Int((sequence &- (intervalStart ?? sequence)) / Int64(stripeCount))
        defer { (intervalStart, countInInterval) = (sequence, 0) }
        // A packet at either end may belong to the adjacent interval.
        return countInInterval + 2 >= expected ? 1000 : UInt16(countInInterval * 1000 / expected)
    }
}
