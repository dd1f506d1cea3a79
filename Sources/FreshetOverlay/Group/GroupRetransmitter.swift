import FreshetCore
import FreshetWire

/// Caches packets and retransmits them, the source to the group and a member to its LAN. A token bucket limits the total,
/// and each requester has a bounded share.
struct GroupRetransmitter: ~Copyable {
    /// A whole retransmission of a packet up to this length fits any path (RFC 791 §3.1).
    private static var shortByteCount: Int { 512 }

    /// A NACK for one of so many first packets may show that routers have dropped the beginning.
    private static var firstCount: Int64 { 128 }
    /// The source then keeps its packets for so long, since the token bucket passes them only at the stream's rate.
    private static var beginningInterval: Nanoseconds { .milliseconds(1_500) }

    private var pending: PendingRetransmissions
    /// False for a member that never retransmits.
    let isEnabled: Bool
    /// False while nobody can request the packets that arrive.
    var cachesPackets = true
    /// How often members of its LAN have turned to this one, whether it had the packets or not.
    private(set) var requestCount = 0
    /// The longest media packet so far.
    private var largestByteCount = 0
    /// At the source: the stream's first packet.
    private var firstSequence: Int64?
    private var cache: HeldPackets
    private var budget: RepairTokenBucket
    private var requesters: RequesterTable

    init(_ configuration: GroupConfiguration) {
        let isSource = configuration.role == .source
        isEnabled = configuration.retransmits
        cache = HeldPackets(capacity: configuration.cacheSize, duration: configuration.historyDuration)
        pending = PendingRetransmissions(capacity: configuration.pendingTableSize)
        budget = RepairTokenBucket(
            perMille: isSource ? configuration.repairPerMille : configuration.segmentRepairPerMille,
            burst: configuration.repairBurst)
        requesters = RequesterTable(
            perMille: configuration.requesterPerMille, burst: configuration.requesterBurst)
    }

    var deadline: Instant? { pending.nextDue }
    var hasWork: Bool { pending.hasReady }

    mutating func isPending(_ sequence: UInt16) -> Bool { pending.isPending(endingIn: sequence) }

    /// True if a packet of `byteCount` bytes is as long as any of the stream.
    func isFullSized(_ byteCount: Int) -> Bool { byteCount >= largestByteCount }

    mutating func restart(_ configuration: GroupConfiguration) {
        cache.removeAll()
        cache.holdDeadline = .zero
        firstSequence = nil
        pending = PendingRetransmissions(capacity: configuration.pendingTableSize)
    }

    // MARK: Packets

    @inline(__always)
    mutating func store(_ packet: borrowing Packet, now: Instant) {
        if isEnabled, cachesPackets, !cache.contains(packet.info.extendedSequence) {
            cache.put(packet, now: now)
            if firstSequence == nil { firstSequence = packet.info.extendedSequence }
        }
    }

    mutating func store(_ run: ClosedRange<Int64>, from sharedCache: SharedPacketCache) {
        if isEnabled { cache.putRun(run, from: sharedCache) }
    }

    /// Adds tokens for `count` original packets of `byteCount` bytes each.
    mutating func noteMedia(count: Int, byteCount: Int) {
        budget.earn(byteCount &* count)
        requesters.notePackets(count)
        largestByteCount = max(largestByteCount, byteCount)
    }

    /// Another node retransmitted `sequence`, which cancels this one's retransmission.
    mutating func noteRetransmission(
        _ sequence: Int64, port: RetransmissionPort, in session: inout GroupSession, now: Instant
    ) {
        if let time = pending.noteRepair(sequence, port: port, now: now), !session.isSource {
            session.lanResponse.note(time)
        }
    }

    // MARK: Requests

