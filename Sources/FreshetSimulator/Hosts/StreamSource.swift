import FreshetCore
import FreshetOverlay
import FreshetWire

/// Makes packets at a constant rate. The shipping ``SenderNode`` sends them on all paths, and the shipping ``StreamNode``
/// feeds the tree if there is one.
struct StreamSource: ~Copyable {
    private let blueprint: HostBlueprint
    private let start: Instant
    private var sentCount: Int64
    /// How many packets will have been sent at the end.
    private let total: Int64
    private let sender: SimulatedSender
    /// The baseline that stands in for the sender's retransmission in mode `naive`.
    private var naive: NaiveHistory?
    private var tree = Box<StreamNode>()

    /// A source that begins at `hostContext.now`.
    init(_ blueprint: HostBlueprint, host: Int32, life: Int32, _ hostContext: inout HostContext) {
        self.blueprint = blueprint
        // A source that comes back after a fault numbers on, and ends when the stream was to end.
        let interval = blueprint.scenario.stream.interval
        let rest = max(.zero, Instant.zero + blueprint.scenario.duration - hostContext.checkers.now)
        sentCount = Int64(hostContext.checkers.totals.packetCount)
        total = sentCount + rest.count / max(1, interval.count)
        start = hostContext.now - interval * sentCount
        sender = SimulatedSender(
            blueprint.senderConfiguration, blueprint, outbox: hostContext.outbox,
            random: blueprint.random(host: host, life: life))
        if blueprint.scenario.repair.mode == .naive { naive = NaiveHistory(ssrc: blueprint.ssrc) }
        guard let configuration = blueprint.sourceConfiguration else { return }
        hostContext.stage.random = blueprint.random(host: host, life: life).split(by: 1)
        tree.put(
            StreamNode(
                configuration, output: HostOutput(hostContext.outbox, seededBug: .none),
                context: &hostContext.stage)
        )
        var first = PacketInfo()
        first.extendedSequence = blueprint.firstNumber + sentCount
        tree.value?.pointee.tree?.begin(with: first)
    }

    private var nextSend: Instant? {
        sentCount < total ? start + blueprint.scenario.stream.interval * sentCount : nil
    }

    /// When it wants to be called.
    mutating func nextDeadline(at now: Instant) -> Instant? {
        let ofTree = tree.look { $0.tree?.isDone(now: now) == true ? nil : $0.nextDeadline } ?? nil
        return earliest(nextSend, earliest(sender.nextDeadline, ofTree))
    }

    /// Sends what is due.
    mutating func advance(_ hostContext: inout HostContext) {
        while let due = nextSend, due <= hostContext.now { sendNext(&hostContext) }
        sender.advance(context: &hostContext.stage)
        runTree(&hostContext)
    }

    private mutating func runTree(_ hostContext: inout HostContext) {
        do { try tree.value?.pointee.advance(context: &hostContext.stage) } catch {
            hostContext.checkers.fail(.healing, blueprint.source, error.message)
        }
    }

    private mutating func sendNext(_ hostContext: inout HostContext) {
        let number = blueprint.firstNumber + sentCount
        sentCount += 1
        var packet = hostContext.allocateMedia()
        let timestamp = UInt32(
            truncatingIfNeeded: sentCount * blueprint.scenario.stream.interval.count * 9 / 100_000)
        MediaPacket.write(
            number, ssrc: blueprint.ssrc, timestamp: timestamp,
            carriedByteCount: blueprint.scenario.stream.carriedByteCount, into: &packet)
        packet.info.arrival = hostContext.now
        packet.info.extendedSequence = number
        packet.info.ssrc = blueprint.ssrc
        packet.info.rtpTimestamp = timestamp
        packet.info.headerByteCount = UInt16(RTPHeader.fixedByteCount)
        packet.info.flags = [.hasSequence]
        naive?.note(packet)
        sender.send(packet, context: &hostContext.stage)
        tree.value?.pointee.originate(packet, context: &hostContext.stage)
        guard sentCount == total else { return }
        sender.end()
        tree.value?.pointee.tree?.end()
    }

    /// A datagram came: a request, or something of a neighbour in the tree.
    mutating func receive(_ cargo: borrowing Cargo, from peer: PeerAddress, _ hostContext: inout HostContext)
    {
        if cargo.channel == .tree {
            let packet = hostContext.outbox.packet(of: cargo.packet.bytes)
            packet.info.arrival = hostContext.now
            tree.value?.pointee.receive(packet.share(), on: .tree, from: peer, context: &hostContext.stage)
            runTree(&hostContext)
        } else if cargo.media == nil {
            naive?.retransmit(cargo.packet.bytes, to: SimulatedAddress.peer(of: peer), &hostContext)
            sender.receive(cargo.packet.bytes, from: peer, context: &hostContext.stage)
        }
    }

    /// Something happened on the connection to the coordinator.
    mutating func receive(_ event: CoordinatorEvent, _ hostContext: inout HostContext) {
        tree.value?.pointee.receive(event, context: &hostContext.stage)
        runTree(&hostContext)
    }

    /// The source leaves, with one BYE.
    mutating func finish(_ hostContext: inout HostContext) {
        sender.end()
        sender.advance(context: &hostContext.stage)
    }
}
