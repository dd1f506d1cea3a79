internal import FreshetCore
internal import FreshetWire

/// A sender's retransmission: fills the histories, passes RTCP to the part that answers it, and reads the loss reports.
struct SenderRepair: ~Copyable {
    /// Sent packets enter the histories in batches of at most this age and size. After an idle wait a history is not in
    /// the CPU's caches, so several packets cost little more than one.
    private static let batchInterval = Nanoseconds.milliseconds(10)
    private static let batchLimit = 8

    /// When ``advance(by:context:)`` is due.
    private(set) var nextDeadline: Instant?
    private var batch = PacketBatch(capacity: batchLimit)
    private var batchStart = Instant.zero
    private var stream = StreamIdentity()
    private var groups: FixedRing<SenderGroup>
    private var unicast: SenderUnicast
    private var loss = WorstLoss()

    init(
        _ destinations: [SenderDestination], _ configuration: SenderConfiguration.Repair, name: CanonicalName,
        random: inout PRNG
    ) {
        var named = configuration.unicast
        named.name = name
        unicast = SenderUnicast(destinations, named, random: random.split(by: 2))
        groups = FixedRing(capacity: max(1, destinations.count(where: \.hasMembers)))
        for (index, destination) in destinations.enumerated() where destination.hasMembers {
            groups.append(SenderGroup(destination, index: index, configuration.group, random: &random))
        }
    }

    /// True if RTCP has come for the unicast or RIST destination at `address`.
    func hasHeard(_ address: PeerAddress) -> Bool { unicast.hasHeard(address) }

    /// The worst loss that a receiver has reported lately, in parts per million.
    func worstLoss(now: Instant) -> Int { loss.partsPerMillion(now: now) }

    /// See ``SenderNode/setLink(_:channel:)``.
    mutating func setLink(_ prefixes: [AddressPrefix], channel: Int) {
        if let index = group(on: channel) { groups[index].setLink(prefixes) }
    }

    private func group(on channel: Int) -> Int? { (0..<groups.count).first { groups[$0].channel == channel } }

    /// Keeps a packet that was sent.
    @inline(__always)
    mutating func note(_ packet: consuming Packet, now: Instant) {
        if batch.isEmpty { batchStart = now }
        let isFirst = stream != StreamIdentity(packet.info)
        stream = StreamIdentity(packet.info)
        batch.append(packet)
        if isFirst || batch.isFull || now - batchStart >= SenderRepair.batchInterval { storeBatch(now: now) }
    }

    @inline(never)
    private mutating func storeBatch(now: Instant) {
        while let packet = batch.popFirst() {
            unicast.note(packet, now: now)
            for index in 0..<groups.count where groups[index].note(packet, now: now) { nextDeadline = now }
        }
    }

    /// Gives `body` the newest packet, if it is kept for a unicast or RIST destination.
    mutating func withLastPacket(_ body: (borrowing Packet) -> Void) {
        storeBatch(now: batchStart)
        unicast.withLastPacket(body)
    }

    /// Brings the histories up to date, and makes ``advance(by:context:)`` due.
    mutating func wake(now: Instant) {
        storeBatch(now: now)
        nextDeadline = now
    }

    /// Reads a datagram that came on `channel`; true if a receiver sent it.
    mutating func receive(
        _ bytes: RawSpan, from sender: PeerAddress, channel: Int, by output: some SenderOutput,
        context: inout StageContext
    ) -> Bool {
        let now = context.now
        wake(now: now)
        if let index = group(on: channel) {
            guard groups[index].receive(bytes, from: sender, now: now) else { return false }
            if let control = CompoundPacket(parsing: bytes, allowsReducedSize: true) {
                noteFeedback(control, context: &context)
            }
            return true
        }
        guard let control = CompoundPacket(parsing: bytes, allowsReducedSize: true),
            unicast.receive(bytes, from: sender, channel: channel, by: output, now: now)
        else {
            context.counters.add(.foreign)
            return false
        }
        noteFeedback(control, context: &context)
        return true
    }

    /// Counts a NACK, and reads the loss reports about this stream.
    private mutating func noteFeedback(_ control: CompoundPacket, context: inout StageContext) {
        if control.hasRequest { context.counters.add(.requestsIn) }
        var packets = control
        while let packet = packets.next() {
            if let report = GroupReport(packet), report.mediaSSRC == stream.ssrc {
                loss.note(ssrc: report.senderSSRC, fraction: report.fractionLost, now: context.now)
            } else if packet.kind == RTCPPacket.Kind.receiverReport, let reporter = packet.ssrc {
                for index in 0..<packet.reportBlockCount {
                    guard let block = packet.reportBlock(at: index), block.ssrc == stream.ssrc else {
                        continue
                    }
                    loss.note(ssrc: reporter, fraction: block.fractionLost, now: context.now)
                }
            }
        }
    }

    /// Sends the retransmissions and the RTCP that are due.
    @inline(__always)
    mutating func advance(by output: some SenderOutput, context: inout StageContext) {
        if let nextDeadline, nextDeadline <= context.now { transmit(by: output, context: &context) }
    }

    @inline(never)
    private mutating func transmit(by output: some SenderOutput, context: inout StageContext) {
        storeBatch(now: context.now)
        unicast.advance(by: output, context: &context)
        nextDeadline = unicast.nextDeadline
        for index in 0..<groups.count {
            groups[index].advance(by: output, context: &context)
            nextDeadline = earliest(nextDeadline, groups[index].nextDeadline)
        }
    }
}
