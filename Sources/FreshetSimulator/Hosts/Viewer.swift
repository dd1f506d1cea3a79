import FreshetCore
import FreshetOverlay
import FreshetWire

/// A receiving host: the shipping ``StreamNode`` on simulated sockets, and a ``Player``.
///
/// The node gets nothing but datagrams and the time. The true number in a packet's payload serves the checkers alone.
struct Viewer: ~Copyable {
    private var node: StreamNode
    private var player: Player
    private let output: HostOutput
    private let host: Int32
    /// The network's path of each of the node's direct paths.
    private let paths: [Int]
    /// The baseline that stands in for the node's own repair in mode `naive`.
    private var naive: NaiveRepair?
    private let source: Int32
    private let packetByteCount: Int
    /// The highest packet so far, by the source's count.
    private var highest: Int64?
    /// Runs of packets have the source's numbers, so only a flawless host whose node counts the same can take them.
    private var takesRuns: Bool

    init(_ blueprint: HostBlueprint, host: Int32, life: Int32, _ hostContext: inout HostContext) {
        let (scenario, plan) = (blueprint.scenario, blueprint.plan(of: host))
        self.host = host
        paths = blueprint.directPaths(of: host)
        source = PeerNumber.make(node: blueprint.source, path: blueprint.paths(of: host)[0])
        packetByteCount = blueprint.carriedPacketByteCount
        takesRuns = plan.seededBug == .none
        let output = HostOutput(hostContext.outbox, seededBug: plan.seededBug)
        self.output = output
        if scenario.repair.mode == .naive {
            naive = NaiveRepair(
                ssrc: blueprint.ssrc, roundTrip: blueprint.roundTrips[Int(host)], latency: scenario.latency)
        }
        hostContext.stage.random = blueprint.random(host: host, life: life)
        let configuration = blueprint.viewerConfiguration(host, random: &hostContext.stage.random)
        // A parent starts a child from its history, which may still hold the history that the parent was started from.
        player = Player(
            scenario, host: host, seededBug: plan.seededBug,
            backlog: (configuration.tree?.repair.historyDuration ?? .zero) * 2)
        node = StreamNode(configuration, output: output, context: &hostContext.stage)
        for (index, path) in paths.enumerated() {
            node.setLink([blueprint.link(of: host, path: path)], own: [], path: index)
        }
    }

    /// How the viewer stands.
    mutating func standing(at now: Instant) -> HostStanding {
        var standing = HostStanding(
            deadline: earliest(player.nextDeadline, naive?.nextDeadline), isQuiet: false)
        if node.tree?.isDone(now: now) != true {
            standing.deadline = earliest(standing.deadline, node.nextDeadline)
        }
        guard takesRuns, node.takesRuns else { return standing }
        guard let group = node.direct.paths[0].group?.link.node.standing() else {
            standing.isQuiet = naive?.isQuiet ?? true
            return standing
        }
        standing.isQuiet = !group.hasWork && group.newest == highest
        if let peer = group.localRepairer,
            let address = node.direct.paths[0].group?.link.address(of: .peer(peer))
        {
            standing.localRepairer = PeerNumber.node(SimulatedAddress.peer(of: address))
        }
        return standing
    }

    /// A datagram came.
    mutating func receive(
        _ cargo: borrowing Cargo, from sender: PeerAddress, _ hostContext: inout HostContext
    ) {
        let port: NodePort
        if cargo.channel == .tree {
            port = .tree
        } else if node.tree != nil || cargo.channel == .island || cargo.channel == .islandControl {
            guard let joined = output.port(of: cargo.channel),
                PeerNumber.path(SimulatedAddress.peer(of: sender)) == PeerNumber.path(source)
            else { return }
            port = joined
        } else {
            guard let index = paths.firstIndex(of: PeerNumber.path(SimulatedAddress.peer(of: sender))) else {
                return
            }
            port = cargo.channel == .media ? .media(index) : .control(index)
        }
        // The node changes and keeps media, and keeps reports until it has a source. Other datagrams can be shared.
        let isKept =
            cargo.media != nil && cargo.channel != .control || cargo.channel == .island || highest == nil
        let packet = isKept ? hostContext.outbox.packet(of: cargo.packet.bytes) : cargo.packet.share()
        packet.info.arrival = hostContext.now
        let duplicates = hostContext.stage.counters[.duplicates]
        node.receive(packet, on: port, from: sender, context: &hostContext.stage)
        hostContext.checkers.noteDuplicate(hostContext.stage.counters[.duplicates] - duplicates)
        if cargo.channel == .control, naive != nil, highest != nil {
            noteHeartbeat(cargo.packet.bytes, now: hostContext.now)
        }
        run(&hostContext)
    }

