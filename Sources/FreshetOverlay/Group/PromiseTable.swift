public import FreshetCore

/// Who keeps what they promise. A request or a loss notice that is heard promises a repair; a peer whose
/// promises came to nothing several times is not listened to for a while, so that nobody silences a group by
/// announcing what never comes.
///
/// The table is small: a new peer takes the slot of the least blamed. What many invented peers can do is bounded by how
/// often one gap may be kept quiet at all.
public struct PromiseTable: Sendable {
    private struct Entry: Sendable {
        var peer = Peer(.max)
        var isUsed = false
        var blame: UInt8 = 0
        var ignoredUntil = Instant(nanoseconds: .min)
    }

    private var entries: InlineArray<8, Entry> = .init(repeating: Entry())
    private var cursor = 0

    /// Broken promises, less kept ones, from which a peer is ignored.
    public static let blameLimit: UInt8 = 4
    /// How long it is ignored then.
    public static let ignoreTime: Nanoseconds = .seconds(10)

    /// A table that knows nobody.
    public init() {}

    /// The slot of `peer`, given to it now if it had none; `nil` while the peer is ignored.
    public mutating func slot(of peer: Peer, now: Instant) -> UInt8? {
        for index in 0..<8 where entries.span[index].isUsed && entries.span[index].peer == peer {
            return now < entries.span[index].ignoredUntil ? nil : UInt8(index)
        }
        // The least blamed goes, the next in turn among equals, so that liars stay known.
        var best = cursor
        for offset in 0..<8 {
            let index = (cursor &+ offset) % 8
            if !entries[index].isUsed || entries[index].blame < entries[best].blame { best = index }
            if !entries[best].isUsed { break }
        }
        cursor = (best &+ 1) % 8
        entries[best] = Entry(peer: peer, isUsed: true)
        return UInt8(best)
    }

    /// True while `peer` is ignored. It changes nothing, but a non-mutating call would copy the table.
    public mutating func ignores(_ peer: Peer, now: Instant) -> Bool {
        let entries = entries.span
        for index in 0..<8 where entries[index].isUsed && entries[index].peer == peer {
            return now < entries[index].ignoredUntil
        }
        return false
    }

    /// The repair that the peer at `slot` promised came.
    public mutating func keep(_ slot: UInt8) {
        guard slot < 8 else { return }
        if entries[Int(slot)].blame > 0 { entries[Int(slot)].blame &-= 1 }
    }

    /// The repair that the peer at `slot` promised did not come.
    public mutating func breakPromise(_ slot: UInt8, now: Instant) {
        guard slot < 8 else { return }
        let index = Int(slot)
        entries[index].blame = min(entries[index].blame &+ 1, PromiseTable.blameLimit)
        guard entries[index].blame >= PromiseTable.blameLimit else { return }
        entries[index].ignoredUntil = now + PromiseTable.ignoreTime
        entries[index].blame = PromiseTable.blameLimit / 2
    }
}
