internal import FreshetCore
internal import FreshetWire

/// A sender of a valid stream, as one path sees it.
struct SourceID: Hashable {
    /// Stands for the SSRC of raw transport stream. That of an RTP source is even, with its retransmission bit cleared.
    static let rawSSRC: UInt32 = 1

    var path: Int
    var sender: PeerAddress
    var ssrc: UInt32

    var isRaw: Bool { ssrc == SourceID.rawSSRC }
}

/// The senders that are not the source, and the packets that they have sent since the source's last one.
///
/// Those packets are held, so that a sender that becomes the source loses nothing of its start. When the source goes on
/// instead, they are dropped: their sender is concurrent with it, and nothing more of that one is held.
///
/// A *newcomer* has sent one packet. Newcomers have their own share of the table, and their packets are in
/// ``SourceNewcomers``, so any number of them takes nothing from a sender that has sent twice.
struct SourceCandidates: ~Copyable {
    /// A sender that may become the source.
    struct Candidate {
        let id: SourceID
        /// Its first packet was marked as a retransmission.
        let isRepair: Bool
        var isNewcomer: Bool
        var packetCount = 0
        var heldCount = 0
        var firstArrival: Instant
        var lastArrival: Instant
        /// Since when it has sent without a pause of ``SourceCandidates/pauseLimit``.
        var steadySince: Instant
        /// The source has sent since this one began.
        var isConcurrent = false
        var coherence = StreamCoherence()

        /// The sender with the lowest rank is forgotten first.
        var rank: (Int, Int) { (coherence.score, packetCount) }
    }

    /// A packet and its sender.
    struct Held: ~Copyable {
        var packet: Packet
        var id: SourceID

        consuming func takePacket() -> Packet { packet }
    }

    /// The longest pause of a steady sender.
    static let pauseLimit = Nanoseconds.milliseconds(400)
    /// The most newcomers in the table, and the most other senders. Beyond, the least coherent one is forgotten.
    private static let senderLimit = 8

    private(set) var all: [Candidate] = []
    private var newcomers: SourceNewcomers
    private var held: PacketQueue
    private var released: PacketQueue
    private typealias PacketQueue = FixedRing<Held>

    /// Holds up to `capacity` packets of newcomers, and as many of all other senders together.
    init(capacity: Int) {
        newcomers = SourceNewcomers(capacity: capacity)
        held = FixedRing(capacity: capacity)
        released = FixedRing(capacity: capacity + 2)
    }

    var isHolding: Bool { !held.isEmpty || newcomers.count > 0 }
    var hasReleased: Bool { !released.isEmpty }
    var capacity: Int { held.capacity }

    func index(of id: SourceID) -> Int? { all.firstIndex { $0.id == id } }

    /// Notes a packet of `id`, and gives its index in ``all``.
    mutating func note(
        _ id: SourceID, isRepair: Bool, arrival: Instant, hasSource: Bool, counters: inout Counters
    )
        -> Int
    {
        if hasSource {
            forget(counters: &counters) { arrival - $0.lastArrival > SourceSelector.silenceCeiling }
        }
        if index(of: id).map({ all[$0].isNewcomer }) ?? true {
            enter(id, isRepair: isRepair, arrival: arrival, hasSource: hasSource, counters: &counters)
        }
        let index = index(of: id) ?? 0
        if arrival - all[index].lastArrival > SourceCandidates.pauseLimit { all[index].steadySince = arrival }
        all[index].lastArrival = max(all[index].lastArrival, arrival)
        all[index].packetCount += 1
        return index
    }

    /// Judges whether a packet of candidate `index` continues its others.
    mutating func judge(_ bytes: RawSpan, _ header: RTPHeader?, of index: Int) {
        all[index].coherence.note(bytes, header)
    }

    /// Makes the entry for the first or second packet of `id`. At the second, the first moves to ``held``.
    private mutating func enter(
        _ id: SourceID, isRepair: Bool, arrival: Instant, hasSource: Bool, counters: inout Counters
    ) {
        let former = index(of: id).map { all.remove(at: $0) }
        let isNewcomer = !newcomers.recognises(id) && former == nil
        evictIfFull(forNewcomer: isNewcomer, counters: &counters)
        var candidate =
            former
            ?? Candidate(
                id: id, isRepair: isRepair, isNewcomer: isNewcomer, firstArrival: arrival,
                lastArrival: arrival, steadySince: arrival)
        (candidate.isNewcomer, candidate.heldCount) = (isNewcomer, 0)
        if let first = newcomers.take(id) {
            let firstArrival = first.packet.info.arrival
            if hasSource, arrival - firstArrival > SourceSelector.silenceCeiling {
                counters.add(.foreign)
            } else {
                candidate = SourceCandidates.candidate(id, holding: first.packet)
                insert(first, counters: &counters)
            }
        }
        all.append(candidate)
    }

