internal import FreshetCore

/// Measures the queueing delay on one path, from probes that are answered at once. A probe that is still unanswered counts
/// with its age, so a queue that grows fast shows before the answers come back through it.
struct QueueProbe {
    private static let pendingLimit = 64
    /// Even by satellite a longer RTT includes a queue, which may have been there before the first probe.
    private static let roundTripLimit = Nanoseconds.milliseconds(750)

    /// The probes since the last one that was answered, oldest first.
    private var pending: [(nonce: UInt64, sentAt: Instant)] = []
    private var lastRoundTrip = Nanoseconds.zero
    private var leastRoundTrip: Nanoseconds?
    /// The delay that other paths through the same uplink have had when this one was first probed.
    private let initialDelay: Nanoseconds

    init(initialDelay: Nanoseconds = .zero) { self.initialDelay = initialDelay }

    mutating func noteSent(_ nonce: UInt64, now: Instant) {
        // The oldest gives the delay, and the newest show the end of an outage.
        if pending.count == Self.pendingLimit { pending.remove(at: 1) }
        pending.append((nonce, now))
    }

    /// False if `nonce` is not that of a pending probe. Earlier probes count as lost.
    mutating func noteAnswer(_ nonce: UInt64, arrival: Instant) -> Bool {
        guard let index = pending.firstIndex(where: { $0.nonce == nonce }) else { return false }
        lastRoundTrip = max(.zero, arrival - pending[index].sentAt)
        let firstGuess = min(Self.roundTripLimit, max(.zero, lastRoundTrip - initialDelay))
        leastRoundTrip = min(leastRoundTrip ?? firstGuess, lastRoundTrip)
        pending.removeFirst(index + 1)
        return true
    }

    /// The RTT above its minimum; `nil` before the first answer.
    func delay(now: Instant) -> Nanoseconds? {
        let age = pending.first.map { now - $0.sentAt } ?? .zero
        return leastRoundTrip.map { max(lastRoundTrip, age) - $0 }
    }
}
