public import FreshetCore

/// The NACKs that a holder of packets has heard and may serve. Each packet has one slot, so a thousand NACKs for it cause
/// one retransmission. For a while after that, further NACKs are taken to have crossed it.
///
/// Slots are by sequence number; two packets that want the same slot at once are `capacity` apart, and the newer one has to
/// wait for the next request.
public struct PendingRetransmissions: ~Copyable {
    struct Entry {
        var sequence = Int64.min
        var heard = Instant.zero
        var due = Instant.zero
        var requestCount: UInt8 = 0
        var scope = RepairScope.segment
        // While pending, the port that all requesters listen on; afterwards, the port of the last retransmission.
        var port = RetransmissionPort.control
        // That retransmission followed one on the same port in the other form, whole or in halves.
        var hasBothForms = false
        // The only requester, when a repair to it alone would do.
        var onlyRequester: Peer?
        var isPending = false
        // In the queue of retransmissions to send now; a repair that is heard still cancels it.
        var isReady = false
    }

    private var entries: FixedRing<Entry>
    private var ready: FixedRing<Int64>
    private let mask: Int64
    /// Not later than the next retransmission's instant; `nil` when none is pending.
    public private(set) var nextDue: Instant?

    /// A table of `capacity` slots, rounded up to a power of two.
    public init(capacity: Int) {
        let size = capacity.roundedUpToPowerOfTwo()
        entries = FixedRing(capacity: size)
        for _ in 0..<size { entries.append(Entry()) }
        ready = FixedRing(capacity: size)
        mask = Int64(size &- 1)
    }

    private func slot(_ sequence: Int64) -> Int { Int(sequence & mask) }

    /// Somebody requests `sequence`: it will be retransmitted at `due` unless somebody else does. False when that needs
    /// nothing new: it is pending already, was retransmitted within `holdOff`, or the slot is taken. With `onlyRequester`
    /// the repair goes to that peer alone unless another requests it too before it leaves.
    ///
    /// Every requester listens on the media port, and only some on the control port. So one request for the media port
    /// moves a pending retransmission there, and a retransmission on the control port does not serve such a request.
    /// A whole retransmission and one in halves do not serve each other's requesters either.
    public mutating func request(
        _ sequence: Int64, scope: RepairScope, port: RetransmissionPort = .media, onlyRequester: Peer? = nil,
        due: Instant, holdOff: Nanoseconds,
        now: Instant
    ) -> Bool {
        let index = slot(sequence)
        var hasBothForms = false
        if entries[index].sequence == sequence {
            if entries[index].isPending {
                if entries[index].requestCount < .max { entries[index].requestCount &+= 1 }
                if scope == .group { entries[index].scope = .group }
                if port == .media { entries[index].port = .media }
                if entries[index].onlyRequester != onlyRequester { entries[index].onlyRequester = nil }
                return false
            }
            let last = entries[index]
            if now - last.due < holdOff {
                if last.port == .media || last.port == port || last.hasBothForms && port != .media {
                    return false
                }
                hasBothForms = true
            }
        } else if entries[index].isPending {
            return false
        }
        entries[index] = Entry(
            sequence: sequence, heard: now, due: due, requestCount: 1, scope: scope, port: port,
            hasBothForms: hasBothForms, onlyRequester: onlyRequester, isPending: true)
        nextDue = earliest(nextDue, due)
        return true
    }

    /// A request for `sequence` was heard that somebody better placed should serve: true when it is the second one and the
    /// first was `retryTimeout` ago without a repair, so that nobody seems to. Only a request shows that: a repair that is
    /// not heard may have been lost on the way to this holder alone.
    public mutating func isUnanswered(_ sequence: Int64, retryTimeout: Nanoseconds, now: Instant) -> Bool {
        let index = slot(sequence)
        if entries[index].isPending { return entries[index].sequence == sequence }
        if entries[index].sequence == sequence, entries[index].requestCount > 0 {
            return now - entries[index].heard >= retryTimeout
        }
        if entries[index].sequence == sequence, now - entries[index].due < retryTimeout { return false }
        entries[index] = Entry(
            sequence: sequence, heard: now, due: Instant(nanoseconds: .min / 2), requestCount: 1)
        return false
    }

    /// True when the slot of the packets whose numbers end in `sequence` has a retransmission pending.
    mutating func isPending(endingIn sequence: UInt16) -> Bool { entries[slot(Int64(sequence))].isPending }

    /// A repair of `sequence` was heard: nothing is left to retransmit. Gives the time since the request when that was the
    /// only one, which shows how long retransmissions take.
    public mutating func noteRepair(_ sequence: Int64, port: RetransmissionPort = .media, now: Instant)
        -> Nanoseconds?
    {
        let index = slot(sequence)
        guard entries[index].sequence == sequence else {
            // A repair that was not requested here: later requests for it are late all the same.
            if !entries[index].isPending {
                entries[index] = Entry(sequence: sequence, heard: now, due: now, port: port)
            }
            return nil
        }
        if port != .media, entries[index].isPending, entries[index].port == .media { return nil }
        let requestCount = entries[index].requestCount
        entries[index].port = port
        entries[index].isPending = false
        entries[index].isReady = false
        entries[index].due = now
        entries[index].requestCount = 0
        return requestCount == 1 ? now - entries[index].heard : nil
    }

    /// Somebody announced to take care of `sequence`: a pending retransmission waits until `due`.
    public mutating func postpone(_ sequence: Int64, until due: Instant) {
        let index = slot(sequence)
        guard entries[index].sequence == sequence, entries[index].isPending else { return }
        if due > entries[index].due { entries[index].due = due }
    }

    /// Moves what is due to the retransmissions that are ready. The oldest packet is first, since it expires first.
    public mutating func advance(to now: Instant) {
        guard let next = nextDue, next <= now else { return }
        nextDue = nil
        var oldest = Int64.max
        for index in 0..<entries.count where entries[index].isPending {
            oldest = min(oldest, entries[index].sequence)
        }
        for offset in 0..<entries.count {
            let index = slot(oldest &+ Int64(offset))
            guard entries[index].isPending else { continue }
            if entries[index].due > now {
                nextDue = earliest(nextDue, entries[index].due)
            } else if !ready.isFull, !entries[index].isReady {
                ready.append(entries[index].sequence)
                entries[index].isReady = true
            }
        }
    }

    /// The next retransmission to send, and where it is to go.
    public mutating func next() -> (sequence: Int64, destination: Destination, port: RetransmissionPort)? {
        while let sequence = ready.popFirst() {
            let entry = entries[slot(sequence)]
            guard entry.sequence == sequence, entry.isPending, entry.isReady else { continue }
            if let peer = entry.onlyRequester { return (sequence, .peer(peer), entry.port) }
            return (sequence, entry.scope == .group ? .group : .segment, entry.port)
        }
        return nil
    }

    /// True when a retransmission is ready.
    public var hasReady: Bool { !ready.isEmpty }

    /// Packet `sequence` was retransmitted, or cannot be.
    public mutating func finish(_ sequence: Int64, now: Instant) {
        let index = slot(sequence)
        guard entries[index].sequence == sequence else { return }
        entries[index].isPending = false
        entries[index].isReady = false
        entries[index].due = now
        entries[index].requestCount = 0
    }
}