    /// The entry of a sender that is no longer a newcomer, and whose `first` packet is held.
    private static func candidate(_ id: SourceID, holding first: borrowing Packet) -> Candidate {
        let arrival = first.info.arrival
        let bytes = first.bytes
        let header = id.isRaw ? nil : RTPHeader(parsing: bytes)
        var candidate = Candidate(
            id: id, isRepair: header?.isRetransmission == true, isNewcomer: false, packetCount: 1,
            heldCount: 1,
            firstArrival: arrival, lastArrival: arrival, steadySince: arrival)
        candidate.coherence.note(bytes, header)
        return candidate
    }

    /// Keeps the newcomers, or the other senders, within their limit when one more is added.
    private mutating func evictIfFull(forNewcomer isNewcomer: Bool, counters: inout Counters) {
        var count = 0
        var least: Candidate?
        for candidate in all where candidate.isNewcomer == isNewcomer {
            count += 1
            if candidate.rank < least?.rank ?? (.max, .max) { least = candidate }
        }
        if count >= SourceCandidates.senderLimit { forget(counters: &counters) { $0.id == least?.id } }
    }

    /// Holds a packet of candidate `index`. An old one is dropped when no slot is free, or the pool runs low.
    mutating func hold(_ packet: borrowing Packet, of index: Int, context: inout StageContext) {
        let isPoolLow = context.pool.freeCount < context.pool.slotCount / 4
        if all[index].isNewcomer {
            if newcomers.isFull || isPoolLow { dropNewcomer(counters: &context.counters) }
            newcomers.hold(packet, of: all[index].id)
        } else {
            if held.isFull || isPoolLow && newcomers.count == 0 {
                dropOldest(counters: &context.counters)
            } else if isPoolLow {
                dropNewcomer(counters: &context.counters)
            }
            held.append(Held(packet: packet.share(), id: all[index].id))
        }
        all[index].heldCount += 1
    }

    private mutating func dropNewcomer(counters: inout Counters) {
        if let id = newcomers.dropOne() { countDrop(of: id, counters: &counters) }
    }

    private mutating func dropOldest(counters: inout Counters) {
        if let oldest = held.popFirst() { countDrop(of: oldest.id, counters: &counters) }
    }

    private mutating func countDrop(of id: SourceID, counters: inout Counters) {
        if let owner = index(of: id) { all[owner].heldCount -= 1 }
        counters.add(.foreign)
    }

    /// Puts a newcomer's packet into ``held``, in the order of arrival.
    private mutating func insert(_ entry: consuming Held, counters: inout Counters) {
        if held.isFull { dropOldest(counters: &counters) }
        let (count, arrival) = (held.count, entry.packet.info.arrival)
        var laterCount = 0
        while laterCount < count, held[count - 1 - laterCount].packet.info.arrival > arrival {
            laterCount += 1
        }
        for _ in 0..<laterCount { if let later = held.popLast() { held.prepend(later) } }
        held.append(entry)
        for _ in 0..<laterCount { if let later = held.popFirst() { held.append(later) } }
    }

    /// The source has sent a packet, or the stream is over: what is held is dropped.
    mutating func dropHeld(counters: inout Counters) {
        counters.add(.foreign, held.count + newcomers.count)
        held.removeAll()
        while newcomers.dropOne() != nil {}
        for index in all.indices {
            all[index].isConcurrent = true
            all[index].heldCount = 0
        }
    }

    private mutating func forget(counters: inout Counters, where isGone: (Candidate) -> Bool) {
        while let index = all.firstIndex(where: isGone) {
            let gone = all.remove(at: index)
            // A newcomer's packet stays where it is, in case a second follows.
            guard gone.heldCount > 0, !gone.isNewcomer else { continue }
            counters.add(.foreign, gone.heldCount)
            for _ in 0..<held.count {
                guard let entry = held.popFirst() else { break }
                if entry.id != gone.id { held.append(entry) }
            }
        }
    }

    /// `id` has become the source: its packets are released, with those of the same stream on other paths.
    mutating func release(_ id: SourceID, counters: inout Counters) {
        let isSource = { (other: SourceID) in other == id || other.ssrc == id.ssrc && other.path != id.path }
        while let sender = newcomers.sender(where: isSource), let first = newcomers.take(sender) {
            insert(first, counters: &counters)
        }
        newcomers.forgetAddresses()
        for _ in 0..<held.count {
            guard let entry = held.popFirst() else { break }
            if isSource(entry.id), !released.isFull { released.append(entry) } else { held.append(entry) }
        }
        all.removeAll { isSource($0.id) }
    }

    /// Releases a packet ahead of all others.
    mutating func releaseFirst(_ packet: borrowing Packet, _ id: SourceID) {
        if !released.isFull { released.prepend(Held(packet: packet.share(), id: id)) }
    }

    /// The next packet to take in again, now that its sender is the source.
    mutating func nextReleased() -> Held? { released.popFirst() }
}
