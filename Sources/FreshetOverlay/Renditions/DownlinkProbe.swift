internal import FreshetCore

/// Finds out whether a member's downlink carries more than its stream, by requesting padding from its parent at the extra
/// rate.
///
/// It requests nothing while answers are late, and goes on at half the rate. So it builds no long queue and costs the
/// stream no packet. It fails when that leaves it behind its rate.
package struct DownlinkProbe {
    /// What a probe has found.
    package enum Outcome: Sendable {
        case passed, failed
        /// Nothing has come back, as when the parent is answering another child.
        case unanswered
    }

    private static let requestInterval = Nanoseconds.milliseconds(20)
    /// The rate rises for so long. Then it holds for longer than the token bucket of a shaper lasts.
    private static let ramp = Nanoseconds.seconds(1), duration = Nanoseconds.seconds(3)
    /// An answer that takes so much longer than the quickest is late.
    private static let delayLimit = Nanoseconds.milliseconds(30)
    /// After so much more it counts as lost.
    private static let lossTimeout = Nanoseconds.milliseconds(120)
    /// How far it may be behind its rate: at any time, as after a keyframe; and at the end.
    private static let backlogLimit = Nanoseconds.milliseconds(400),
        finalBacklog = Nanoseconds.milliseconds(100)

    /// `nil` while it runs.
    private(set) var outcome: Outcome?
    private let packetsPerSecond: Int64
    private let start: Instant
    private var requestDeadline: Instant
    /// The requests whose answers may still come, the oldest first, and how many those are.
    private var pending: [(time: Instant, count: Int64)] = []
    private var (requestedCount, answerCount): (Int64, Int64) = (0, 0)
    private var leastTrip: Nanoseconds?
    /// The most packets for the next request, and how many the last one before a late answer had.
    private var (requestLimit, lastCount): (Int64, Int64) = (Int64(PaddingExchange.burstLimit), 0)

    /// A probe for `packetsPerSecond` of padding.
    init(packetsPerSecond: Int, now: Instant) {
        (self.packetsPerSecond, start, requestDeadline) = (Int64(max(5, packetsPerSecond)), now, now)
    }

    /// When ``advance(to:)`` is due.
    var deadline: Instant? { outcome == nil ? requestDeadline : nil }

    /// The packets that should have been requested by `time`.
    private func dueCount(at time: Instant) -> Int64 {
        let (elapsed, ramp) = (max(0, (time - start).count / 1_000_000), DownlinkProbe.ramp.count / 1_000_000)
        return packetsPerSecond * (elapsed < ramp ? elapsed * elapsed / (2 * ramp) : elapsed - ramp / 2)
            / 1000
    }

    /// A packet of padding has come for the request of `requestTime`.
    mutating func noteAnswer(to requestTime: Instant, arrival: Instant) {
        guard requestTime >= start, requestTime <= arrival else { return }
        answerCount += 1
        leastTrip = min(leastTrip ?? arrival - requestTime, arrival - requestTime)
        if let index = pending.firstIndex(where: { $0.time == requestTime }) { pending[index].count -= 1 }
        pending.removeAll { $0.time < requestTime || $0.count == 0 }
    }

    /// Judges the probe, and returns how many packets to request now.
    mutating func advance(to now: Instant) -> Int {
        guard outcome == nil, now >= requestDeadline else { return 0 }
        requestDeadline = now + DownlinkProbe.requestInterval
        outcome = judge(now: now)
        guard outcome == nil else { return 0 }
        // A backlog is made up at one and a half times the rate.
        let most = min(1 + packetsPerSecond * 3 / 100, Int64(PaddingExchange.burstLimit))
        var count = min(max(1, dueCount(at: now)) - requestedCount, most, requestLimit)
        if let oldest = pending.first, let newest = pending.last, let leastTrip,
            now - oldest.time > leastTrip + DownlinkProbe.delayLimit
        {
            count = now - newest.time > leastTrip + DownlinkProbe.lossTimeout ? 1 : 0
            requestLimit = lastCount / 2 + 1
        } else {
            (requestLimit, lastCount) = (min(most, requestLimit * 5 / 4 + 1), count)
        }
        guard count > 0 else { return 0 }
        pending.append((now, count))
        requestedCount += count
        return Int(count)
    }

    private func judge(now: Instant) -> Outcome? {
        if let oldest = pending.first, now - oldest.time > DownlinkProbe.ramp {
            return answerCount == 0 ? .unanswered : .failed
        }
        // A policer drops without a queue. Random loss of a few percent each way stays below this.
        let settledCount = pending.reduce(requestedCount) { $0 - $1.count }
        if (answerCount + 4 + packetsPerSecond / 25) * 100 < settledCount * 80 { return .failed }
        if requestedCount < dueCount(at: now - DownlinkProbe.backlogLimit) { return .failed }
        guard now - start >= DownlinkProbe.duration else { return nil }
        if requestedCount >= dueCount(at: now - DownlinkProbe.finalBacklog) { return .passed }
        return now - start < DownlinkProbe.duration + DownlinkProbe.backlogLimit ? nil : .failed
    }
}
