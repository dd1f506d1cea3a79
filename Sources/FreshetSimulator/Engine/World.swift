import FreshetCore
import FreshetStages
import FreshetWire

/// A simulated network with hosts on it, in virtual time: takes the next event, passes it to the hosts concerned, and sends
/// their datagrams.
///
/// One thread, one queue, one source of randomness: a seed gives the same run on every machine.
struct World<Node: Host & ~Copyable>: ~Copyable {
    let scenario: Scenario
    var now = Instant.zero
    var queue = EventQueue<WorldEvent>()
    var inFlight: InFlightStore
    var net: Topology
    var digest = Digest()
    var faults: FaultSchedule
    var hostContext: HostContext
    var control: CoordinatorHost
    /// Bytes of a media packet that are counted and not carried.
    let elidedByteCount: Int
    var losers: [Int32] = []
    var random: PRNG
    let blueprint: HostBlueprint
    let nodes: UnsafeMutablePointer<Node>
    /// Which of them are there.
    let isThere: UnsafeMutablePointer<Bool>
    /// What members asleep are told later, for each class that has members asleep.
    let logs: UnsafeMutablePointer<PacketLog>
    /// The same of other datagrams.
    let passings: UnsafeMutablePointer<PassingLog>
    /// Members of a class that were given a datagram at once.
    var recipients: [Int32] = []
    /// What looks at hosts found, which nobody wants to know; it keeps them from being optimised away.
    var glances = 0
    let repairsInGroup: Bool
    private let inPlace = InPlace()

    /// The world of `scenario`; all randomness comes from `seed`. The hosts of a fault sweep share `sweep`.
    init(_ scenario: Scenario, seed: UInt64, sweep: SweepState? = nil) {
        let rootRandom = PRNG(seed: seed)
        var layout = rootRandom.split(by: 1)
        self.scenario = scenario
        repairsInGroup = scenario.repair.mode == .group
        net = Topology(scenario, random: &layout)
        faults = FaultSchedule(scenario, net, random: rootRandom.split(by: 2))
        random = rootRandom.split(by: 3)
        control = CoordinatorHost(scenario.coordinator, random: rootRandom.split(by: 5))
        elidedByteCount = max(
            0,
            scenario.stream.packetByteCount - RTPHeader.fixedByteCount - scenario.stream.carriedByteCount)
        let checkers = Checkers(
            scenario, names: net.names, receiverCount: net.stations.count { $0.role == .receiver },
            segmentCount: net.segments.count,
            lastFault: Instant.zero + faults.lastEnd)
        hostContext = HostContext(
            hostCount: net.stations.count, carriedByteCount: scenario.stream.carriedByteCount,
            checkers: checkers)
        inFlight = InFlightStore(pools: [hostContext.outbox.mediaPool, hostContext.outbox.controlPool])
        blueprint = HostBlueprint(scenario, net, sweep: sweep, random: rootRandom.split(by: 4))
        nodes = .allocate(capacity: max(net.stations.count, 1))
        isThere = .allocate(capacity: max(net.stations.count, 1))
        isThere.initialize(repeating: false, count: max(net.stations.count, 1))
        logs = .allocate(capacity: net.groups.count)
        passings = .allocate(capacity: net.groups.count)
        for index in net.groups.indices {
            (logs + index).initialize(
                to: PacketLog(pool: hostContext.outbox.mediaPool, heldCount: blueprint.heldCount))
            (passings + index).initialize(to: PassingLog(pool: hostContext.outbox.controlPool))
        }
        begin()
    }

    deinit {
        for index in net.stations.indices where isThere[index] { (nodes + index).deinitialize(count: 1) }
        nodes.deallocate()
        isThere.deallocate()
        logs.deinitialize(count: net.groups.count)
        logs.deallocate()
        passings.deinitialize(count: net.groups.count)
        passings.deallocate()
    }

    /// Where the run ends: the stream's end, and time for the last repairs.
    var end: Instant { Instant.zero + scenario.duration + scenario.latency + .seconds(1) }

    private mutating func begin() {
        for index in net.stations.indices {
            let duration = scenario.hosts[Int(net.stations[index].plan)].joinsWithin.count
            let joinsAt =
                duration > 0 ? Instant(nanoseconds: Int64(random.below(UInt64(duration)))) : Instant.zero
            if joinsAt == .zero {
                arrive(Int32(index))
            } else {
                queue.insert(.remedy, at: joinsAt, target: -1, extra: Int32(index))
            }
        }
        for index in faults.items.indices {
            queue.insert(.fault, at: faults.items[index].at, target: Int32(index))
        }
        queue.insert(.inspection, at: Instant.zero + .seconds(1), target: 0)
    }

