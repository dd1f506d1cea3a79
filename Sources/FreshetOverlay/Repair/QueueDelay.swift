internal import FreshetCore

/// How long packets wait in a standing queue on their path, from their RTP timestamps and arrival times.
///
/// As in LEDBAT (RFC 6817 §2.4), the one-way delay is compared with its minimum, so the clocks need no common origin. The
/// least delay of each interval counts, which jitter and bursts do not raise.
struct QueueDelay {
    /// From this delay on a queue stands.
    static let threshold = Nanoseconds.milliseconds(20)
    private static let interval = Nanoseconds.milliseconds(250)
    /// The minimum rises by so much in each interval, 1000 ppm, which is more than clocks drift.
    private static let drift = Nanoseconds.microseconds(250)
    /// More is a jump of the timestamps.
    private static let limit = Nanoseconds.seconds(5)
    /// A queue grows with each packet. So much more delay from one packet to the next is a pause of the stream.
    private static let pauseStep = Nanoseconds.milliseconds(100)
    private static let drainingCount = 2

    /// True when the stream paused in the last interval, as it does when its source stalls.
    private(set) var hasPaused = false
    /// The delay in the last interval.
    private(set) var delay = Nanoseconds.zero
    /// Keeps the minimum from rising, so that a queue that stands for minutes stays visible.
    var holdsMinimum = false
    private var minimum: Int64?
    /// The intervals in a row in which the delay has fallen.
    private var fallCount = 0
    private var least = Int64.max
    private var lastOffset: Int64 = 0
    private var largestStep: Int64 = 0
    private var intervalEnd: Instant?
    private var ticks: Int64 = 0
    private var lastTimestamp: UInt32 = 0

    /// True when the delay is at least ``threshold``. One that keeps falling is a replay's lag, or a queue that drains.
    var isStanding: Bool { delay >= QueueDelay.threshold && fallCount < QueueDelay.drainingCount }

    /// A first transmission came with `timestamp` of the 90 kHz clock; true when ``delay`` has a new value.
    @inline(__always)
    mutating func note(_ timestamp: UInt32, arrival: Instant) -> Bool {
        ticks &+= Int64(Int32(bitPattern: timestamp &- lastTimestamp))
        lastTimestamp = timestamp
        let offset = arrival.nanoseconds &- ticks &* 100_000 / 9
        least = min(least, offset)
        largestStep = max(largestStep, offset &- lastOffset)
        lastOffset = offset
        if let intervalEnd, arrival < intervalEnd { return false }
        closeInterval(at: arrival)
        return true
    }

    private mutating func closeInterval(at now: Instant) {
        var base = min(minimum.map { $0 &+ (holdsMinimum ? 0 : QueueDelay.drift.count) } ?? least, least)
        if !(0...QueueDelay.limit.count).contains(least &- base) { base = least }
        let former = exchange(&delay, with: Nanoseconds(least &- base))
        fallCount = former - delay >= QueueDelay.threshold ? fallCount + 1 : 0
        hasPaused = largestStep >= QueueDelay.pauseStep.count
        largestStep = 0
        minimum = base
        least = .max
        intervalEnd = now + QueueDelay.interval
    }

    /// The present delay is that of the path itself, as after a change of route.
    mutating func rebase() {
        minimum = nil
        least = .max
        delay = .zero
    }
}
