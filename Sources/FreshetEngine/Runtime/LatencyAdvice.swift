package import FreshetCore

/// Names a latency that would do, when a receiver loses packets that retransmission could have brought in more time.
///
/// A repair needs several round trips, since NACKs and retransmissions get lost too. After a burst it also needs the time
/// in which the link's spare capacity carries all that the burst has lost. A receiver cannot know whether its link has
/// that capacity, so the advice then names smoothing too.
package struct LatencyAdvice {
    /// What is known since the first loss of a period.
    private struct Period {
        var start: Instant
        var counters: Counters
        /// The packets that were lost or recovered up to the last sample, and the most in two: a burst may span two.
        var lastLoss = 0
        var largestLoss = 0
    }

    private static let periodLength = Nanoseconds.seconds(4)
    private static let roundTripCount = 5
    /// The spare capacity is taken as this part of the stream's rate.
    private static let spareDivisor = 3
    /// A loss that takes so long to make up is a burst.
    private static let burstMilliseconds = 500
    /// A burst fills the link's queue, which is taken to add so much to each round trip.
    private static let queueMilliseconds = 100
    /// Senders keep packets for a second unless told otherwise, and a tree for four.
    private static let historyMilliseconds = (usual: 1000, tree: 4000)

    private var last: (time: Instant, counters: Counters)?
    private var period: Period?
    private var advisedMilliseconds = 0

    /// Advice for a run that has lost nothing.
    package init() {}

    /// Takes the totals `counters` about once a second. Returns a line for the log when a longer latency is needed than
    /// the last one named.
    package mutating func line(_ counters: Counters, now: Instant) -> String? {
        defer { last = (now, counters) }
        guard let last, period != nil || counters[.lost] > last.counters[.lost] else { return nil }
        var current = period ?? Period(start: last.time, counters: last.counters)
        let missing =
            counters[.lost] + counters[.recovered] - last.counters[.lost] - last.counters[.recovered]
        current.largestLoss = max(current.largestLoss, exchange(&current.lastLoss, with: missing) + missing)
        period = current
        guard now - current.start >= LatencyAdvice.periodLength else { return nil }
        period = nil
        return advice(after: current, counters, now: now)
    }

    private mutating func advice(after period: Period, _ counters: Counters, now: Instant) -> String? {
        func growth(_ counter: Counter) -> Int { counters[counter] - period.counters[counter] }
        let latency = counters[.repairMilliseconds]
        let arrived = growth(.received) - growth(.duplicates) - growth(.late)
        let roundTrip = counters[.roundTripNanoseconds] / 1_000_000
        let isAnswered = growth(.requestsOut) > 0 && counters[.recovered] + counters[.late] > 0
        // More latency helps neither without retransmission, nor in an outage, nor at a full buffer of this host.
        guard latency > 0, roundTrip > 0 || isAnswered, growth(.lost) < arrived, growth(.kernelDrops) == 0
        else { return nil }
        let elapsed = Int((now - period.start).count / 1_000_000)
        let catchUp = period.largestLoss * LatencyAdvice.spareDivisor * elapsed / (arrived + growth(.lost))
        let isBurst = catchUp >= LatencyAdvice.burstMilliseconds
        let queueDelay = isBurst ? LatencyAdvice.queueMilliseconds : 0
        let needed = (roundTrip + queueDelay) * LatencyAdvice.roundTripCount + catchUp
        let advised = (max(needed, latency * 3 / 2) + 99) / 100 * 100
        guard needed > latency, advised <= LatencyAdvice.historyMilliseconds.tree,
            advised > advisedMilliseconds * 3 / 2
        else { return nil }
        advisedMilliseconds = advised
        let needsHistory = counters[.feedPath] == 0 && advised > LatencyAdvice.historyMilliseconds.usual
        return
            "a latency of \(latency) ms is too short to retransmit what this link loses; set latency to \(advised)"
            + (needsHistory ? ", and the sender's history too" : "")
            + (isBurst
                ? "; if it still loses bursts, the link is too slow for them, and the sender needs --smoothing"
                : "")
    }
}
