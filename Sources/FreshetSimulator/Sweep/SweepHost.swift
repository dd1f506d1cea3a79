import FreshetCore
import FreshetOverlay
import FreshetWire

/// What the hosts of one fault sweep share.
final class SweepState {
    let plan: SweepPlan
    let tcp: SimulatedTCP
    let checker: SweepChecker
    /// By host.
    let routers: [SweepRouter]

    init(_ plan: SweepPlan) {
        self.plan = plan
        tcp = SimulatedTCP(plan)
        checker = SweepChecker(plan, clock: tcp)
        routers = (0..<Int32(plan.hostCount)).map { [tcp] in SweepRouter(plan, host: $0, clock: tcp) }
    }

    /// True if a host on `segment` has joined the source's group. Routers forward it to no other segment.
    func hasGroupMember(on segment: Int32) -> Bool {
        routers.indices.contains { routers[$0].hasJoined(.media) && plan.segment(of: Int32($0)) == segment }
    }
}

/// Where a process of a fault sweep runs.
struct SweepLocation {
    let sweep: SweepState
    let host: Int32
    let outbox: Outbox
    private let blueprint: HostBlueprint

    init(_ sweep: SweepState, host: Int32, outbox: Outbox, blueprint: HostBlueprint) {
        (self.sweep, self.host, self.outbox, self.blueprint) = (sweep, host, outbox, blueprint)
    }

    var router: SweepRouter { sweep.routers[Int(host)] }

    /// Where this host sees the socket for `channel` on `other`; by default its own.
    func address(_ channel: Channel, of other: Int32? = nil) -> PeerAddress {
        router.address(channel, of: other ?? host)
    }

    /// The source's sender to the group. It keeps no history, since members of a tree send it no NACKs.
    func groupSender(random: PRNG) -> SimulatedSender {
        let group = SenderDestination(SimulatedAddress.group(path: 0, .media))
        return SimulatedSender(
            SenderConfiguration(destinations: [group], repair: nil), blueprint, outbox: outbox, random: random
        )
    }

    /// A member of the tree on this host that takes `childCount` children, or by default as many as it is given.
    func member(childCount: Int?) -> TreePath.Configuration {
        var tree = TreePath.Configuration()
        (tree.node.join.stream, tree.node.join.addresses) = (CoordinatorPlan.stream, [address(.tree)])
        (tree.node.join.childLimit, tree.node.join.forwards) = (UInt32(childCount ?? 0), childCount != 0)
        if let site = sweep.plan.site(of: host), site.hasNAT || site.upstream != nil {
            tree.node.coordinator = address(.tree, of: sweep.plan.coordinatorHost)
        }
        // The defaults reserve memory for a thousand children, and for a much faster stream.
        (tree.repair.latency, tree.repair.childLimit, tree.repair.packetLimit) = (
            sweep.plan.latency, sweep.plan.branches == nil ? 64 : 128, 1024
        )
        return tree
    }
}

/// A program on a host of a fault sweep. Instants are those of the host's clock.
protocol SweepProcess: AnyObject {
    /// Its node in the tree, to which datagrams go.
    var runner: SimulatedRunner? { get }
    /// When ``run(now:)`` is due.
    var nextDeadline: Instant? { get }
    /// Does all there is to do; false when the program has exited.
    func run(now: Instant) -> Bool
    /// Its user asks it to end.
    func stop()
}

/// Starts, stops, kills and freezes the process on one host, as the plan says. One that exits is started again.
struct SweepHost: Host, ~Copyable {
    /// After so long a viewer that has exited is started again.
    private static let restartDelay = Nanoseconds.seconds(1)

    private let location: SweepLocation
    private var process: (any SweepProcess)?
    private var random: PRNG
    /// When the process is started, by the world's clock.
    private var startDeadline: Instant?
    private var fault: SweepPlan.Fault.Kind?
    private var changeDeadline: Instant?
    /// When the last run ends, or viewers that stay are stopped.
    private var stopDeadline: Instant?
    private var inspectionDeadline: Instant?
    /// The host's clock less the world's.
    private let offset: Nanoseconds

    init(_ blueprint: HostBlueprint, host: Int32, life: Int32, _ hostContext: inout HostContext) {
        guard let sweep = blueprint.sweep else { preconditionFailure("a sweep's host needs a sweep") }
        let plan = sweep.plan
        location = SweepLocation(sweep, host: host, outbox: hostContext.outbox, blueprint: blueprint)
        random = blueprint.random(host: host, life: life)
        offset = hostContext.now - hostContext.checkers.now
        changeDeadline = plan.nextChange(of: host, after: .zero)
        switch host {
        case SweepPlan.source: (startDeadline, stopDeadline) = (plan.sourceStartsAt, plan.end)
        case SweepPlan.coordinator: startDeadline = plan.hasOwnCoordinator ? nil : .zero
        case SweepPlan.player: inspectionDeadline = .zero
        case SweepPlan.scaler: startDeadline = plan.hasRenditions ? .zero : nil
        default:
            let viewer = plan.viewers[Int(host - SweepPlan.firstViewer)]
            (startDeadline, stopDeadline) = (viewer.joinsAt, viewer.stays ? plan.end + .seconds(10) : nil)
        }
    }

