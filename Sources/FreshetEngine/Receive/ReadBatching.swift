internal import FreshetCore

/// Decides how long a recorder's packets may wait in its socket, so that one wake-up reads many.
///
/// They wait only while that can cost no packet: nothing was missing lately, retransmissions have ample time, and the
/// socket's buffer has ample space.
struct ReadBatching {
    /// The rate is measured over this.
    private static let window = Nanoseconds.seconds(1)
    /// What the kernel charges for a datagram, about.
    static let datagramByteCount = 2304

    /// A tenth of the latency, and no longer than a gigabit link takes to fill half of the buffer.
    private let limit: Nanoseconds
    private let bufferByteCount: Int
    private var start: (time: Instant, packetCount: Int)?
    private var packetCount = 0
    private var margin: RepairMargin
    private var suitsRate = false

    /// For a socket with a buffer of `bufferByteCount`, whose missing packets are awaited for `latency`.
    init(latency: Nanoseconds, bufferByteCount: Int) {
        self.bufferByteCount = bufferByteCount
        margin = RepairMargin(repairTime: latency)
        limit = min(latency / 10, Nanoseconds(Int64(bufferByteCount / 2) * 8), .milliseconds(50))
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
        suitsRate = count >= 2 && count * ReadBatching.datagramByteCount <= bufferByteCount / 4
        start = (now, packetCount)
    }
}
