import FreshetCore
import FreshetCoordinator
import FreshetOverlay
import FreshetWire

/// The shipping access check, coordinator and directory of caches, behind a simulated port. Each start has the same key,
/// as after a restart or a takeover.
final class SweepCoordinator: SweepProcess {
    let stream: CoordinatedStream
    /// The tree of the scaled rendition, where there is one.
    private let scaled: CoordinatedStream?
    private var ladder = (renditions: RenditionLadder(), deadline: Instant.zero)
    private let location: SweepLocation
    private let port: SimulatedPort
    private let access: AccessControl
    private var isStopping = false

    init(_ location: SweepLocation, random: PRNG, now: Instant) {
        let (plan, tcp) = (location.sweep.plan, location.sweep.tcp)
        var configuration = CoordinatorConfiguration()
        (configuration.stream, configuration.sourceToken) = (CoordinatorPlan.stream, SweepTokens.source)
        (configuration.stripeCount, configuration.awaitsNextStream) = (
            plan.stripeCount, !plan.hasOwnCoordinator
        )
        configuration.hasParity = plan.hasFEC
        configuration.mirrorPorts = plan.hasReflectors ? SweepRouter.reflectorPorts : []
        configuration.mirrorKey = SweepRouter.reflectorKey
        configuration.firstEra = 1 + UInt32(tcp.now.nanoseconds / 60_000_000_000)
        stream = CoordinatedStream(
            name: CoordinatorPlan.stream,
            Coordinator(configuration: configuration, key: SipKey(low: 3, high: 4), random: random))
        configuration.stream = SweepRenditionSource.rendition.tree(of: CoordinatorPlan.stream)
        scaled =
            plan.hasRenditions
            ? CoordinatedStream(
                name: configuration.stream,
                Coordinator(
                    configuration: configuration, key: SipKey(low: 3, high: 4), random: random.split(by: 1)))
            : nil
        self.location = location
        port = SimulatedPort(tcp, host: location.host, .coordinator)
        access = AccessControl(
            fixedToken: "", requiresToken: plan.hasTokens, tokens: SweepTokens(network: tcp))
        location.sweep.checker.coordinator = self
    }

    var runner: SimulatedRunner? { nil }
    private(set) var nextDeadline: Instant?

    func stop() { isStopping = true }

    func run(now: Instant) -> Bool {
        if isStopping { return false }
        if scaled != nil, ladder.deadline <= now {
            ladder.renditions.update(trees, now: now)
            ladder.deadline = now + RenditionLadder.interval
        }
        for tree in trees where tree.coordinator.nextDeadline ?? .distantFuture <= now {
            tree.coordinator.advance(to: now)
        }
        drain(now: now)
        while let event = port.next() {
            if case .message(let number, let text) = event { take(text, from: number, now: now) }
            if case .closed(let number) = event { tree(of: number).disconnected(number, now: now) }
            drain(now: now)
        }
        nextDeadline = trees.reduce(scaled == nil ? nil : ladder.deadline) {
            earliest($0, $1.coordinator.nextDeadline)
        }
        .map { max($0, now + .milliseconds(1)) }
        return true
    }

    private var trees: [CoordinatedStream] { scaled.map { [stream, $0] } ?? [stream] }

    private func tree(of connection: UInt32) -> CoordinatedStream {
        scaled?.connections.contains(connection) == true ? scaled ?? stream : stream
    }

    private func take(_ text: [UInt8], from number: UInt32, now: Instant) {
        guard let host = port.remoteHost(of: number) else { return }
        let observed = location.address(.control, of: host)
        var stream = tree(of: number)
        if stream.directory.clients[number] != nil, let message = try? DirectoryMessage.parse(text.span.bytes)
        {
            return stream.receive(message, from: number, now: now)
        }
        guard let message = try? ControlMessage(parsing: text.span.bytes) else {
            return location.sweep.checker.fail(.content, host, "the coordinator cannot read its message")
        }
        guard case .join(var join) = message else {
            return stream.coordinator.receive(message, from: number, observed: observed, now: now)
        }
        stream = trees.first { $0.name == join.stream } ?? stream
        if let reason = access.refusal(of: &join, to: stream) {
            location.sweep.checker.noteRefusal(of: host, reason)
            port.send(ControlMessage.leave(LeaveMessage(reason: reason)).text, to: number)
            return port.refuse(number, because: reason)
        }
        if let welcome = stream.admit(join, on: number, observed: observed, now: now) {
            port.send(ControlMessage.welcome(welcome).text, to: number)
        }
    }

    private func drain(now: Instant) { for tree in trees { drain(tree, now: now) } }

    private func drain(_ stream: CoordinatedStream, now: Instant) {
        for (number, message) in stream.takeDirectoryOutput(now: now) {
            port.send(DirectoryMessage.holders(message).text, to: number)
        }
        while let output = stream.coordinator.nextMessage() {
            if !output.closes || output.isFinal { port.send(output.message.text, to: output.connection) }
            guard output.closes, case .leave(let leave) = output.message else { continue }
            port.close(output.connection, reason: leave.reason, isRefusal: output.isFinal)
        }
    }
}
