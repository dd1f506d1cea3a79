public import FreshetCore
import FreshetWire

/// How a ``GroupRepair`` stands.
public struct GroupStanding: Sendable {
    /// ``GroupRepair/nextDeadline``.
    public let nextDeadline: Instant?
    /// ``GroupRepair/hasWork``.
    public let hasWork: Bool
    /// ``GroupRepair/openGapCount``.
    public let openGapCount: Int
    /// The newest packet that is known to have been sent; `nil` before the first.
    public let newest: Int64?
    /// Who retransmits for the segment, while the node is at rest and leaves that to another: then repairs, notices of
    /// others, and requests of others for a packet that was not requested before are only noted.
    public let localRepairer: Peer?
}

/// Loss repair in a multicast group. Each member has one, and so has the source.
///
/// A member NACKs on its LAN first, if that has a local repairer. If the LAN lacks the packet, one member NACKs to the
/// source. That NACK, or the source's confirmation of it, suppresses the others (RFC 5401). The source retransmits once.
///
/// The driver passes in packets, control datagrams and the time, and drains datagrams and retransmissions. This type hands
/// each event to its parts. All storage is bounded, and allocated when a stream starts.
public struct GroupRepair: ~Copyable {
    /// The size of the longest control datagram.
    public static var datagramByteCount: Int { 512 }
    /// Packets that one NACK may list; the rest is ignored.
    private static var nackLimit: Int { 1024 }
    private static var lateJoinCentiseconds: UInt16 { 50 }

    // A host with thousands of nodes mostly waits for their memory. The parts and their fields are ordered so that what
    // every packet and NACK touches is adjacent.
    private var advertiser: GroupAdvertiser
    private var detector = GroupGapDetector()
    private var reporter = GroupReporter()
    private var retransmitter: GroupRetransmitter
    private var session: GroupSession
    private var nacks: GroupNackScheduler
    private var confirmer: NackConfirmer

    /// A node in the role that `configuration` says. Two members of a group must not get the same `random`.
    public init(_ configuration: GroupConfiguration, random: PRNG) {
        advertiser = GroupAdvertiser(configuration)
        retransmitter = GroupRetransmitter(configuration)
        session = GroupSession(configuration, random: random)
        nacks = GroupNackScheduler(configuration)
        confirmer = NackConfirmer(configuration)
    }

    /// The parameters, as given.
    public var configuration: GroupConfiguration { session.configuration }
    /// The stream's SSRC, retransmission bit clear.
    public var mediaSSRC: UInt32 { session.mediaSSRC }
    /// The statistics.
    public var counts: GroupCounts { session.counts }
    /// Missing packets that may still come.
    public var openGapCount: Int { nacks.openCount }
    /// The estimated number of members.
    public var groupSize: UInt64 { session.isSource ? advertiser.census.size : session.size.value }
    /// The group's estimated RTT.
    public var groupRoundTripEstimate: Nanoseconds {
        session.isSource ? advertiser.census.roundTrip : session.roundTrip
    }
    /// True when this member is its LAN's local repairer.
    public var isRepairer: Bool { session.repairer.isElected }

    /// True for the peers that this node sends to by unicast: the source and the local repairer.
    public func speaks(to peer: Peer) -> Bool {
        peer == session.source || peer == session.repairer.holder?.peer
    }

    /// False while nobody can request the packets that arrive, so that they are not cached.
    var holdsPackets: Bool {
        get { retransmitter.cachesPackets }
        set { retransmitter.cachesPackets = newValue }
    }

    var neighbourRequestCount: Int { retransmitter.requestCount }

    /// The source, once it has been heard.
    var source: Peer? { session.source }
    /// True while a member of this LAN, perhaps this one, is its local repairer.
    var hasLocalRepairer: Bool { session.repairer.hasRepairer }
    /// How the NACKs that go to ``Destination/group`` are to be sent.
    var feedbackPath: FeedbackPath { session.path }

    /// This member was there when the stream began, so it requests all of the beginning. It gives no gap up before `end`.
    mutating func claimBeginning(until end: Instant) {
        detector.claimsBeginning = true
        session.graceEnd = end
    }

    /// Limits NACKs under congestion.
    mutating func setThrottle(_ setting: RepairThrottle.Setting) { nacks.setThrottle(setting, in: &session) }

