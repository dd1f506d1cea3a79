internal import FreshetCore
internal import FreshetWire

/// Gives the packets of all paths one identity: knows the current source, extends sequence numbers to 64 bits, and
/// recognises duplicates.
///
/// `extendedSequence` never jumps within an epoch, because the stages downstream order by it. A tree reports the source's
/// number before the first packet, so there the two are equal. Elsewhere the count starts at the first packet, the source's
/// next heartbeat reports by how many wraps it differs, and from then on each packet has its `sourceSequence`.
struct Intake: ~Copyable {
    /// The next source is another rendition of the same stream, which is no news.
    var isSwitch = false
    /// Packets remembered to recognise duplicates.
    private static let windowCount = 8192

    /// The current source's SSRC, retransmission bit clear.
    private(set) var ssrc: UInt32 = 0
    private(set) var hasSource = false
    /// Counts the sources; the first is 0.
    private(set) var epoch: UInt32
    private(set) var epochStart = Instant.zero
    /// When the last packet came; before the first, when the node was made.
    private(set) var lastArrival: Instant
    /// When the last packet came that was no duplicate.
    private(set) var lastProgress: Instant?
    /// The node has been away, so 16 bits cannot place the next packet.
    private(set) var needsAlignment = false
    /// Packets of this epoch, duplicates included.
    private(set) var receivedCount = 0
    /// In this epoch no packet came twice or after a later one.
    private(set) var isInOrder = true
    private var sequence = SequenceExtender()
    /// How often the source's numbers had wrapped where this count began; `nil` while unknown.
    private var sourceWraps: Int32?
    /// The source's last heartbeat: its highest number in this count, and how many packets it has sent.
    private(set) var announced: (number: Int64, count: UInt64)?
    /// When the stream resumed after an outage whose length no heartbeat has confirmed yet.
    private var resumedAt: Instant?
    private var window = ReceivedWindow(packetCount: Intake.windowCount)
    private var lastNew = Instant.zero
    /// A number far ahead that waits for confirmation.
    private var suspect: Int64?
    /// The source before this one, and when its last packet came.
    private var former: (ssrc: UInt32, lastArrival: Instant)?
    /// What a source has last said of its own input, and when its last packet before that came.
    private var absence: (kind: InputAbsence, since: Instant)?

    init(now: Instant, firstEpoch: UInt32 = 0) {
        lastArrival = now
        epoch = firstEpoch
    }

    /// The epoch of the next source.
    var nextEpoch: UInt32 { epoch &+ (hasSource ? 1 : 0) }

    /// The node has been away for any time.
    mutating func interrupt() { (needsAlignment, suspect) = (true, nil) }

    /// False while the source sends raw transport stream.
    var isRTP: Bool { ssrc != SourceID.rawSSRC }

    /// The highest extended sequence number so far.
    var highest: Int64? { sequence.highest }

    /// The extended number that `number` would get.
    func peek(_ number: UInt16) -> Int64 { sequence.peek(number) }

    /// Starts the epoch of source `ssrc`. `known` is a recent 64-bit number of that source, if one is known.
    mutating func begin(
        _ ssrc: UInt32, near known: Int64?, at arrival: Instant, name: String, context: inout StageContext
    ) {
        if hasSource { (epoch, former) = (epoch &+ 1, (self.ssrc, lastArrival)) }
        hasSource = true
        self.ssrc = ssrc
        epochStart = arrival
        receivedCount = 0
        isInOrder = true
        suspect = nil
        window.removeAll()
        sequence.reset()
        sourceWraps = nil
        announced = nil
        resumedAt = nil
        if let known { realign(near: known) }
        if isSwitch { return isSwitch = false }
        context.counters.add(.sourceChanges)
        context.report(.sourceChanged(description: name))
    }

    /// True while the source waits for its own next stream.
    var isPaused: Bool { absence?.kind == .ended && absence?.since == lastArrival }

    /// The source `ssrc` says why it sends nothing, and the recorders are told. The next stream may have overtaken that.
    mutating func note(_ kind: InputAbsence, of ssrc: UInt32, context: borrowing StageContext) {
        let isCurrent = hasSource && (ssrc == self.ssrc || !isRTP)
        guard let since = isCurrent ? lastArrival : former?.ssrc == ssrc ? former?.lastArrival : nil,
            exchange(&absence, with: (kind, since))?.since != since
        else { return }
        context.gaps?.report(kind == .ended ? .pause : .outage, before: since + Nanoseconds(1))
        if isPaused { context.gaps?.awaitsEnd = false }
    }

    /// The same, where a tree's coordinator passes it on.
    mutating func note(_ state: StreamStateMessage, context: borrowing StageContext) {
        if let absence = state.absence { note(absence, of: state.epoch, context: context) }
    }

    /// Numbers the next packets as the source does, which has sent `known` lately.
    mutating func realign(near known: Int64) {
        sequence.reset(near: known)
        (sourceWraps, needsAlignment) = (0, false)
    }

