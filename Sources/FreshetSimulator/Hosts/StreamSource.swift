import FreshetCore
import FreshetOverlay
import FreshetWire

/// Sends the stream: packets at a constant rate on all its paths, a heartbeat, and answers to requests. Where there is
/// a tree, the shipping ``StreamNode`` feeds it.
struct StreamSource: ~Copyable {
    private let blueprint: HostBlueprint
    private let paths: [Int]
    private let start: Instant
    private var sentCount: Int64
    /// How many packets will have been sent at the end.
    private let total: Int64
    private var nextBeat: Instant
    /// Heartbeats that are still to follow closely: a unicast receiver sends no NACK before it has had one.
    private var openingCount: Int
    private var repair: SourceRepair
    private var tree = Berth<StreamNode>()

    /// A source that begins at `line.now`.
    init(_ blueprint: HostBlueprint, host: Int32, life: Int32, _ line: inout HostLine) {
        self.blueprint = blueprint
        paths = blueprint.paths(of: host)
        // A source that comes back after a fault numbers on, and ends when the stream was to end.
        let interval = blueprint.scenario.stream.interval
        let rest = max(.zero, Instant.zero + blueprint.scenario.duration - line.checkers.now)
        sentCount = Int64(line.checkers.totals.packetCount)
        total = sentCount + rest.count / max(1, interval.count)
        start = line.now - interval * sentCount
        nextBeat = line.now
        openingCount = blueprint.scenario.repair.mode == .unicast ? SenderReports.openingCount : 0
        let output = HostOutput(line.outbox, flaw: .none)
        repair = SourceRepair(blueprint, host: host, life: life, output: output)
        guard let configuration = blueprint.sourceConfiguration else { return }
        line.stage.random = blueprint.random(host: host, life: life).split(by: 1)
        tree.put(StreamNode(configuration, output: output, context: &line.stage))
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
        return earliest(earliest(nextSend, nextBeat), earliest(repair.nextDeadline, ofTree))
    }

    /// Sends what is due.
    mutating func advance(_ line: inout HostLine) {
        while let due = nextSend, due <= line.now { sendNext(&line) }
        if nextBeat <= line.now {
            let interval = blueprint.scenario.stream.heartbeat
            nextBeat = nextBeat + (openingCount > 0 ? min(interval, SenderReports.openingInterval) : interval)
            openingCount = max(0, openingCount - 1)
            sendHeartbeat(&line, isEnding: false)
        }
        repair.advance(to: line.now)
        repair.drain(&line)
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
        repair.note(packet, now: line.now)
        for path in paths { line.outbox.send(packet.share(), .media, to: .group(path: path)) }
        tree.value?.pointee.originate(packet, context: &line.stage)
        if sentCount == total { tree.value?.pointee.tree?.end() }
    }

    private mutating func sendHeartbeat(_ line: inout HostLine, isEnding: Bool) {
        guard sentCount > 0 else { return }
        let heartbeat = Heartbeat(
            ssrc: blueprint.ssrc, flags: isEnding ? .isEnding : [],
            highestSequence: blueprint.firstNumber + sentCount - 1, packetCount: UInt64(sentCount))
        for path in paths {
            var packet = line.allocateControl()
            var byteCount = 0
            packet.append(byteCount: 128) { bytes in
                var writer = CompoundWriter(&bytes)
                writer.write(
                    SenderReport(
                        ssrc: blueprint.ssrc, ntpTime: NTPTime(bits: 0), rtpTimestamp: 0,
                        packetCount: UInt32(truncatingIfNeeded: sentCount), octetCount: 0))
                writer.write(heartbeat)
                byteCount = writer.byteCount
            }
            packet.removeLast(128 - byteCount)
            line.outbox.send(packet, .control, to: .group(path: path))
        }
    }

    /// A datagram came: a request, or something of a neighbour in the tree.
    mutating func receive(_ cargo: borrowing Cargo, from sender: PeerAddress, _ line: inout HostLine) {
        if cargo.channel == .tree {
            let packet = line.outbox.packet(of: cargo.packet.bytes)
            packet.info.arrival = line.now
            tree.value?.pointee.receive(packet.share(), on: .tree, from: sender, context: &line.stage)
            runTree(&line)
        } else if cargo.media == nil {
            repair.read(cargo.packet, from: sender, &line)
            repair.drain(&line)
        }
    }

    /// Something happened on the connection to the coordinator.
    mutating func receive(_ event: CoordinatorEvent, _ line: inout HostLine) {
        tree.value?.pointee.receive(event, context: &line.stage)
        runTree(&line)
    }

    mutating func finish(_ line: inout HostLine) { sendHeartbeat(&line, isEnding: true) }
}
