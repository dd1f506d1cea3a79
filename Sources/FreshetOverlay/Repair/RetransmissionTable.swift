internal import FreshetCore

/// How long a round that was requested too soon waits: a peer that repeats its NACK within a round trip of the last
/// retransmission cannot have missed that one yet.
struct RoundHoldOff {
    /// The peer's round trip; zero: it does not know it.
    var roundTrip: Nanoseconds
    /// How long from now a retransmission is of use.
    var window: Nanoseconds

    /// True when a round begun `elapsed` after the last retransmission is to be requested once more; never where most of
    /// the time left would go by.
    func holds(since elapsed: Nanoseconds) -> Bool {
        elapsed < roundTrip && roundTrip - elapsed < window / 2
    }
}

/// What was retransmitted to whom: so that a request heard twice is served once.
///
/// A fixed table, two slots to a key; an older entry is replaced, and the worst that follows is one repair too many.
struct RetransmissionTable: Sendable {
    private struct Entry {
        var sequence: Int64
        var peer: UInt32
        var round: Int32
        var at: Instant
    }

    private var entries: [Entry]
    private let mask: Int

    /// A table for `capacity` retransmissions, rounded up to a power of two.
    init(capacity: Int) {
        let size = capacity.roundedUpToPowerOfTwo(atLeast: 64)
        mask = size - 1
        let none = Entry(sequence: .min, peer: 0, round: 0, at: .zero)
        entries = Array(repeating: none, count: size)
    }

    /// Where the entry for this key stands, or may be put.
    private func slot(_ sequence: Int64, _ peer: UInt32) -> (index: Int, isFound: Bool) {
        let first = Int(truncatingIfNeeded: sequence &+ Int64(peer) &* 0x9E37_79B1) & mask
        let second = first ^ 1
        if entries[first].sequence == sequence, entries[first].peer == peer { return (first, true) }
        if entries[second].sequence == sequence, entries[second].peer == peer { return (second, true) }
        return (entries[first].at <= entries[second].at ? first : second, false)
    }

    /// Notes a retransmission in `round`; false when that round, or a later one, was served before, and while the peer can
    /// wait until the `holdOff` since its last retransmission is over.
    mutating func take(
        _ sequence: Int64, peer: UInt32, round: Int32, holdOff: RoundHoldOff, now: Instant
    ) -> Bool {
        let slot = slot(sequence, peer)
        if slot.isFound {
            let entry = entries[slot.index]
            if entry.round >= round || now < entry.at || holdOff.holds(since: now - entry.at) {
                return false
            }
        }
        entries[slot.index] = Entry(sequence: sequence, peer: peer, round: round, at: now)
        return true
    }

    /// Notes a retransmission outside of rounds; false when one was given less than `holdOff` ago.
    mutating func take(_ sequence: Int64, peer: UInt32, holdOff: Nanoseconds, now: Instant) -> Bool {
        let slot = slot(sequence, peer)
        if slot.isFound, now - entries[slot.index].at < holdOff { return false }
        entries[slot.index] = Entry(sequence: sequence, peer: peer, round: -1, at: now)
        return true
    }

    /// The retransmission has not left, and will not before `time`. Until then, no request for the same packet is taken.
    mutating func postpone(_ sequence: Int64, peer: UInt32, until time: Instant) {
        let slot = slot(sequence, peer)
        if slot.isFound { entries[slot.index].at = time }
    }

    /// Forgets all.
    mutating func removeAll() {
        for index in 0...mask { entries[index].sequence = .min }
    }
}
