import FreshetCore
import FreshetWire

/// At the source: writes a ``NackConfirmation`` for each NACK that has asked for one and has caused a retransmission.
///
/// Other NACKs get one without entries, so that their senders do not doubt their path. Those are rationed, since the whole
/// group receives them.
struct NackConfirmer: ~Copyable {
    private static var emptyInterval: Nanoseconds { .milliseconds(20) }

    /// A `sequence` of `nil` stands for no entry.
    private var queue: FixedRing<(requester: UInt32, sequence: Int64?)>
    /// Members that share a loss send their NACKs at about the same time, and each needs an answer.
    private var emptyLimit = RateLimit(interval: Self.emptyInterval, burst: 8)
    /// The last requester that was confirmed, which must not take the others' share.
    private var last: (requester: UInt32, time: Instant)?

    init(_ configuration: GroupConfiguration) {
        queue = FixedRing(capacity: configuration.role == .source ? configuration.pendingTableSize : 1)
    }

    var hasWork: Bool { !queue.isEmpty }

    /// The NACK of `requester` was the first for `sequence`.
    mutating func note(_ sequence: Int64, requester: UInt32) {
        if !queue.isFull { queue.append((requester, sequence)) }
    }

    /// A NACK of `requester` has been read.
    mutating func noteNack(of requester: UInt32, now: Instant) {
        let isQueued = !queue.isEmpty && queue[queue.count - 1].requester == requester
        if isQueued || queue.isFull { return }
        if let last, last.requester == requester, now - last.time < Self.emptyInterval * 2 { return }
        guard emptyLimit.take(at: now) else { return }
        last = (requester, now)
        queue.append((requester, nil))
    }

    /// Writes the confirmation for the next requester, if one waits.
    mutating func write(into bytes: inout MutableRawSpan, in session: borrowing GroupSession)
        -> GroupDatagram?
    {
        if queue.isEmpty { return nil }
        let requester = queue[0].requester
        var entries = EntryList()
        while !queue.isEmpty, queue[0].requester == requester {
            if let sequence = queue[0].sequence, !entries.append(sequence) { break }
            _ = queue.popFirst()
        }
        var writer = CompoundWriter(&bytes)
        session.begin(&writer)
        NackConfirmation(mediaSSRC: session.mediaSSRC, requesterSSRC: requester)
            .write(entries: entries.span, to: &writer)
        return (.group, writer.byteCount)
    }
}