    mutating func receive(
        _ cargo: borrowing Cargo, from sender: PeerAddress, _ hostContext: inout HostContext
    ) {
        if location.host == SweepPlan.player, cargo.channel == .island {
            location.sweep.tcp.now = hostContext.checkers.now
            location.sweep.checker.noteIsland(cargo.packet.bytes)
        }
        if cargo.channel == .tree, location.host == location.sweep.plan.coordinatorHost,
            location.sweep.routers[Int(cargo.sender)].reflectsProbePacket(
                cargo.packet.bytes, arrival: hostContext.now)
        {
            return hostContext.outbox.wakeUps.append(
                (cargo.sender, hostContext.checkers.now + .milliseconds(10)))
        }
        guard let runner = process?.runner, cargo.channel != .tree || location.router.admits(cargo.sender)
        else {
            return
        }
        let packet = hostContext.outbox.packet(of: cargo.packet.bytes)
        packet.info.arrival = hostContext.now
        runner.enqueue(
            packet, on: cargo.channel,
            from: cargo.channel == .tree ? location.address(.tree, of: cargo.sender) : sender)
        advance(&hostContext)
    }

    mutating func advance(_ hostContext: inout HostContext) {
        let (sweep, now) = (location.sweep, hostContext.checkers.now)
        sweep.tcp.now = now
        sweep.tcp.deliver(at: location.host)
        if let due = changeDeadline, due <= now { change(now: now) }
        if let due = startDeadline, due <= now, process == nil, fault != .kill, fault != .stop {
            start(now: hostContext.now)
        }
        if let due = stopDeadline, due <= now {
            stopDeadline = nil
            process?.stop()
        }
        if fault != .freeze, process?.run(now: hostContext.now) == false { exit(now: now) }
        while let (bytes, sender) = location.router.reflections.popLast() {
            let packet = hostContext.outbox.packet(of: bytes.span.bytes)
            packet.info.arrival = hostContext.now
            process?.runner?.enqueue(packet, on: .tree, from: sender)
            sweep.tcp.wakeUps.append((location.host, now + .milliseconds(20)))
        }
        if let due = inspectionDeadline, due <= now {
            inspectionDeadline = now + .milliseconds(500)
            sweep.checker.inspect()
        }
        hostContext.outbox.wakeUps += sweep.tcp.wakeUps
        sweep.tcp.wakeUps.removeAll(keepingCapacity: true)
        if let found = sweep.checker.violation {
            hostContext.checkers.fail(found.invariant, found.host, found.detail)
        }
    }

    private mutating func change(now: Instant) {
        let plan = location.sweep.plan
        (fault, changeDeadline) = (
            plan.fault(of: location.host, at: now), plan.nextChange(of: location.host, after: now)
        )
        if fault == .stop { process?.stop() }
        if fault == .kill, process != nil { exit(now: now) }
    }

    private mutating func start(now: Instant) {
        let seed = PRNG(seed: random.next())
        startDeadline = nil
        switch location.host {
        case SweepPlan.source: process = SweepSource(location, random: seed, now: now)
        case SweepPlan.coordinator: process = SweepCoordinator(location, random: seed, now: now)
        case SweepPlan.scaler: process = SweepRenditionSource(location, random: seed, now: now)
        default: process = SweepViewer(location, random: seed, now: now)
        }
    }

    private mutating func exit(now: Instant) {
        process = nil
        location.router.joinedPorts = []
        location.sweep.tcp.closeAll(of: location.host)
        let delay = location.host >= SweepPlan.firstViewer ? SweepHost.restartDelay : .milliseconds(10)
        if now + delay < location.sweep.plan.end { startDeadline = now + delay }
    }

    mutating func standing(at now: Instant) -> HostStanding {
        let mayStart = process == nil && fault != .kill && fault != .stop
        var due = earliest(
            earliest(mayStart ? startDeadline : nil, stopDeadline),
            earliest(changeDeadline, inspectionDeadline))
        due = earliest(due, location.sweep.tcp.nextArrival(at: location.host)).map { $0 + offset }
        return HostStanding(
            deadline: earliest(due, fault == .freeze ? nil : process?.nextDeadline), isQuiet: false)
    }

    mutating func finish(_ hostContext: inout HostContext) {
        guard location.host >= SweepPlan.firstViewer, process != nil else { return }
        hostContext.checkers.fail(.ending, location.host, "it still runs 20 s after the end of the stream")
    }

    // A sweep's hosts have their own connections, and never sleep.
    mutating func receive(_ event: CoordinatorEvent, _ hostContext: inout HostContext) {}
    mutating func catchUp(_ slept: Slept, _ hostContext: inout HostContext) {}
    mutating func glance() -> Bool { false }
    mutating func glance(at request: HeardRequest) -> Bool { false }
}
