import FreshetCore
import FreshetOverlay
import FreshetWire

/// How a source answers requests: one of the repair nodes, or none, behind the same calls.
struct SourceRepair: ~Copyable {
    private var naive: NaiveHistory?
    private var unicast = Berth<RepairSender>()
    /// One for each path's group.
    private var groups = FixedRing<GroupLink>(capacity: Places.limit)
    private let paths: [Int]
    private let output: HostOutput

    init(_ blueprint: HostBlueprint, host: Int32, life: Int32, output: HostOutput) {
        let scenario = blueprint.scenario
        var random = blueprint.random(host: host, life: life)
        paths = blueprint.paths(of: host)
        self.output = output
        switch scenario.repair.mode {
        case .off: break
        case .naive: naive = NaiveHistory(ssrc: blueprint.ssrc)
        case .unicast:
            var configuration = RepairSender.Configuration(name: CanonicalName("simulated"))
            configuration.budgetFloor = 64 * blueprint.carriedPacketByteCount
            unicast.put(RepairSender(configuration, random: random))
        case .group:
            let ssrc = UInt32(truncatingIfNeeded: random.next()) & ~1
            for path in paths {
                var link = GroupLink(
                    blueprint.groupConfiguration(role: .source, ssrc: ssrc),
                    media: SimulatedAddress.group(path: path, .media),
                    control: SimulatedAddress.group(path: path, .control), random: &random)
                link.host = blueprint.address(of: host, path: path, .control)
                groups.append(link)
            }
        }
    }

    /// A packet is sent.
    mutating func note(_ packet: borrowing Packet, now: Instant) {
        naive?.note(packet)
        unicast.value?.pointee.note(packet, now: now)
        for index in 0..<groups.count { groups[index].node.note(packet, now: now) }
    }

    /// A datagram of control came.
    mutating func read(_ packet: borrowing Packet, from sender: PeerAddress, _ line: inout HostLine) {
        let peer = SimulatedAddress.peer(of: sender)
        naive?.answer(packet.bytes, to: peer, &line)
        let number = Peer(UInt32(bitPattern: peer))
        unicast.value?.pointee.read(packet.bytes, from: number, now: line.now)
        guard !groups.isEmpty, let index = paths.firstIndex(of: PeerNumber.path(peer)) else { return }
        groups[index].read(packet.bytes, from: sender, isFromSource: false, now: line.now)
    }

    mutating func advance(to now: Instant) {
        unicast.value?.pointee.advance(to: now)
    }

    var nextDeadline: Instant? {
        mutating get {
            if unicast.value != nil { return unicast.look { $0.nextDeadline } ?? nil }
            var deadline: Instant?
            for index in 0..<groups.count { deadline = earliest(deadline, groups[index].deadline) }
            return deadline
        }
    }

    /// Puts what is due on the wire.
    mutating func drain(_ line: inout HostLine) {
        if unicast.value != nil { drainUnicast(&line) }
        let output = output
        for index in 0..<groups.count {
            groups[index].run(context: &line.stage) { output.send($1, from: .control(index), to: $2) }
        }
    }

    private mutating func drainUnicast(_ line: inout HostLine) {
        let now = line.now
        while true {
            var transmit: RepairSender.Transmit?
            var packet = line.allocateControl()
            packet.append(byteCount: 512) {
                transmit = unicast.value?.pointee.nextTransmit(into: &$0, now: now)
            }
            guard let transmit else { break }
            packet.removeLast(512 - transmit.byteCount)
            line.outbox.send(packet, .control, to: .peer(Int32(bitPattern: transmit.peer.number)))
        }
        while let repair = unicast.value?.pointee.nextRepair(pool: line.outbox.mediaPool, now: now) {
            let peer = Int32(bitPattern: repair.peer.number)
            line.outbox.send(repair.takePacket(), .media, to: .peer(peer))
        }
    }
}