    /// The stream restarts. Forgets its packets, and keeps what is known of the group.
    public mutating func restart(mediaSSRC: UInt32) {
        session.mediaSSRC = RTPHeader.originalSSRC(mediaSSRC)
        detector = GroupGapDetector()
        nacks.restart(session.configuration)
        retransmitter.restart(session.configuration)
    }

    // MARK: Media

    /// Takes each packet that the source sends or a member receives, including duplicates and retransmissions. `isLocal`
    /// says whether it came from this LAN, if that is known. `port` is the one that it came on.
    public mutating func note(
        _ packet: borrowing Packet, isLocal: Bool? = nil, port: RetransmissionPort = .media, now: Instant
    ) {
        let info = packet.info
        guard info.flags.contains(.hasSequence) else { return }
        retransmitter.store(packet, now: now)
        note(
            info.extendedSequence, isRetransmission: info.flags.contains(.isRetransmission),
            isFromFEC: info.flags.contains(.isFromParity), byteCount: packet.byteCount, isLocal: isLocal,
            port: port, now: now)
    }

    /// Takes a packet by its number alone, for a member that caches none.
    public mutating func note(
        _ sequence: Int64, isRetransmission: Bool, isFromFEC: Bool = false, byteCount: Int,
        isLocal: Bool? = nil,
        port: RetransmissionPort = .media, now: Instant
    ) {
        if isRetransmission {
            retransmitter.noteRetransmission(sequence, port: port, in: &session, now: now)
        } else {
            retransmitter.noteMedia(count: 1, byteCount: byteCount)
            reporter.noteReceived(1)
        }
        switch detector.note(sequence, isRetransmission: isRetransmission, now: now) {
        case .new: break
        case .afterGap(let range): if !session.isSource { noteMissing(range, now: now) }
        case .old:
            if isRetransmission, isLocal != true, retransmitter.isFullSized(byteCount),
                nacks.isMissing(sequence)
            {
                session.form.noteRecovery(on: port, now: now)
            }
            if isRetransmission, !isFromFEC {
                nacks.noteRetransmission(sequence, isLocal: isLocal, in: &session, now: now)
            }
            noteOld(sequence, isRetransmission: isRetransmission, isLocal: isLocal, now: now)
        }
    }

    /// Takes consecutive packets of `byteCount` bytes each, which follow the newest one and are on `sharedCache`. This
    /// equals ``note(_:isLocal:port:now:)`` for each, except that they do not expire by age.
    public mutating func noteRun(
        _ run: ClosedRange<Int64>, byteCount: Int, from sharedCache: SharedPacketCache
    ) {
        detector.noteRun(run)
        retransmitter.store(run, from: sharedCache)
        retransmitter.noteMedia(count: run.count, byteCount: byteCount)
        reporter.noteReceived(run.count)
    }

    /// A heartbeat says that `sequence` was sent, so packets up to it that did not arrive are missing.
    public mutating func noteHighest(_ sequence: Int64, now: Instant) {
        if !session.isSource, let range = detector.noteSent(sequence) { noteMissing(range, now: now) }
    }

    /// Takes, by its number alone, the retransmission of a packet that is not missing here.
    public mutating func noteForeignRepair(_ sequence: Int64, now: Instant) {
        noteForeignRepair(sequence, port: .media, now: now)
    }

    private mutating func noteForeignRepair(_ sequence: Int64, port: RetransmissionPort, now: Instant) {
        retransmitter.noteRetransmission(sequence, port: port, in: &session, now: now)
        session.noteRepairForOthers(highest: detector.highest ?? sequence, now: now)
    }

    /// Another member retransmitted `sequenceNumber`. Returns true if it fills a gap. Nothing else is to be accepted from
    /// members, so that none can replace a future packet or fake a restart.
    public mutating func noteNeighboursRepair(
        _ sequenceNumber: UInt16, port: RetransmissionPort = .media, now: Instant
    ) -> Bool {
        guard let sequence = detector.extend(sequenceNumber), let highest = detector.highest,
            sequence <= highest
        else { return false }
        if nacks.isMissing(sequence) { return true }
        noteForeignRepair(sequence, port: port, now: now)
        return false
    }