    /// Something happened on the connection to the coordinator.
    mutating func receive(_ event: CoordinatorEvent, _ hostContext: inout HostContext) {
        node.receive(event, context: &hostContext.stage)
        run(&hostContext)
    }

    /// The deadline has come.
    mutating func advance(_ hostContext: inout HostContext) {
        player.play(&hostContext)
        run(&hostContext)
    }

    private mutating func run(_ hostContext: inout HostContext) {
        do { try node.advance(context: &hostContext.stage) } catch {
            hostContext.checkers.fail(.healing, host, error.message)
        }
        if node.hasPacket, let report = node.tree?.node.delivery.paths {
            hostContext.checkers.fed(host, by: report.fed)
        }
        while let packet = node.nextPacket() { play(packet, &hostContext) }
        if naive != nil { sendNaiveRequest(&hostContext) }
    }

    private mutating func play(_ packet: consuming Packet, _ hostContext: inout HostContext) {
        let info = packet.info
        guard let number = MediaPacket.number(of: packet.bytes), info.sourceSequence ?? number == number
        else {
            return hostContext.checkers.wrongContent(info.sourceSequence ?? info.extendedSequence, at: host)
        }
        if info.extendedSequence != number || info.epoch != 0 { takesRuns = false }
        highest = max(highest ?? number, number)
        hostContext.checkers.saw(
            number, at: host, isRepair: info.flags.contains(.isRetransmission),
            isLocal: info.flags.contains(.isFromNeighbour))
        naive?.note(number, now: hostContext.now)
        player.take(packet, number: number, &hostContext)
    }

    /// Leaves the tree, and plays all that is held.
    mutating func finish(_ hostContext: inout HostContext) {
        node.tree?.leave(context: &hostContext.stage)
        player.finish(&hostContext)
    }

    // MARK: The naive baseline

    private mutating func noteHeartbeat(_ datagram: RawSpan, now: Instant) {
        guard var compound = CompoundPacket(parsing: datagram) else { return }
        while let part = compound.next() {
            if let heartbeat = Heartbeat(part) { naive?.noteHighest(heartbeat.highestSequence, now: now) }
        }
    }

    private mutating func sendNaiveRequest(_ hostContext: inout HostContext) {
        let now = hostContext.now
        guard let due = naive?.nextDeadline, due <= now else { return }
        var packet = hostContext.allocateControl()
        var byteCount = 0
        packet.append(byteCount: 512) { byteCount = naive?.request(into: &$0, now: now) ?? 0 }
        packet.removeLast(512 - byteCount)
        if byteCount > 0 { output.send(packet, .control, to: .peer(source)) }
    }

    // MARK: Runs

    /// Looks at what a request concerns.
    mutating func glance(at request: HeardRequest) -> Bool {
        paths.isEmpty ? false : node.direct.paths[0].group?.link.node.glance(at: request) ?? false
    }

    /// Packets came in order, and datagrams passed that change nothing here but what neighbours are answered.
    mutating func catchUp(_ slept: Slept, _ hostContext: inout HostContext) {
        var next = slept.run.first
        let present = hostContext.now
        for index in slept.passed {
            let note = slept.passings.pointee.note(index)
            let now = slept.run.clock.reading(at: note.time)
            if case .repair(let number) = note.content {
                node.direct.paths[0].group?.link.node.noteForeignRepair(number, now: now)
                hostContext.checkers.noteDuplicate()
                continue
            }
            if next <= note.newest {
                pass(slept.run.part(next, through: note.newest), &hostContext)
                next = note.newest + 1
            }
            switch note.content {
            case .repair: break
            case .request(let request, let sender):
                node.direct.paths[0].group?.link.hear(request, from: sender, now: now)
            case .control(let sender):
                hostContext.stage.now = now
                slept.passings.pointee.withDatagram(index) {
                    $0.info.arrival = now
                    node.receive($0.share(), on: .control(0), from: sender, context: &hostContext.stage)
                }
            }
        }
        if next <= slept.run.last { pass(slept.run.part(next, through: slept.run.last), &hostContext) }
        hostContext.stage.now = present
    }

    private mutating func pass(_ run: PacketRun, _ hostContext: inout HostContext) {
        node.passRun(
            run.first...run.last, byteCount: packetByteCount, from: run.log.pointee.sharedCache,
            lastArrival: run.arrival(of: run.last))
        naive?.passRun(through: run.last)
        highest = run.last
        player.take(run, &hostContext)
    }
}
