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

    /// A source that begins at `line.now`.
    init(_ blueprint: HostBlueprint, host: Int32, life: Int32, _ line: inout HostLine) {
        self.blueprint = blueprint
        // A source that comes back after a fault numbers on, and ends when the stream was to end.
        let interval = blueprint.scenario.stream.interval
        let rest = max(.zero, Instant.zero + blueprint.scenario.duration - line.checkers.now)
        sentCount = Int64(line.checkers.totals.packetCount)
        total = sentCount + rest.count / max(1, interval.count)
        start = line.now - interval * sentCount
        sender = SimulatedSender(
            blueprint.senderConfiguration, blueprint, outbox: line.outbox,
            random: blueprint.random(host: host, life: life))
        if blueprint.scenario.repair.mode == .naive { naive = NaiveHistory(ssrc: blueprint.ssrc) }
        guard let configuration = blueprint.sourceConfiguration else { return }
        line.stage.random = blueprint.random(host: host, life: life).split(by: 1)
        tree.put(
            StreamNode(configuration, output: HostOutput(line.outbox, seededBug: .none), context: &line.stage)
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
    mutating func advance(_ line: inout HostLine) {
        while let due = nextSend, due <= line.now { sendNext(&line) }
        sender.advance(context: &line.stage)
        runTree(&line)
    }

    private mutating func runTree(_ line: inout HostLine) {
        do { try tree.value?.pointee.advance(context: &line.stage) } catch {
            line.checkers.fail(.healing, blueprint.source, error.message)
        }
    }

    private mutating func sendNext(_ line: inout HostLine) {
        let number = blueprint.firstNumber + sentCount
        sentCount += 1
        var packet = line.allocateMedia()
        let timestamp = UInt32(
            truncatingIfNeeded: sentCount * blueprint.scenario.stream.interval.count * 9 / 100_000)
        MediaPacket.write(
            number, ssrc: blueprint.ssrc, timestamp: timestamp,
            carriedByteCount: blueprint.scenario.stream.carriedByteCount, into: &packet)
        packet.info.arrival = line.now
        packet.info.extendedSequence = number
        packet.info.ssrc = blueprint.ssrc
        packet.info.rtpTimestamp = timestamp
        packet.info.headerByteCount = UInt16(RTPHeader.fixedByteCount)
        packet.info.flags = [.hasSequence]
        naive?.note(packet)
        sender.send(packet, context: &line.stage)
        tree.value?.pointee.originate(packet, context: &line.stage)
        guard sentCount == total else { return }
        sender.end()
        tree.value?.pointee.tree?.end()
    }

    /// A datagram came: a request, or something of a neighbour in the tree.
    mutating func receive(_ cargo: borrowing Cargo, from peer: PeerAddress, _ line: inout HostLine) {
        if cargo.channel == .tree {
            let packet = line.outbox.packet(of: cargo.packet.bytes)
            packet.info.arrival = line.now
            tree.value?.pointee.receive(packet.share(), on: .tree, from: peer, context: &line.stage)
            runTree(&line)
        } else if cargo.media == nil {
            naive?.retransmit(cargo.packet.bytes, to: SimulatedAddress.peer(of: peer), &line)
            sender.receive(cargo.packet.bytes, from: peer, context: &line.stage)
        }
    }

    /// Something happened on the connection to the coordinator.
    mutating func receive(_ event: CoordinatorEvent, _ line: inout HostLine) {
        tree.value?.pointee.receive(event, context: &line.stage)
        runTree(&line)
    }

    /// The source leaves, with one BYE.
    mutating func finish(_ line: inout HostLine) {
        sender.end()
        sender.advance(context: &line.stage)
    }
}
