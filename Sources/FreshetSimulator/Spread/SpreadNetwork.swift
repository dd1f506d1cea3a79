import FreshetCore

/// The network of a ``SpreadScenario``, and the record of one way to spread the message over it. Member 0 is the sender.
struct SpreadNetwork {
    private let scenario: SpreadScenario
    private var random: PRNG
    private let isCrashed: [Bool]
    /// When each host's uplink is free.
    private var uplinkDeadlines: [Instant]
    private var hasMessage: [Bool]
    private var sentCounts: [Int]
    private var copyCount = 0
    private var reachedCount = 0
    private var lastArrival: Instant
    private let receiverCount: Int
    /// When members crash and the message is sent. Nothing is counted before.
    let start: Instant

    /// The same `seed` crashes the same members.
    init(_ scenario: SpreadScenario, seed: UInt64, start: Instant = .zero) {
        var random = PRNG(seed: seed)
        var isCrashed = [Bool](repeating: false, count: scenario.nodeCount)
        let crashCount = Int(UInt64(scenario.nodeCount) * scenario.crashShare / 1_000_000)
        var left = min(crashCount, scenario.nodeCount - 1)
        receiverCount = scenario.nodeCount - 1 - left
        for member in 1..<scenario.nodeCount
        where random.chance(UInt64(left), in: UInt64(scenario.nodeCount - member)) {
            isCrashed[member] = true
            left -= 1
        }
        self.scenario = scenario
        self.random = random
        self.isCrashed = isCrashed
        self.start = start
        lastArrival = start
        uplinkDeadlines = Array(repeating: .zero, count: scenario.nodeCount)
        hasMessage = (0..<scenario.nodeCount).map { $0 == 0 }
        sentCounts = Array(repeating: 0, count: scenario.nodeCount)
    }

    /// When the run ends at the latest.
    var end: Instant { start + scenario.duration }
    /// True when every live member has the message.
    var isComplete: Bool { reachedCount == receiverCount }

    /// True unless `member` has crashed.
    func isUp(_ member: Int, at now: Instant) -> Bool { now < start || !isCrashed[member] }

    /// Sends a datagram, which may be a copy of the message. Returns when it leaves, and when it arrives unless it is lost.
    mutating func send(from member: Int, isCopy: Bool, now: Instant) -> (
        departure: Instant, arrival: Instant?
    ) {
        let departure = max(now, uplinkDeadlines[member]) + scenario.sendInterval
        uplinkDeadlines[member] = departure
        if now >= start, departure <= end {
            sentCounts[member] += 1
            if isCopy { copyCount += 1 }
        }
        if random.chance(scenario.loss, in: 1_000_000) { return (departure, nil) }
        let jitter = Nanoseconds(Int64(random.below(UInt64(scenario.delay.count) + 1)))
        return (departure, departure + scenario.delay / 2 + jitter)
    }

    /// Notes that `member` has the message; true the first time.
    mutating func reach(_ member: Int, at now: Instant) -> Bool {
        guard !hasMessage[member] else { return false }
        hasMessage[member] = true
        reachedCount += 1
        lastArrival = now
        return true
    }

    /// The figures so far.
    func row(_ method: String) -> SpreadResult.Row {
        SpreadResult.Row(
            method: method, receiverCount: receiverCount, reachedCount: reachedCount,
            time: lastArrival - start,
            copyCount: copyCount, messageCount: sentCounts.reduce(0, +), busiestCount: sentCounts.max() ?? 0)
    }
}
