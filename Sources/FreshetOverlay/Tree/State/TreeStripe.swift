import FreshetCore
import FreshetWire

/// A member's position in the tree of one stripe. Neighbours are link numbers, and -1 is none.
///
/// All parts keep their state of a stripe in this one record, so that a packet touches few cache lines.
struct TreeStripe {
    /// Packets and deadlines use the fields up to `moveReason`, which fit in so many bytes.
    static var packetPathByteCount: Int { 192 }

    private(set) var parent = -1
    /// The link from which the stripe was requested. It becomes the parent when it delivers.
    private(set) var candidate = -1
    var children: [UInt16] = []
    /// When the children were last sent a packet or a keepalive.
    var forwardedAt = Instant.zero
    var parking = ParkedParent()
    var reception = StripeReception()
    var liveness = ParentLiveness()
    /// Since when the member has had no working parent.
    private(set) var starvingSince: Instant?
    /// When the candidate must have delivered; without a candidate, when the next backup is tried.
    var candidateDeadline: Instant?
    /// Why the parent is being replaced; `nil` if the coordinator has ordered the move.
    var moveReason: MovedMessage.Reason?

    var backups = BackupList()
    /// The candidate is starving itself. Its packets up to this number are history, and no reason to move.
    var candidateHistoryEnd: Int64?
    /// When a silent parent was last heard, and when it timed out.
    var outage: (start: Instant, detectedAt: Instant)?
    var ancestry = StripeAncestry()

    /// Multicast delivers the stripe, and the parent sends only retransmissions.
    @inline(__always) var isParked: Bool { parking.link >= 0 && parking.link == parent }

    /// The coordinator has assigned another parent, and the old one still works.
    @inline(__always) var isInPlannedMove: Bool {
        candidate >= 0 && parent >= 0 && moveReason == nil && starvingSince == nil
    }

    /// This member or an ancestor has no working parent.
    @inline(__always) var isStarving: Bool { starvingSince != nil || liveness.starvingSince != nil }

    @inline(__always)
    func uses(_ link: Int) -> Bool { parent == link || candidate == link || backups.warm.contains(link) }

    /// A packet, new or not, came by `link`.
    @inline(__always)
    mutating func noteArrival(from link: Int, now: Instant) {
        if link == parking.link { parking.notePacket() }
        liveness.notePacket(isRegular: link != parking.link, now: now)
        if link == parent { liveness.noteAlive(now: now) }
    }

    @inline(__always)
    mutating func noteNewPacket(_ sequence: Int64, now: Instant) {
        reception.note(sequence)
        forwardedAt = now
    }

    mutating func setCandidate(_ link: Int, until deadline: Instant) {
        candidateDeadline = deadline
        if candidate == link { return }
        (candidate, ancestry.ofCandidate, candidateHistoryEnd) = (link, nil, nil)
    }

    mutating func clearCandidate() { (candidate, candidateDeadline, ancestry.ofCandidate) = (-1, nil, nil) }

    /// Makes the candidate the parent.
    mutating func promoteCandidate(now: Instant) {
        (parent, candidate, candidateDeadline, moveReason) = (candidate, -1, nil, nil)
        backups.remove(parent)
        backups.rewindWarm()
        liveness.noteAlive(now: now)
        endStarvation()
    }

    /// Takes `link` out of every role; true if it was the parent.
    mutating func remove(_ link: Int) -> Bool {
        backups.remove(link)
        if candidate == link { candidate = -1 }
        guard parent == link else { return false }
        parent = -1
        return true
    }

    mutating func beginStarvation(now: Instant) { starvingSince = starvingSince ?? now }

    mutating func endStarvation() {
        starvingSince = nil
        liveness.forgetStarvation()
        backups.rewindCold()
    }

    /// A new epoch begins, with unrelated sequence numbers.
    mutating func forgetSequences() { (reception, candidateHistoryEnd) = (StripeReception(), nil) }
}
