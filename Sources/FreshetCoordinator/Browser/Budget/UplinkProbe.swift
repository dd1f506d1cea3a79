internal import FreshetCore

/// Finds out whether a full uplink carries more again. It sends padding at a rising rate until a queue grows, so that
/// no viewer's picture comes and goes for a trial.
struct UplinkProbe {
    private static let growthPercentPerSecond = 30
    private static let longestDuration = Nanoseconds.seconds(10)

    /// The pages that get the padding.
    let receivers: [BrowserDirector.PageID]
    /// The most that has arrived, in bytes a second.
    private(set) var deliveryRate = 0
    /// It has ended at a queue.
    private(set) var hasMetLimit = false
    private let load: Int
    private let start: Instant
    private var sentAt: Instant
    /// The rate of the feeds and the padding together.
    private var rate: Int

    /// A probe beside feeds of `load` bytes a second.
    init(receivers: [BrowserDirector.PageID], load: Int, at now: Instant) {
        self.receivers = receivers
        self.load = load
        rate = load * 11 / 10
        start = now
        sentAt = now
    }

    /// The bytes of padding that each receiver gets now; `nil` when the probe is over. It needs no more than `goal`.
    mutating func advance(_ table: FeedTable, goal: Int, at now: Instant) -> Int? {
        deliveryRate = max(deliveryRate, min(rate, table.deliveryRate(at: now)))
        // A large keyframe queues on any uplink, so the probe pauses for it.
        let isPaused = receivers.contains { table.meter(of: $0).isInBurst(at: now) }
        let queueCount = receivers.count { table.meter(of: $0).hasGrowingQueue(at: now) }
        hasMetLimit = !isPaused && 3 * queueCount >= receivers.count
        if hasMetLimit || deliveryRate >= goal || now - start > Self.longestDuration { return nil }
        let milliseconds = min(200, Int((now - sentAt).count / 1_000_000))
        sentAt = now
        if isPaused { return 0 }
        rate = min(goal * 11 / 10, rate + rate * Self.growthPercentPerSecond * milliseconds / 100_000)
        return max(0, rate - load) * milliseconds / 1000 / receivers.count
    }
}