    // This and the next are out of line, so that the code for a packet in order stays small.
    @inline(never)
    private mutating func noteOld(_ sequence: Int64, isRetransmission: Bool, isLocal: Bool?, now: Instant) {
        let wasMissing = nacks.fill(
            sequence, isRetransmission: isRetransmission, isLocal: isLocal, in: &session, now: now)
        if wasMissing || isRetransmission || session.isSource { return }
        if let gap = detector.noteReordered(sequence, latency: session.latency, now: now) {
            nacks.prepend(gap, in: &session, now: now)
        }
    }

    @inline(never)
    private mutating func noteMissing(_ range: Range<Int64>, now: Instant) {
        reporter.noteMissing(range.count)
        nacks.append(range, in: &session, now: now)
    }

    // MARK: Control messages

    /// Takes a control datagram from `peer`. `isLocal` says that it came from this LAN. The source's messages are accepted
    /// only if it `isFromSource`. Invalid RTCP, other streams' messages and this node's own are ignored.
    public mutating func read(
        _ control: RawSpan, from peer: Peer, isLocal: Bool, isFromSource: Bool, now: Instant
    ) {
        guard var packets = CompoundPacket(parsing: control, allowsReducedSize: true) else { return }
        if isLocal { nacks.scopes.noteNeighbour(now: now) }
        var origin = NackOrigin(peer: peer, isLocal: isLocal)
        let isFromSource = isFromSource && !session.isSource

        while let packet = packets.next() {
            if packet.kind == RTCPPacket.Kind.application, packet.applicationName == Heartbeat.name {
                if let mark = SegmentMark(packet) {
                    // It was meant for another LAN.
                    if !isLocal { return }
                    origin.note(mark)
                } else if let digest = AckDigest(packet) {
                    read(digest, from: origin, now: now)
                } else {
                    readMessage(packet, from: peer, isLocal: isLocal, isFromSource: isFromSource, now: now)
                }
            } else if let mark = ControlPortMark(packet) {
                origin.note(mark)
            } else if let confirmation = NackConfirmation(packet) {
                if isFromSource { read(confirmation, packet, from: peer, now: now) }
            } else if let nack = RetransmissionRequest(packet), nack.mediaSSRC == mediaSSRC {
                if nack.senderSSRC == session.ssrc { return }
                origin.ssrc = nack.senderSSRC
                read(nack, packet, from: origin, now: now)
                if session.isSource, origin.wantsConfirmation {
                    confirmer.noteNack(of: origin.ssrc, now: now)
                }
            } else if packet.kind == RTCPPacket.Kind.senderReport, isFromSource, let ssrc = packet.ssrc {
                if RTPHeader.originalSSRC(ssrc) == mediaSSRC { session.noteSource(peer) }
            }
        }
        runRepairTimers(now: now)
    }

    /// Does what ``read(_:from:isLocal:isFromSource:now:)`` does with the datagram that `request` was read from.
    public mutating func hear(_ request: HeardRequest, now: Instant) {
        var origin = request.origin
        if origin.isLocal { nacks.scopes.noteNeighbour(now: now) }
        if request.mediaSSRC == mediaSSRC {
            if origin.ssrc == session.ssrc { return }
            for sequence in detector.sequences(of: request.entry) {
                noteNack(sequence, from: &origin, now: now)
            }
        }
        runRepairTimers(now: now)
    }

    /// Prefetches the memory that ``hear(_:now:)`` will read, and changes nothing. A host with thousands of nodes calls
    /// this on a few at a time, so that their cache misses overlap.
    public mutating func glance(at request: HeardRequest) -> Bool {
        retransmitter.isPending(request.entry.packetID)
    }

    private mutating func readMessage(
        _ packet: borrowing RTCPPacket, from peer: Peer, isLocal: Bool, isFromSource: Bool, now: Instant
    ) {
        if let heartbeat = Heartbeat(packet) {
            if isFromSource { read(heartbeat, from: peer, isLocal: isLocal, now: now) }
        } else if let advice = GroupAdvice(packet) {
            guard isFromSource, advice.ssrc == mediaSSRC else { return }
            if session.feedback == .multicast, !advice.flags.contains(.hasGroupRequester) {
                session.repairer.startEarly(now: now, random: &session.random)
            }
            session.noteSource(peer)
            session.note(advice)
            session.reviewLocalRepair(now: now)
            reporter.note(advice, random: &session.random, now: now)
            if session.path.isUnicast { reporter.scheduleOffer(in: &session, now: now) }
            nacks.role.note(advice, ownSSRC: session.ssrc)
        } else if let notice = LossNotice(packet) {
            if isLocal || peer == session.source { read(notice, packet, from: peer, now: now) }
        } else if let notice = RepairerNotice(packet) {
            guard isLocal, notice.mediaSSRC == mediaSSRC,
                nacks.suppression.admit(peer, in: &session, now: now) != nil,
                session.configuration.role != .designatedReceiver
            else { return }
            session.repairer.read(notice, from: peer, now: now, random: &session.random)
        } else if let report = GroupReport(packet) {
            if report.mediaSSRC == mediaSSRC, session.isSource { advertiser.note(report, now: now) }
        }
    }

