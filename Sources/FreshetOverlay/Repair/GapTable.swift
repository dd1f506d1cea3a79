public import FreshetCore

/// One missing packet, as its receiver thinks of it.
public struct Gap: Sendable {
    /// The extended sequence number that is missing.
    public var sequence: Int64
    /// When it was noticed.
    public var noticed: Instant
    /// When it is given up.
    public var deadline: Instant
    /// When the next NACK round begins.
    public var nextRound: Instant
    /// When the current round's request is sent next.
    public var nextNackTime: Instant
    /// After this instant a request of this round is of no use.
    public var nackDeadline: Instant
    /// Between two requests of this round.
    public var nackInterval: Nanoseconds
    /// Requests of the current round still to be sent.
    public var nacksLeft: Int16
    /// Rounds begun so far.
    public var rounds: UInt8
    /// Copies requested in earlier rounds and this one, in quarters.
    public var spentQuarters: UInt8
    /// Copies requested in this round, in quarters.
    public var quarterCopies: UInt8
    /// True once it was filled: it stays in the table until those before it go, so that copies are recognised as such.
    public var isFilled: Bool
    /// FEC may stand in for copies.
    public var allowsFEC: Bool
    /// Rounds begun since the source alone seemed not to help.
    var lateRounds: UInt8 = 0

    /// Who gets the NACK in this round: 0 for the source, from 1 on others that have the stream, by turns with the source.
    var detour: UInt8 { lateRounds & 1 == 1 ? lateRounds / 2 + 1 : 0 }

    /// A gap that was not requested yet.
    public init(sequence: Int64, noticed: Instant, deadline: Instant, nextRound: Instant) {
        self.sequence = sequence
        self.noticed = noticed
        self.deadline = deadline
        self.nextRound = nextRound
        nextNackTime = .distantFuture
        nackDeadline = .distantFuture
        nackInterval = .zero
        nacksLeft = 0
        rounds = 0
        spentQuarters = 0
        quarterCopies = 4
        isFilled = false
        allowsFEC = false
    }
}

/// The missing packets in order of their sequence numbers: a bounded queue in storage taken once.
///
/// Gaps are noticed in order, so new ones go to the back; finding one is a binary search, done only when something comes
/// that is not the next packet.
public struct GapTable: Sendable {
    private var storage: [Gap]
    private let mask: Int
    private var head = 0
    /// Gaps in the table, filled ones among them.
    public private(set) var count = 0
    /// Gaps that are still open.
    public private(set) var openCount = 0

    /// An empty table for `capacity` gaps, rounded up to a power of two.
    public init(capacity: Int) {
        let size = capacity.roundedUpToPowerOfTwo(atLeast: 16)
        mask = size - 1
        let empty = Gap(sequence: 0, noticed: .zero, deadline: .zero, nextRound: .zero)
        storage = Array(repeating: empty, count: size)
    }

    /// How many gaps fit.
    public var capacity: Int { mask + 1 }

    /// True when no more fit.
    public var isFull: Bool { count > mask }

    /// Gap `index` from the oldest; traps outside the table.
    public subscript(index: Int) -> Gap {
        @inline(__always) get {
            precondition(index >= 0 && index < count)
            return storage[(head &+ index) & mask]
        }
        @inline(__always) _modify {
            precondition(index >= 0 && index < count)
            yield &storage[(head &+ index) & mask]
        }
    }

    /// Adds a gap after all others; its number must be higher. Traps when full.
    public mutating func append(_ gap: Gap) {
        precondition(!isFull)
        precondition(count == 0 || storage[(head &+ count &- 1) & mask].sequence < gap.sequence)
        storage[(head &+ count) & mask] = gap
        count += 1
        openCount += 1
    }

    /// Adds a gap in front of all others; its number must be lower. Traps when full.
    public mutating func prepend(_ gap: Gap) {
        precondition(!isFull)
        precondition(count == 0 || storage[head].sequence > gap.sequence)
        head = (head &- 1) & mask
        storage[head] = gap
        count += 1
        openCount += 1
    }

    /// The index of the first gap with a number of `sequence` or more; `count` when there is none.
    public func index(from sequence: Int64) -> Int {
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            if storage[(head &+ middle) & mask].sequence < sequence {
                low = middle + 1
            } else {
                high = middle
            }
        }
        return low
    }

    /// The index of the gap with the number `sequence`; `nil` when it is no gap.
    public func find(_ sequence: Int64) -> Int? {
        let slot = index(from: sequence)
        return slot < count && self[slot].sequence == sequence ? slot : nil
    }

    /// Gap `index` is filled.
    public mutating func fill(_ index: Int) {
        if self[index].isFilled { return }
        self[index].isFilled = true
        self[index].nacksLeft = 0
        openCount -= 1
    }

    /// Takes the oldest gap out when it is filled or its deadline has passed; gives it.
    public mutating func popSettled(now: Instant) -> Gap? {
        guard count > 0 else { return nil }
        let first = storage[head]
        guard first.isFilled || first.deadline <= now else { return nil }
        if !first.isFilled { openCount -= 1 }
        head = (head + 1) & mask
        count -= 1
        // Gaps are few: they keep to the first slots, which stay in the caches.
        if count == 0 { head = 0 }
        return first
    }

    /// Where the oldest gap lies, to have it fetched.
    var front: (storage: ArrayPlace<Gap>, index: Int) { (ArrayPlace(storage), head) }

    /// Forgets all.
    public mutating func removeAll() {
        count = 0
        openCount = 0
    }
}
