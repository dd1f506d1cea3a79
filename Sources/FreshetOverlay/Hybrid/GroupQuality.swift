internal import FreshetCore

/// Measures how well a multicast group delivers, from the sequence numbers of its own packets.
struct GroupQuality {
    /// What an interval has shown.
    enum Verdict {
        /// At least 97 % of the packets came.
        case good
        /// Neither good nor bad.
        case fair
        /// Over 5 % were lost, and not in one burst.
        case bad
    }

    /// The shortest interval that is judged.
    static let interval = Nanoseconds.seconds(1)
    /// A gap counts as so many losses at most towards a bad verdict: one short outage is no reason to leave.
    static let burstLimit: Int64 = 4
    /// Fewer losses than this may be random, however few packets an interval has.
    private static let leastBadLoss: Int64 = 6

    /// The highest number that the group has brought.
    private(set) var highest: Int64?
    /// When it last brought a packet.
    private(set) var lastArrival = Instant.zero
    /// The usual time between two packets.
    private(set) var meanGap = Nanoseconds.milliseconds(10)
    private var start = Instant.zero
    private var (expectedCount, lostCount, scatteredCount): (Int64, Int64, Int64) = (0, 0, 0)

    /// The group is silent when nothing has come by then: after 100 ms, or three of its usual gaps.
    var silenceDeadline: Instant { lastArrival + max(.milliseconds(100), meanGap * 3) }

    /// Packet `sequence` came.
    mutating func note(_ sequence: Int64, now: Instant) {
        guard let former = highest else {
            (highest, lastArrival) = (sequence, now)
            return begin(now)
        }
        guard sequence > former else {
            // Reordered, or repaired before a bridge sent it on.
            lostCount = max(0, lostCount - 1)
            scatteredCount = max(0, scatteredCount - 1)
            return
        }
        let step = sequence &- former
        meanGap = meanGap + (min(now - lastArrival, .seconds(1)) / step - meanGap) / 8
        (highest, lastArrival) = (sequence, now)
        expectedCount += step
        lostCount += step - 1
        scatteredCount += min(step - 1, GroupQuality.burstLimit)
    }

    /// Ends the interval if it has lasted a second and has `leastCount` packets, or is bad already.
    mutating func judge(leastCount: Int64) -> Verdict? {
        guard lastArrival - start >= GroupQuality.interval else { return nil }
        let isBad = scatteredCount >= GroupQuality.leastBadLoss && scatteredCount * 20 > expectedCount
        guard isBad || expectedCount >= leastCount else { return nil }
        defer { begin(lastArrival) }
        return isBad ? .bad : lostCount * 100 <= expectedCount * 3 ? .good : .fair
    }

    /// True if the group is more than `duration` behind the stream's packet `newest`.
    func lags(behind newest: Int64, by duration: Nanoseconds) -> Bool {
        meanGap * min(newest &- (highest ?? newest) &- 2, 1 << 20) > duration
    }

    /// Begins a new interval.
    mutating func begin(_ now: Instant) {
        start = now
        (expectedCount, lostCount, scatteredCount) = (0, 0, 0)
    }
}
