import FreshetCore

/// Chooses how a member's NACKs reach the source, and notices when they do not.
///
/// Few routed networks carry multicast from a receiver, and each sender costs state in the routers. So a member beyond the
/// source's link uses unicast (RFC 5760), and one on that link uses the group. When NACKs stay unanswered, they are sent
/// both ways for a while.
struct FeedbackPath {
    /// Where a NACK for the source is sent.
    enum Route { case group, source, both }

    /// NACKs in a row without an answer, and when the first and the last round began.
    private struct Silence {
        let start: Instant
        var roundStart: Instant
        var roundCount = 0
        /// The highest packet at the last round. A round in which the stream stalls too shows nothing about the path.
        var highest: Int64?
    }

    private static var fallbackDuration: Nanoseconds { .seconds(30) }
    private static var roundLimit: Int { 3 }
    /// So many losses without any answer, over so long a time, show that no path leads to the source.
    private static var deadLimit: (count: Int, duration: Nanoseconds) { (3, .seconds(1)) }

    private var usualRoute = Route.group
    private var sourceConfirms = false
    private var hasBeenAnswered = false
    /// The shortest time from a gap's first NACK to its retransmission. The advertised RTT is a guess at first.
    private var shortestResponse: Nanoseconds?
    private var silence: Silence?
    private var fallbackEnd: Instant?
    private var losses: (count: Int, start: Instant)?
    /// True from the moment that neither path seems to lead to the source.
    private(set) var isDead = false

    /// True while the source is beyond a router, and confirms NACKs.
    var isUnicast: Bool { usualRoute == .source }

    /// True until such a source has answered.
    var isUntested: Bool { isUnicast && !hasBeenAnswered }

    /// True while NACKs are sent both ways, because the usual one has failed.
    func isInFallback(at now: Instant) -> Bool { fallbackEnd.map { now < $0 } ?? false }

    func route(at now: Instant) -> Route { isInFallback(at: now) ? .both : usualRoute }

    /// A heartbeat came. Members of a source that confirms nothing must hear each other, so they use both ways.
    mutating func noteSource(isLocal: Bool, confirms: Bool) {
        usualRoute = isLocal ? .group : confirms ? .source : .both
        sourceConfirms = confirms
    }

    /// A NACK is about to be sent. `retry` is the oldest gap that it requests again, if there is one.
    mutating func noteNack(retry: Retry?, highest: Int64?, timing: Timing, now: Instant) {
        guard var current = silence, now - current.roundStart < timing.latency * 2 else {
            silence = Silence(start: now, roundStart: now, highest: highest)
            return
        }
        let roundDuration = max(timing.timeout, min(shortestResponse ?? .zero, timing.latency / 5))
        guard let retry, now - current.roundStart >= roundDuration else { return }
        if highest != current.highest { current.roundCount &+= 1 }
        current.roundStart = now
        current.highest = highest
        silence = current
        // The source leaves a repeated NACK unanswered for about one RTT.
        let patience = max(timing.latency / 3, timing.roundTrip * 5 / 4)
        // Earlier gaps were filled, perhaps at another member's request, and show nothing.
        let waited = now - max(current.start, retry.firstNackTime)
        let hasFailed = current.roundCount >= Self.roundLimit && waited >= patience
        let isLastChance =
            retry.deadline - now < max(timing.latency / 3, timing.timeout * 5 / 2)
            && waited >= timing.latency / 4
        if hasFailed || isUntested && isLastChance { fallbackEnd = now + Self.fallbackDuration }
    }

    /// The source has confirmed a NACK of this member, or has retransmitted after `delay` what only this member had
    /// requested.
    mutating func noteAnswer(after delay: Nanoseconds? = nil) {
        if let delay { shortestResponse = min(delay, shortestResponse ?? delay) }
        hasBeenAnswered = true
        silence = nil
        losses = nil
    }

    /// The source has retransmitted what this member and others had requested. It confirms only the first of them.
    mutating func noteSharedAnswer() { silence?.roundCount = 0 }

    /// Somebody has retransmitted. Without confirmations that may be a late answer.
    mutating func noteRetransmission() { if !sourceConfirms { losses = nil } }

    /// A packet for which this member has sent a NACK to the source is lost.
    mutating func noteLoss(now: Instant) {
        guard silence != nil else { return }
        fallbackEnd = now + Self.fallbackDuration
        let start = losses?.start ?? now
        let count = (losses?.count ?? 0) &+ 1
        losses = (count, start)
        if count >= Self.deadLimit.count, now - start >= Self.deadLimit.duration { isDead = true }
    }

    /// A gap that is requested again.
    struct Retry {
        let firstNackTime: Instant
        let deadline: Instant
    }

    /// The times by which a path is judged.
    struct Timing {
        let latency: Nanoseconds
        let roundTrip: Nanoseconds
        /// How long a member waits for a retransmission.
        let timeout: Nanoseconds
    }
}