    /// The stream goes on with packet `number` after an outage. A heartbeat will show whether that is right.
    mutating func resume(at number: Int64, arrival: Instant) {
        sequence.reset(near: number - 1)
        resumedAt = arrival
    }

    /// True when packet `number` has come, as far as is remembered.
    func hasCome(_ number: Int64) -> Bool { window.contains(number) }

    /// The packet that is numbered next has the source's number `sent`.
    mutating func noteSourceNumber(_ sent: Int64) {
        if let sourceWraps, resumedAt.take() != nil { sequence.reset(near: sent &- Int64(sourceWraps) << 16) }
        sourceWraps = Int32(exactly: (sent &- peek(UInt16(truncatingIfNeeded: sent))) >> 16)
    }

    /// A heartbeat that came at `arrival` says that the source has sent `count` packets, up to number `sent`.
    mutating func noteHeartbeat(_ sent: Int64, count: UInt64, arrival: Instant, counters: inout Counters) {
        if let resumedAt, arrival < resumedAt { return }
        let nearest = peek(UInt16(truncatingIfNeeded: sent))
        if let sourceWraps, let former = announced, count >= former.count {
            let number = sent &- Int64(sourceWraps) << 16
            // No more numbers go by than a network can carry packets.
            if (0..<1 << 40).contains(number &- former.number) {
                // While no media comes, 16 bits cannot place it.
                guard arrival - lastArrival < SequenceContinuity.outageTimeout else {
                    announced = (number, count)
                    return
                }
                // The outage was estimated some wraps too short or too long.
                if resumedAt != nil { counters.add(.lost, Int(number - nearest)) }
            }
        }
        sourceWraps = Int32(exactly: (sent &- nearest) >> 16)
        announced = (nearest, count)
        resumedAt = nil
    }

    /// Counts a packet of the source.
    @inline(__always)
    mutating func count(payloadByteCount: Int, arrival: Instant, counters: inout Counters) {
        receivedCount &+= 1
        lastArrival = max(lastArrival, arrival)
        counters.add(.received)
        counters.add(.bytesIn, payloadByteCount)
    }

    /// A packet that is no duplicate came at `arrival`.
    @inline(__always)
    mutating func noteProgress(_ arrival: Instant) { lastProgress = max(lastProgress ?? arrival, arrival) }

    /// Fills in the info of an RTP packet of the source.
    @inline(__always)
    mutating func number(_ packet: inout Packet, _ header: RTPHeader, flags: PacketFlags) {
        // Whoever gets the packet from here gets it as the source first sent it.
        if header.isRetransmission { packet.modify { RTPHeader.markRetransmission(false, in: &$0) } }
        packet.info.flags = flags.union(header.marker ? [.hasSequence, .hasMarker] : .hasSequence)
        packet.info.ssrc = header.sourceSSRC
        packet.info.rtpTimestamp = header.timestamp
        packet.info.headerByteCount = UInt16(truncatingIfNeeded: header.headerByteCount)
        identify(packet, header.sequenceNumber)
    }

    /// Fills in the info of a packet that FEC has recovered.
    mutating func number(recovered packet: borrowing Packet, now: Instant) {
        packet.info.arrival = now
        identify(packet, UInt16(truncatingIfNeeded: packet.info.extendedSequence))
        isInOrder = false
    }

    @inline(__always)
    private mutating func identify(_ packet: borrowing Packet, _ number: UInt16) {
        let former = sequence.highest ?? .min
        packet.info.extendedSequence = sequence.extend(number)
        if packet.info.extendedSequence <= former { isInOrder = false }
        packet.info.epoch = epoch
        if let sourceWraps { packet.info.sourceWraps = sourceWraps }
    }

    /// False for the first packet that is far ahead of `highest`: it may be damaged or forged.
    @inline(__always)
    mutating func isConfirmed(_ number: Int64, after highest: Int64?) -> Bool {
        if let highest, number &- highest > SequenceJump.limit {
            guard let other = suspect, abs(number &- other) <= SequenceJump.limit else {
                suspect = number
                return false
            }
        }
        suspect = nil
        return true
    }

    /// Remembers packet `number`; false when it has surely come before. An unconfirmed jump and a very old number pass
    /// as new: the reorder buffer decides about those.
    @inline(__always)
    mutating func insert(_ number: Int64, arrival: Instant) -> Bool {
        // After so long without progress the source may have restarted with numbers that it has used.
        if arrival - lastNew >= SourceSelector.silenceCeiling { window.removeAll() }
        guard isConfirmed(number, after: window.highest) else { return true }
        if let highest = window.highest, highest &- number >= Int64(Intake.windowCount) { return true }
        guard window.insert(number) else { return false }
        lastNew = arrival
        return true
    }

    /// The packets `run` came in order, right after the highest.
    mutating func pass(_ run: ClosedRange<Int64>, lastArrival: Instant) {
        _ = sequence.extend(UInt16(truncatingIfNeeded: run.upperBound))
        window.insertRun(run)
        receivedCount &+= run.count
        self.lastArrival = max(self.lastArrival, lastArrival)
        lastNew = lastArrival
        noteProgress(lastArrival)
    }
}
