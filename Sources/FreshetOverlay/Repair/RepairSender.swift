public import FreshetCore
public import FreshetWire

/// The sending end of repair on unicast links: keeps what was sent for a while, and retransmits it on request.
///
/// Understands RIST's requests (VSF TR-06-1 §5.3) and Freshet's. A repair is the packet with the lowest bit of its SSRC
/// set. What a peer can cause is bounded: work by the length of its datagrams and a token bucket, bytes by a share of the
/// media, slots in the queue by their number; and one peer's excess is nobody else's loss.
public struct RepairSender: ~Copyable {
    /// A gap that is skipped has left the history after this time.
    private static let skipInterval = Nanoseconds.seconds(4)

    /// What a sender keeps and allows.
    public struct Configuration: Sendable {
        /// How long a packet is kept.
        public var historyDuration = Nanoseconds.seconds(2)
        /// The most packets kept.
        public var historyCapacity = 4096
        /// Repair bytes that one peer may cause, in percent of the media bytes.
        public var budgetPercent = 100
        /// Budget that is there at the start, and the least that can be saved up, in bytes.
        public var budgetFloor = 64 * 1316
        /// Copies waiting to leave.
        public var queueCapacity = 4096
        /// The most peers known at once; a new one replaces the one not heard for longest.
        public var maximumPeers = 64
        /// Answers with repair symbols where the peer wants them and they serve better than copies.
        public var sendsRepairSymbols = false
        /// The longest packet that FEC covers, in bytes.
        public var fecPacketByteCount = 1472
        /// The sender's canonical name.
        public var name: CanonicalName

        /// The defaults for a sender called `name`.
        public init(name: CanonicalName) { self.name = name }
    }

    /// One packet retransmitted, and to whom.
    public struct Repair: ~Copyable {
        /// A packet of its own: marked as a retransmission, or an RTP packet with a repair symbol.
        public var packet: Packet
        /// The requester.
        public var peer: Peer
        /// True for a repair symbol (the sliding-window code in docs/internals/wire-protocol.md), which goes to the peer's
        /// FEC port.
        public var isFEC: Bool

        @inline(__always)
        init(packet: consuming Packet, peer: Peer, isFEC: Bool) {
            self.packet = packet
            self.peer = peer
            self.isFEC = isFEC
        }

        /// Gives the packet out.
        public consuming func takePacket() -> Packet { packet }
    }

    /// A control datagram's length and destination.
    public struct Transmit: Equatable, Sendable {
        /// Bytes written.
        public var byteCount: Int
        /// Who gets it, on its control port.
        public var peer: Peer
    }

    /// What happened so far.
    public struct Statistics: Sendable {
        /// Nothing happened.
        public init() {}

        /// Request packets heard, and how many packets they named, repeats among them.
        public var requests = 0
        /// Packets named in requests, repeats among them.
        public var requested = 0
        /// Named packets whose request had been served before.
        public var repeated = 0
        /// Repairs sent, repair symbols among them.
        public var repairs = 0
        /// Of these, repair symbols.
        public var fec = 0
        /// Bytes of repairs sent.
        public var repairBytes = 0
        /// Named packets that were never sent, or so long ago that nobody can want them.
        public var unknown = 0
        /// Named packets that are no longer kept.
        public var expired = 0
        /// Copies not sent since the budget was spent until it was too late.
        public var overBudget = 0
        /// Named packets passed over because of too many requests at once.
        public var refused = 0
        /// Media bytes sent.
        public var mediaBytes = 0
    }

    // What every packet needs comes first, in few cache lines.
    var history: RepairHistory
    var queue: RepairQueue
    private var stream = StreamIdentity()
    var packetCount: UInt64 = 0
    var lastMedia = Instant.zero
    var meanInterval: Int64 = 1_000_000
    /// What ``settlePeers()`` found: read after every packet, and changed by what peers say alone.
    var nextEcho: Instant?
    var isControlDue = false
    var hasFreshetPeer = false
    var plannedHeartbeat: Instant?
    /// The pause that ``plannedHeartbeat`` is of: it began with the packet of this instant.
    var plannedPause = Instant.distantFuture
    var peers: [RepairPeer] = []
    /// The peer in each slot of `peers`, close together: it is searched for every datagram.
    var roll: [Peer] = []
    /// What happened so far.
    public internal(set) var statistics = Statistics()

    let configuration: Configuration
    var random: PRNG
    var retransmissions: RetransmissionTable
    var deferred = DeferredRequests()
    var fec: RepairSymbolEncoder?
    private let inPlace = InPlace()