    /// Local repair. The local repairer responds at once. Other members respond after a back-off, and only if there is no
    /// repairer, if the NACK is the repairer's, or if it is a retry.
    mutating func noteNackAsMember(
        _ sequence: Int64, from origin: NackOrigin, in session: inout GroupSession, now: Instant
    ) {
        guard isEnabled, origin.isLocal else { return }
        requestCount &+= 1
        guard cache.contains(sequence) else { return }
        var timeout = session.lanResponse.timeout
        if let retry = origin.retryTimeout { timeout = min(timeout, retry - retry / 4) }
        if !session.repairer.isElected, let repairer = session.repairer.holder, repairer.ssrc != origin.ssrc,
            !pending.isUnanswered(sequence, retryTimeout: timeout, now: now)
        {
            return
        }
        guard admit(origin.peer, in: &session) else { return }
        var wait = Nanoseconds.zero
        if !session.repairer.isElected {
            wait = NackBackoff.draw(
                window: session.lanResponse.smoothed * session.configuration.backoffFactor,
                groupSize: session.configuration.segmentSizeEstimate, random: &session.random)
        }
        // A LAN carries a whole retransmission.
        let port = origin.port == .media ? RetransmissionPort.media : .control
        _ = pending.request(
            sequence, scope: .segment, port: port, due: now + wait, holdOff: timeout, now: now)
    }

    /// Returns true if this NACK causes a new retransmission to the group, whose RTT is `roundTrip`.
    mutating func noteNackAsSource(
        _ sequence: Int64, from origin: NackOrigin, roundTrip: Nanoseconds, in session: inout GroupSession,
        now: Instant
    ) -> Bool {
        if origin.scope == .segment, session.repairer.hasRepairer { return false }
        guard cache.contains(sequence) else {
            session.counts.refused &+= 1
            return false
        }
        let isBeginning = firstSequence.map { sequence &- $0 < session.configuration.beginningCount } ?? false
        if let firstSequence, sequence &- firstSequence < Self.firstCount, cache.holdDeadline == .zero {
            cache.holdDeadline = now + Self.beginningInterval
        }
        guard isBeginning || admit(origin.peer, in: &session) else { return false }
        let isShort = origin.port == .controlInHalves && largestByteCount <= Self.shortByteCount
        // NACKs within an RTT crossed the retransmission. A retry comes after 1.25 RTTs.
        return pending.request(
            sequence, scope: .group, port: isShort ? .control : origin.port,
            due: now + session.configuration.retransmissionHoldOff,
            holdOff: roundTrip + roundTrip / 8, now: now)
    }

    /// Schedules what `digest` lacks, from `base` on. It waits one interval, so that one retransmission serves all digests.
    mutating func note(
        _ digest: AckDigest, base: Int64, highest: Int64, from origin: NackOrigin,
        in session: inout GroupSession,
        now: Instant
    ) {
        guard isEnabled, session.isSource || session.repairer.isElected else { return }
        requestCount &+= 1
        let interval = session.configuration.digestInterval
        for index in 0..<digest.bitCount where digest.isMissing(index) {
            let sequence = base &+ Int64(index)
            if !cache.contains(sequence) {
                if sequence > highest { session.counts.refused &+= 1 }
            } else if admit(origin.peer, in: &session) {
                _ = pending.request(
                    sequence, scope: session.isSource ? .group : .segment, port: origin.port,
                    onlyRequester: origin.peer, due: now + interval, holdOff: interval * 2, now: now)
            }
        }
    }

    /// Another node promises to repair `sequence`, and gets time to do so.
    mutating func noteLossNotice(_ sequence: Int64, in session: borrowing GroupSession, now: Instant) {
        pending.postpone(sequence, until: now + session.lanResponse.timeout)
    }

    private mutating func admit(_ peer: Peer, in session: inout GroupSession) -> Bool {
        if requesters.allow(peer) { return true }
        session.counts.overLimit &+= 1
        return false
    }

    // MARK: Output

    mutating func advance(to now: Instant) { pending.advance(to: now) }

    /// The next retransmission. One that exceeds the budget or finds `pool` empty is dropped; its requesters retry.
    mutating func next(pool: PacketPool, counts: inout GroupCounts, now: Instant) -> OutgoingRepair? {
        while let due = pending.next() {
            pending.finish(due.sequence, now: now)
            guard let packet = cache.copy(due.sequence, from: pool) else { continue }
            guard budget.pay(packet.byteCount) else {
                counts.overLimit &+= 1
                continue
            }
            counts.repairs &+= 1
            counts.repairBytes &+= UInt64(packet.byteCount)
            return OutgoingRepair(packet: packet, destination: due.destination, port: due.port)
        }
        return nil
    }
}