    private mutating func read(_ heartbeat: Heartbeat, from peer: Peer, isLocal: Bool, now: Instant) {
        guard RTPHeader.originalSSRC(heartbeat.ssrc) == mediaSSRC else { return }
        session.noteSource(peer)
        session.path.noteSource(isLocal: isLocal, confirms: heartbeat.flags.contains(.confirmsNacks))
        session.reviewLocalRepair(now: now)
        guard heartbeat.packetCount > 0,
            let last = detector.extend(UInt16(truncatingIfNeeded: heartbeat.highestSequence))
        else { return }
        noteHighest(last, now: now)
        // A member that has come a moment late gets the beginning too, if the source still has all of it.
        let isKept = detector.claimsBeginning || heartbeat.ageCentiseconds <= Self.lateJoinCentiseconds
        let first = isKept ? last &+ 1 &- Int64(clamping: heartbeat.packetCount) : last
        if let gap = detector.noteStart(first, latency: session.latency, now: now) {
            nacks.prepend(gap, in: &session, now: now)
        }
    }

    private mutating func read(
        _ notice: LossNotice, _ packet: borrowing RTCPPacket, from peer: Peer, now: Instant
    ) {
        guard notice.mediaSSRC == mediaSSRC, notice.senderSSRC != session.ssrc,
            let slot = nacks.suppression.admit(peer, in: &session, now: now)
        else { return }
        let deadline = now + min(.microseconds(Int64(notice.lifetime) * 100), session.roundTrip * 4)
        for index in 0..<notice.entryCount {
            guard let entry = packet.noticeEntry(at: index) else { return }
            for sequence in detector.sequences(of: entry) {
                nacks.noteLossNotice(sequence, from: slot, deadline: deadline, in: &session, now: now)
                retransmitter.noteLossNotice(sequence, in: session, now: now)
            }
        }
    }

    /// Another member's confirmed NACK counts as one that was heard. SSRC 0 gives it priority, since it was the first.
    private mutating func read(
        _ confirmation: NackConfirmation, _ packet: borrowing RTCPPacket, from peer: Peer, now: Instant
    ) {
        guard confirmation.mediaSSRC == mediaSSRC else { return }
        if confirmation.requesterSSRC == session.ssrc { return session.path.noteAnswer() }
        var origin = NackOrigin(peer: peer, isLocal: false)
        for index in 0..<LossNotice.entryLimit {
            guard let entry = packet.noticeEntry(at: index) else { return }
            for sequence in detector.sequences(of: entry) {
                nacks.noteNack(sequence, from: &origin, in: &session, now: now)
            }
        }
    }

    private mutating func read(_ digest: AckDigest, from origin: NackOrigin, now: Instant) {
        guard digest.mediaSSRC == mediaSSRC, digest.senderSSRC != session.ssrc,
            let highest = detector.highest,
            let base = detector.extend(UInt16(truncatingIfNeeded: digest.base))
        else { return }
        retransmitter.note(digest, base: base, highest: highest, from: origin, in: &session, now: now)
    }

    private mutating func read(
        _ nack: RetransmissionRequest, _ packet: borrowing RTCPPacket, from origin: NackOrigin, now: Instant
    ) {
        guard let highest = detector.highest else { return }
        var (origin, count) = (origin, 0)
        for index in 0..<nack.entryCount where count < Self.nackLimit {
            switch nack.form {
            case .bitmask:
                guard let entry = packet.nackEntry(at: index) else { return }
                for sequence in detector.sequences(of: entry) {
                    noteNack(sequence, from: &origin, now: now)
                    count &+= 1
                }
            case .range:
                guard let range = packet.nackRange(at: index), let first = detector.extend(range.first)
                else { return }
                let last = min(first &+ Int64(range.additionalCount), highest)
                guard first <= last else { continue }
                for sequence in first...min(last, first &+ Int64(Self.nackLimit &- count)) {
                    noteNack(sequence, from: &origin, now: now)
                    count &+= 1
                }
            }
        }
    }