    /// A sender that keeps nothing yet; its randomness comes from `random`.
    public init(_ configuration: Configuration, random: PRNG) {
        self.configuration = configuration
        self.random = random
        history = RepairHistory(
            capacity: configuration.historyCapacity, duration: configuration.historyDuration)
        retransmissions = RetransmissionTable(capacity: configuration.historyCapacity)
        queue = RepairQueue(capacity: configuration.queueCapacity)
        peers.reserveCapacity(configuration.maximumPeers)
        roll.reserveCapacity(configuration.maximumPeers)
        if configuration.sendsRepairSymbols {
            fec = RepairSymbolEncoder(
                packetByteCount: configuration.fecPacketByteCount,
                ssrc: UInt32(truncatingIfNeeded: self.random.next()),
                firstNumber: UInt16(truncatingIfNeeded: self.random.next()))
        }
    }

    // MARK: The stream's packets

    /// A packet of the stream is sent at `now`. Those without sequence number cannot be requested.
    @inline(__always)
    public mutating func note(_ packet: borrowing Packet, now: Instant) {
        let info = packet.info
        guard info.flags.contains(.hasSequence) else { return }
        let stream = StreamIdentity(info)
        if stream != self.stream || packetCount == 0 { start(stream) }
        history.note(packet, sequence: info.extendedSequence, now: now)
        if packetCount > 0 { meanInterval &+= ((now - lastMedia).count &- meanInterval) >> 6 }
        packetCount &+= 1
        statistics.mediaBytes &+= packet.byteCount
        lastMedia = now
        if !deferred.isEmpty { retransmitDeferred(info.extendedSequence, now) }
    }

    /// The lowest and the highest number kept; `nil` when nothing is.
    public var keptNumbers: ClosedRange<Int64>? {
        guard let lowest = history.lowest, let highest = history.highest else { return nil }
        return lowest...max(lowest, highest)
    }

    /// Looks at the packet `sequence`; `nil` when it is not kept.
    public func withKept<Result>(_ sequence: Int64, _ body: (borrowing Packet) -> Result) -> Result? {
        history.withPacket(sequence, body)
    }

    @inline(never)
    private mutating func start(_ stream: StreamIdentity) {
        self.stream = stream
        packetCount = 0
        history.removeAll()
        retransmissions.removeAll()
        deferred.removeAll()
        queue.removeAll()
        fec?.reset()
        for index in peers.indices { peers[index].queuedCount = 0 }
    }

    /// Lets go of everything kept.
    public mutating func reset() { start(stream) }

    /// The source's SSRC; 0 before there is a packet.
    var ssrc: UInt32 { stream.ssrc }

    /// How often a packet was promised to `peer` again since the last call: what was lost on the way there. Requests that
    /// come twice, and those for what is missing here too, say nothing of that path.
    public mutating func takeMissedCount(of peer: Peer) -> Int {
        guard let peerIndex = roll.firstIndex(of: peer) else { return 0 }
        peers[peerIndex].takenMissedCount = exchange(&peers[peerIndex].missedCount, with: 0)
        peers[peerIndex].takeCount &+= 1
        return peers[peerIndex].takenMissedCount
    }

    /// The same packets in all, and what ``takeMissedCount(of:)`` last returned for a whole interval.
    func missedCounts(of peer: Peer) -> (total: Int, lastTaken: Int?) {
        guard let peerIndex = roll.firstIndex(of: peer) else { return (0, nil) }
        return (
            peers[peerIndex].missedTotal,
            peers[peerIndex].takeCount > 1 ? peers[peerIndex].takenMissedCount : nil
        )
    }

    /// `peer` goes on at packet `sequence`, after a gap that is longer than the history. Retransmitting a part of that gap
    /// would only fill the uplink.
    mutating func skipGap(before sequence: Int64, for peer: Peer, now: Instant) {
        peers[peerIndex(of: peer, now)].skip = (sequence, now + Self.skipInterval)
    }

    /// `peer` is sent the stream from packet `sequence` on. Its NACKs for earlier packets show no loss on this path.
    mutating func noteStart(at sequence: Int64, for peer: Peer, now: Instant) {
        peers[peerIndex(of: peer, now)].firstSent = sequence
    }

    /// `peer` is gone: it is sent nothing any more, and whoever has its number next starts afresh.
    public mutating func forget(_ peer: Peer) {
        if let peerIndex = roll.firstIndex(of: peer) { seat(peer, at: peerIndex, heard: .zero) }
    }

    // MARK: Time

    /// When the sender wants to be advanced and drained again; `nil` when it has nothing to do.
    public var nextDeadline: Instant? { nextDeadline(heartbeat: nextHeartbeat) }

