internal import FreshetCore
internal import FreshetWire

/// A sender of a valid stream, as one path sees it.
struct SourceID: Equatable {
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
struct SourceCandidates: ~Copyable {
    /// A sender that may become the source.
    struct Candidate {
        let id: SourceID
        /// Its first packet was marked as a retransmission.
        let isRepair: Bool
        var packetCount = 0
        var heldCount = 0
        var firstArrival: Instant
        var lastArrival: Instant
        /// Since when it has sent without a pause of ``SourceCandidates/pauseLimit``.
        var steadySince: Instant
        /// The source has sent since this one began.
        var isConcurrent = false
    }

    /// A packet and its sender.
    struct Held: ~Copyable {
        var packet: Packet
        var id: SourceID

        consuming func takePacket() -> Packet { packet }
    }

    /// The longest pause of a steady sender.
    static let pauseLimit = Nanoseconds.milliseconds(400)
    /// Senders known at once; beyond, the one that has sent least is forgotten.
    private static let senderLimit = 8

    private(set) var all: [Candidate] = []
    private var held: PacketQueue
    private var released: PacketQueue
    private typealias PacketQueue = FixedRing<Held>

    /// Holds up to `capacity` packets of all senders together.
    init(capacity: Int) {
        held = FixedRing(capacity: capacity)
        released = FixedRing(capacity: capacity + 2)
    }

    var isHolding: Bool { !held.isEmpty }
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
        if index(of: id) == nil {
            if all.count == SourceCandidates.senderLimit,
                let least = all.min(by: { $0.packetCount < $1.packetCount })
            {
                forget(counters: &counters) { $0.id == least.id }
            }
            all.append(
                Candidate(
                    id: id, isRepair: isRepair, firstArrival: arrival, lastArrival: arrival,
                    steadySince: arrival))
        }
        let index = index(of: id) ?? 0
        if arrival - all[index].lastArrival > SourceCandidates.pauseLimit { all[index].steadySince = arrival }
        all[index].lastArrival = max(all[index].lastArrival, arrival)
        all[index].packetCount += 1
        return index
    }

    /// Holds a packet of candidate `index`. The oldest one gives way when there is no room, or the pool runs low.
    mutating func hold(_ packet: borrowing Packet, of index: Int, context: inout StageContext) {
        if held.isFull || context.pool.freeCount < context.pool.slotCount / 4, let oldest = held.popFirst() {
            if let owner = self.index(of: oldest.id) { all[owner].heldCount -= 1 }
            context.counters.add(.foreign)
        }
        held.append(Held(packet: packet.share(), id: all[index].id))
        all[index].heldCount += 1
    }

    /// The source has sent a packet, or the stream is over: what is held is dropped.
    mutating func dropHeld(counters: inout Counters) {
        counters.add(.foreign, held.count)
        held.removeAll()
        for index in all.indices {
            all[index].isConcurrent = true
            all[index].heldCount = 0
        }
    }

    private mutating func forget(counters: inout Counters, where isGone: (Candidate) -> Bool) {
        while let index = all.firstIndex(where: isGone) {
            let gone = all.remove(at: index)
            guard gone.heldCount > 0 else { continue }
            counters.add(.foreign, gone.heldCount)
            for _ in 0..<held.count {
                guard let entry = held.popFirst() else { break }
                if entry.id != gone.id { held.append(entry) }
            }
        }
    }

    /// `id` has become the source: its packets are released, with those of the same stream on other paths.
    mutating func release(_ id: SourceID) {
        let isSource = { (other: SourceID) in other == id || other.ssrc == id.ssrc && other.path != id.path }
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
