internal import FreshetCore

/// Decides how long a recorder's packets may wait in its socket, so that one wake-up reads many.
///
/// They wait only while nothing was missing lately and retransmissions have ample time. ``BufferHeadroom`` limits it
/// further.
struct ReadBatching {
    /// The rate is measured over this.
    private static let window = Nanoseconds.seconds(1)

    /// A tenth of the latency.
    private let limit: Nanoseconds
    private var start: (time: Instant, packetCount: Int)?
    private var packetCount = 0
    private var margin: RepairMargin
    private var suitsRate = false

    /// For a socket whose missing packets are awaited for `latency`.
    init(latency: Nanoseconds) {
        margin = RepairMargin(repairTime: latency)
        limit = min(latency / 10, .milliseconds(50))
    }

    /// Takes the receiver's `counters` after a turn. Returns how long the next read may wait.
    mutating func interval(after counters: borrowing Counters, now: Instant) -> Nanoseconds {
        let hasMargin = margin.isAmple(after: counters, now: now)
        guard counters[.received] != packetCount else { return .zero }
        packetCount = counters[.received]
        measureRate(now: now)
        return suitsRate && hasMargin ? limit : .zero
    }

    /// A batch of one packet saves nothing.
    private mutating func measureRate(now: Instant) {
        guard let (time, former) = start else { return start = (now, packetCount) }
        guard now - time >= ReadBatching.window else { return }
        let count = Int(Int64(packetCount - former) * limit.count / (now - time).count)
        suitsRate = count >= 2
        start = (now, packetCount)
    }
}