    private mutating func noteNack(_ sequence: Int64, from origin: inout NackOrigin, now: Instant) {
        if session.isSource {
            let isFirst = retransmitter.noteNackAsSource(
                sequence, from: origin, roundTrip: advertiser.census.roundTrip, in: &session, now: now)
            if isFirst, origin.ssrc != 0 { advertiser.designate(origin.ssrc) }
            if isFirst, origin.wantsConfirmation { confirmer.note(sequence, requester: origin.ssrc) }
        } else {
            nacks.noteNack(sequence, from: &origin, in: &session, now: now)
            retransmitter.noteNackAsMember(sequence, from: origin, in: &session, now: now)
        }
    }

    // MARK: Time and output

    /// When ``advance(to:)`` is to be called; `nil` when nothing is pending.
    @inline(__always)
    public var nextDeadline: Instant? {
        let periodic = earliest(session.repairer.due, earliest(reporter.deadline, advertiser.deadline))
        return earliest(periodic, earliest(nacks.deadline, retransmitter.deadline))
    }

    /// True when there is output to drain now, whatever ``nextDeadline`` says.
    @inline(__always)
    public var hasWork: Bool {
        nacks.hasWork || advertiser.hasWork || retransmitter.hasWork || confirmer.hasWork
    }

    /// Advice of the source that was read at `now` had come at `arrival`.
    mutating func backdateAdvice(readAt now: Instant, to arrival: Instant) {
        reporter.backdateAdvice(readAt: now, to: arrival)
    }

    /// True when no packet is missing and no retransmission is pending.
    @inline(__always)
    public var isAtRest: Bool {
        nacks.openCount == 0 && retransmitter.deadline == nil && !retransmitter.hasWork
    }

    /// A summary, for a host with thousands of nodes. Changes nothing; it is `mutating` so that the node is not copied.
    public mutating func standing() -> GroupStanding {
        let isPassive =
            isAtRest && session.feedback == .multicast && session.configuration.role == .member && !isRepairer
        return GroupStanding(
            nextDeadline: nextDeadline, hasWork: hasWork, openGapCount: nacks.openCount,
            newest: detector.highest, localRepairer: isPassive ? session.repairer.holder?.peer : nil)
    }

    /// Does what is due. Afterwards, drain ``nextTransmit(into:now:)`` and ``nextRepair(pool:now:)``.
    public mutating func advance(to now: Instant) {
        runRepairTimers(now: now)
        if session.isSource { return advertiser.start(now: now) }
        session.reviewLocalRepair(now: now)
        session.repairer.advance(to: now, random: &session.random)
        if session.configuration.role == .designatedReceiver { session.repairer.appoint(now: now) }
    }

    @inline(__always)
    private mutating func runRepairTimers(now: Instant) {
        nacks.advance(in: &session, now: now)
        retransmitter.advance(to: now)
    }

    /// Writes the next control datagram to `bytes`, which needs ``datagramByteCount``; `nil` when there is none.
    public mutating func nextTransmit(
        into bytes: inout MutableRawSpan, now: Instant
    ) -> (destination: Destination, byteCount: Int)? {
        if session.isSource {
            if let confirmation = confirmer.write(into: &bytes, in: session) { return confirmation }
            return advertiser.write(into: &bytes, in: session, now: now)
        }
        if let notice = session.repairer.nextNotice(mediaSSRC: mediaSSRC, now: now) {
            var writer = CompoundWriter(&bytes)
            session.begin(&writer)
            writer.write(notice)
            return (.segment, writer.byteCount)
        }
        if let nack = nacks.write(highest: detector.highest, into: &bytes, in: &session, now: now) {
            return nack
        }
        return reporter.write(into: &bytes, in: &session, now: now)
    }

    /// The next retransmission, copied into a slot of `pool`; `nil` when none can be sent.
    public mutating func nextRepair(pool: PacketPool, now: Instant) -> OutgoingRepair? {
        guard let repair = retransmitter.next(pool: pool, counts: &session.counts, now: now) else {
            return nil
        }
        if !session.isSource { session.noteRepairForOthers(highest: detector.highest ?? 0, now: now) }
        return repair
    }
}
