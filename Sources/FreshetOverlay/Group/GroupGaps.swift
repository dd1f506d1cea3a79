public import FreshetCore

/// How far a request or a repair reaches.
public enum RepairScope: UInt8, Sendable {
    /// The members of the own segment, by a small hop limit.
    case segment
    /// The whole group, the source included.
    case group
}

/// One missing packet, and how far its repair has come.
public struct GroupGap: Sendable {
    /// Where a gap stands.
    public enum Phase: UInt8, Sendable {
        /// The back-off before a NACK runs; `due` is its end.
        case waiting
        /// It is to be requested with the next datagram.
        case nackDue
        /// It was requested, or somebody takes care of it: quiet until `due`.
        case quiet
        /// Filled, or given up; kept until the gaps before it go.
        case closed
    }

    /// The extended sequence number.
    public let sequence: Int64
    /// When the packet was noticed to be missing.
    public let noticed: Instant
    /// When the present phase ends.
    public var due: Instant
    /// Where it stands.
    public var phase: Phase
    /// Whom the next request goes to.
    public var scope: RepairScope
    /// NACK rounds in the present scope: own requests and those of others that were waited for.
    public var rounds: UInt8 = 0
    /// Own requests.
    public var nackCount: UInt8 = 0
    /// Requests of others that were heard.
    public var heard: UInt8 = 0
    /// Of those, requests of members that go first when two send a NACK at once.
    public var betterHeard: UInt8 = 0
    /// How often it was kept from being requested by what was heard.
    public var suppressions: UInt8 = 0
    /// The first own request went out without a wait.
    public var wasNackedAtOnce = false
    /// The first own request went out before any other was heard.
    public var wasNackedFirst = false
    /// It is quiet because of an announcement, not of a request.
    public var wasPromised = false
    /// A NACK goes to the segment only if none has gone to the group by then.
    public var yields = false
    /// The segment was told that this member takes care of it.
    public var wasAnnounced = false
    /// It is never requested, because of congestion. What others request may fill it.
    var isMuted = false
    /// The ``PromiseTable`` slot of the peer that suppressed this gap's NACK; 255: nobody.
    public var promiser: UInt8 = .max
    /// The slot of a peer whose announcement of this packet's repair came to nothing; 255: nobody.
    public var liar: UInt8 = .max
    /// When the first request in the present scope went out or was heard.
    public var firstNackTime: Instant

    init(sequence: Int64, noticed: Instant, due: Instant, scope: RepairScope) {
        self.sequence = sequence
        self.noticed = noticed
        self.due = due
        self.scope = scope
        phase = .waiting
        firstNackTime = noticed
    }

    /// Moves from the LAN to the group, where the rounds start again.
    mutating func escalate() {
        scope = .group
        (rounds, nackCount, heard, betterHeard, suppressions) = (0, 0, 0, 0, 0)
        (yields, wasNackedAtOnce, wasNackedFirst) = (false, false, false)
    }

    /// Keeps the gap out of all NACKs and loss notices.
    mutating func mute(until deadline: Instant) {
        (isMuted, wasAnnounced) = (true, true)
        (phase, due) = (.quiet, deadline)
    }

    /// This member sends a NACK; `isImmediate` if it had no back-off.
    mutating func noteOwnNack(isImmediate: Bool, now: Instant) {
        if nackCount == 0 {
            (wasNackedFirst, wasNackedAtOnce) = (heard == 0, isImmediate)
            if heard == 0 { firstNackTime = now }
        }
        if nackCount < .max { nackCount &+= 1 }
        rounds = min(rounds &+ 1, 200)
        phase = .quiet
    }
}

/// The packets a member misses, in order, in storage taken once.
///
/// When it is full the oldest gap is given up for the newest: it is the next to be too late.
public struct GroupGaps: ~Copyable {
    private var ring: FixedRing<GroupGap>
    /// Not later than the earliest `due` of an open gap; `nil` when there is none.
    public private(set) var nextDue: Instant?
    /// Gaps that are open.
    public private(set) var openCount = 0

    /// A table for `capacity` gaps.
    public init(capacity: Int) { ring = FixedRing(capacity: capacity) }

    /// How many gaps are in the table, the closed ones among them.
    public var count: Int { ring.count }

    /// Gap `index` from the oldest on.
    public subscript(index: Int) -> GroupGap {
        get { ring[index] }
        set { ring[index] = newValue }
    }

    /// Adds a gap newer than all others; gives the one that had to go, if any.
    public mutating func append(_ gap: GroupGap) -> GroupGap? {
        var lost: GroupGap?
        if ring.isFull, let oldest = ring.popFirst(), oldest.phase != .closed {
            openCount &-= 1
            lost = oldest
        }
        ring.append(gap)
        openCount &+= 1
        wake(at: gap.due)
        return lost
    }

    /// Adds a gap older than all others; false when the table is full.
    mutating func prepend(_ gap: GroupGap) -> Bool {
        if ring.isFull { return false }
        ring.prepend(gap)
        openCount &+= 1
        wake(at: gap.due)
        return true
    }

    /// Has ``nextDue`` be no later than `instant`.
    public mutating func wake(at instant: Instant) { nextDue = earliest(nextDue, instant) }

    /// The index of the gap `sequence`; `nil` when that packet is not missing.
    public func index(of sequence: Int64) -> Int? {
        if openCount == 0 { return nil }
        let slot = firstIndex(from: sequence)
        guard slot < ring.count, ring[slot].sequence == sequence, ring[slot].phase != .closed else {
            return nil
        }
        return slot
    }

    /// The index of the first gap at or after `sequence`; ``count`` when there is none.
    public func firstIndex(from sequence: Int64) -> Int {
        var low = 0
        var high = ring.count
        while low < high {
            let middle = (low &+ high) / 2
            if ring[middle].sequence < sequence { low = middle &+ 1 } else { high = middle }
        }
        return low
    }

    /// The first packet from `sequence` on that is missing; `nil` when none is.
    public func firstOpen(from sequence: Int64) -> Int64? {
        for index in firstIndex(from: sequence)..<ring.count where ring[index].phase != .closed {
            return ring[index].sequence
        }
        return nil
    }

    /// Closes gap `index`; the closed ones at the front leave the table, so indices change.
    public mutating func close(_ index: Int) {
        if ring[index].phase != .closed {
            ring[index].phase = .closed
            openCount &-= 1
        }
        while !ring.isEmpty, ring[0].phase == .closed { _ = ring.popFirst() }
        if openCount == 0 { nextDue = nil }
    }

    /// Works ``nextDue`` out again.
    public mutating func settle() {
        nextDue = nil
        for index in 0..<ring.count {
            let phase = ring[index].phase
            if phase == .waiting || phase == .quiet { wake(at: ring[index].due) }
        }
    }
}
