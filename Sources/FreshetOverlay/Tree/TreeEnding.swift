internal import FreshetCore

/// After a stream's last packet: how long a member waits for missing packets, and how long it stays for its children.
struct TreeEnding {
    /// How long missing packets are waited for, beyond the latency.
    private static let grace = Nanoseconds.milliseconds(250)
    /// A member stays for its children so long after their last NACK.
    private static let lingerSilence = Nanoseconds.milliseconds(500)
    /// And so long at most.
    private static let lingerLimit = Nanoseconds.seconds(5)

    /// No more of the stream will come.
    private(set) var isComplete = false
    /// The stream's last number, and when it became known.
    private var last: (sequence: Int64, at: Instant)?
    private let latency: Nanoseconds

    init(latency: Nanoseconds) { self.latency = latency }

    var isKnown: Bool { last != nil }

    /// When missing packets are given up.
    var deadline: Instant? { isComplete ? nil : last.map { $0.at + latency + Self.grace } }

    mutating func note(last sequence: Int64, now: Instant) { last = (sequence, now) }

    /// True once: when all packets have come, or the wait is over.
    mutating func completes(_ node: borrowing TreeNode, _ repair: borrowing HopRepair, now: Instant) -> Bool {
        guard let last, let deadline else { return false }
        let hasLast = node.highestSequence ?? .min >= last.sequence
        let hasAll = repair.isWhole && hasLast
        isComplete = node.isSource || hasAll || now >= deadline
        return isComplete
    }

    /// When nobody needs the member any more, unless a child sends a NACK before; `nil` until the stream is complete.
    func departure(_ node: borrowing TreeNode, _ repair: borrowing HopRepair, connectedAt: Instant?)
        -> Instant?
    {
        guard isComplete, let last else { return nil }
        var departure = last.at
        if node.childCount > 0 || !node.hasSentByes {
            departure = max(repair.lastRequestTime, departure) + Self.lingerSilence + latency
        }
        // Viewers that wait for a very short stream learn of its source only after the source has connected.
        if node.isSource, let connectedAt { departure = max(departure, connectedAt + Self.lingerSilence) }
        return min(departure, last.at + Self.lingerLimit)
    }
}