    /// The same for a caller that notices by itself when packets stop coming: without the first heartbeat of a pause,
    /// which each packet puts off.
    public var nextDeadlineInFlow: Instant? {
        nextDeadline(heartbeat: plannedPause == lastMedia ? nextHeartbeat : nil)
    }

    private func nextDeadline(heartbeat: Instant?) -> Instant? {
        if isControlDue { return lastMedia }
        return earliest(queue.first?.due, earliest(earliest(heartbeat, nextEcho), history.nextExpiry))
    }

    /// Time has come: what is too old is let go.
    public mutating func advance(to now: Instant) {
        history.expire(now)
        if let nextEcho, nextEcho <= now { isControlDue = true }
    }

    // MARK: Repairs

    /// The next repair that is due at `now`, in a packet of `pool`; `nil` when there is none, or the pool is empty.
    public mutating func nextRepair(pool: PacketPool, now: Instant) -> Repair? {
        while let next = queue.first, next.due <= now {
            if pool.freeCount == 0 { return nil }
            queue.removeFirst()
            peers[Int(next.peer)].queuedCount -= 1
            let repair =
                next.sequence == QueuedRepair.fec ? sendRepairSymbol(next, pool, now) : send(next, pool, now)
            if let repair { return repair }
        }
        return nil
    }

    private mutating func send(_ queued: QueuedRepair, _ pool: PacketPool, _ now: Instant) -> Repair? {
        var next = queued
        let peerIndex = Int(next.peer)
        guard let byteCount = history.withPacket(next.sequence, { $0.byteCount }) else {
            statistics.expired += 1
            return nil
        }
        guard peers[peerIndex].pacer.hasToken(now: now), spend(byteCount, peerIndex, now) else {
            postpone(next, now)
            return nil
        }
        guard let packet = copy(next.sequence, pool) else { return nil }
        peers[peerIndex].pacer.noteSent(next.sequence, now: now)
        next.copies -= 1
        if next.copies > 0 {
            next.due = max(next.due + next.spacing, now)
            requeue(next)
        }
        statistics.repairs += 1
        statistics.repairBytes += byteCount
        return Repair(packet: packet, peer: roll[peerIndex], isFEC: false)
    }

    private mutating func sendRepairSymbol(_ next: QueuedRepair, _ pool: PacketPool, _ now: Instant)
        -> Repair?
    {
        let peerIndex = Int(next.peer)
        let number = roll[peerIndex].number
        guard let window = fec?.window(of: number, now: now),
            let longest = history.withPacket(window.lowerBound, { $0.byteCount })
        else { return nil }
        guard spend(longest + 30, peerIndex, now) else {
            postpone(next, now)
            return nil
        }
        guard var packet = pool.allocate() else { return nil }
        guard fec?.write(window, from: history, into: &packet) == true else { return nil }
        statistics.repairs += 1
        statistics.fec += 1
        statistics.repairBytes += packet.byteCount
        return Repair(packet: packet, peer: roll[peerIndex], isFEC: true)
    }

    private mutating func spend(_ byteCount: Int, _ peerIndex: Int, _ now: Instant) -> Bool {
        let most = peers[peerIndex].congestion.isLimited(now) ? PeerCongestion.budgetPercent : .max
        let percent = min(configuration.budgetPercent, most)
        // A second of what is allowed may be saved up.
        let perSecond = 1_000_000_000 / max(meanInterval, 1000) * Int64(byteCount)
        let limit = max(configuration.budgetFloor, Int(perSecond) * percent / 100)
        return peers[peerIndex].budget.spend(
            byteCount, mediaBytes: statistics.mediaBytes, percent: percent, limit: limit)
    }

    private mutating func postpone(_ repair: QueuedRepair, _ now: Instant) {
        var later = repair
        later.due = now + .milliseconds(2)
        if later.due <= later.end {
            // Each further NACK would add a copy, and those copies would later use up the budget.
            retransmissions.postpone(
                later.sequence, peer: roll[Int(later.peer)].number, until: later.due + .milliseconds(2))
            requeue(later)
        } else {
            statistics.overBudget += 1
        }
    }

    private mutating func requeue(_ repair: QueuedRepair) {
        queue.push(repair)
        peers[Int(repair.peer)].queuedCount += 1
    }

    private func copy(_ sequence: Int64, _ pool: PacketPool) -> Packet? {
        guard var packet = pool.allocate() else { return nil }
        let isCopied: Bool? = history.withPacket(sequence) { kept in
            guard kept.byteCount <= packet.spareByteCount else { return false }
            packet.append(kept.bytes)
            var info = kept.info
            info.flags.insert(.isRetransmission)
            packet.info = info
            return true
        }
        guard isCopied == true else { return nil }
        packet.modify { RTPHeader.markRetransmission(true, in: &$0) }
        return packet
    }
}