    /// Runs to the end, or to the first broken invariant.
    mutating func run() {
        let end = end
        while let event = queue.popFirst(through: end) {
            now = event.time
            hostContext.checkers.now = now
            handle(event)
            if hostContext.checkers.violation != nil { return }
        }
        now = end
        hostContext.checkers.now = end
        for node in net.stations.indices where net.stations[node].isPresent {
            catchUp(Int32(node))
            call(Int32(node)) { $0.finish(&$1) }
            // What is said now arrives after the end.
            hostContext.outbox.datagrams.removeAll()
        }
        hostContext.checkers.finish(counters: hostContext.stage.counters)
        digest.mix(UInt64(truncatingIfNeeded: hostContext.checkers.totals.deliveredCount))
    }

    private mutating func handle(_ event: Event<WorldEvent>) {
        switch event.kind {
        case .deadline:
            let station = net.stations[Int(event.target)]
            guard station.life == event.cargo, station.scheduledAt == event.time else { return }
            net.stations[Int(event.target)].scheduledAt = .distantFuture
            let isAgain = station.calledAt == now
            net.stations[Int(event.target)].calledAt = now
            net.stations[Int(event.target)].callCount = isAgain ? station.callCount + 1 : 0
            if station.callCount > 10_000 {
                return hostContext.checkers.fail(.rest, event.target, "wants to be called without end")
            }
            touch(event.target) { $0.advance(&$1) }
        case .entersSegment: entersSegment(event.target, inFlight.take(event.cargo))
        case .entersCore: entersCore(event.target, inFlight.take(event.cargo))
        case .reachesSegment: reachesSegment(event.target, inFlight.take(event.cargo))
        case .reachesLink: reachesLink(event.target, inFlight.take(event.cargo))
        case .reachesClass: reachesClass(event.target, inFlight.take(event.cargo))
        case .reachesMember: reachesMember(event.target, inFlight.take(event.cargo))
        case .connects: connects(event.target, life: event.cargo)
        case .reachesCoordinator: reachesCoordinator(event.target)
        case .reachesClient: reachesClient(event.target)
        case .coordinatorDeadline: coordinatorIsDue()
        case .fault: breaks(Int(event.target))
        case .remedy: endFault(Int(event.target), extra: event.extra)
        case .inspection:
            if let due = hostContext.checkers.numberDue { sweep(behind: due) }
            hostContext.checkers.inspect()
            queue.insert(.inspection, at: now + .seconds(1), target: 0)
        }
    }

    // MARK: Hosts

    /// Creates the node at an index.
    mutating func create(_ index: Int32) {
        destroy(index)
        setClock(of: index)
        (nodes + Int(index)).initialize(
            to: Node(blueprint, host: index, life: net.stations[Int(index)].life, &hostContext))
        isThere[Int(index)] = true
    }

    /// Takes the node at an index away.
    mutating func destroy(_ index: Int32) {
        if isThere[Int(index)] { (nodes + Int(index)).deinitialize(count: 1) }
        isThere[Int(index)] = false
    }

    @inline(__always)
    private mutating func setClock(of index: Int32) {
        hostContext.now = net.stations[Int(index)].clock.reading(at: now)
        hostContext.stage.now = hostContext.now
    }

    /// Calls a node, without looking whether it was asleep.
    @inline(__always)
    mutating func call(_ index: Int32, _ body: (inout Node, inout HostContext) -> Void) {
        if !isThere[Int(index)] { return }
        setClock(of: index)
        body(&(nodes + Int(index)).pointee, &hostContext)
    }

    /// Tells a node something: first what it slept through; then what it sends goes on its way and its
    /// deadline is noted.
    mutating func touch(_ index: Int32, _ body: (inout Node, inout HostContext) -> Void) {
        catchUp(index)
        call(index, body)
        drain(index)
        guard isThere[Int(index)] else { return }
        let standing = (nodes + Int(index)).pointee.standing(at: hostContext.now)
        if let deadline = standing.deadline { schedule(index, deadline) }
        settle(index, standing)
    }

    /// Puts what a node gave on its way.
    mutating func drain(_ index: Int32) {
        while let outgoing = hostContext.outbox.datagrams.popFirst() { send(outgoing, from: index) }
        while let (host, time) = hostContext.outbox.wakeUps.popLast() {
            schedule(host, net.stations[Int(host)].clock.reading(at: time))
        }
        if hostContext.outbox.messages.isEmpty { return }
        for message in hostContext.outbox.messages { post(.message(message), from: index) }
        hostContext.outbox.messages.removeAll()
    }

    /// Notes a node's next deadline.
    @inline(__always)
    mutating func schedule(_ index: Int32, _ deadline: Instant) {
        let time = max(net.stations[Int(index)].clock.time(of: deadline), now)
        // One that is later is found out when the earlier one is there.
        guard time < net.stations[Int(index)].scheduledAt else { return }
        net.stations[Int(index)].scheduledAt = time
        queue.insert(.deadline, at: time, target: index, cargo: net.stations[Int(index)].life)
    }
}
