import FreshetCore
import FreshetOverlay
import FreshetWire

/// Runs a tree's ``StreamNode`` on simulated sockets, in the order of the shipping driver.
final class SimulatedRunner: NodeRunner {
    private struct Datagram: ~Copyable {
        var packet: Packet
        let port: NodePort
        let sender: PeerAddress

        consuming func takePacket() -> Packet { packet }
    }

    var node: StreamNode
    let timeoutAdvice = ""
    let link: SimulatedCoordinatorLink
    private let output: HostOutput
    /// The sockets' receive buffers, which fill while the process is frozen.
    private var inbox = FixedRing<Datagram>(capacity: 2048)

    /// A member with `configuration` that runs at `location`.
    init(
        _ configuration: StreamNode.Configuration, link: SimulatedCoordinatorLink, location: SweepLocation,
        context: inout StageContext
    ) {
        self.link = link
        output = HostOutput(location.outbox, seededBug: .none, link: link, router: location.router)
        node = StreamNode(configuration, output: output, context: &context)
    }

    /// A datagram has reached the host.
    func enqueue(_ packet: consuming Packet, on channel: Channel, from sender: PeerAddress) {
        guard let port = output.port(of: channel), !inbox.isFull else { return }
        inbox.append(Datagram(packet: packet, port: port, sender: sender))
    }

    var nextDeadline: Instant? { node.nextDeadline }

    func withNode<Result>(_ body: (inout StreamNode) -> Result) -> Result { body(&node) }

    func run(into batch: inout PacketBatch, context: inout StageContext) throws(StageError) -> Bool {
        while let event = link.next() {
            node.receive(try CoordinatorEvent(event, routers: []), context: &context)
        }
        deliver(into: &batch)
        while batch.freeCount > 1, let datagram = inbox.popFirst() {
            let (port, sender) = (datagram.port, datagram.sender)
            node.receive(datagram.takePacket(), on: port, from: sender, context: &context)
            deliver(into: &batch)
        }
        context.isReadable = !inbox.isEmpty
        try node.advance(isDrained: inbox.isEmpty, context: &context)
        deliver(into: &batch)
        defer { node.hasNews = false }
        return node.hasNews
    }

    func finish(into batch: inout PacketBatch, context: inout StageContext) throws(StageError) -> Bool {
        _ = try run(into: &batch, context: &context)
        guard node.tree?.withdraw(context: &context) == true, !node.hasPacket else { return false }
        link.close()
        return true
    }

    private func deliver(into batch: inout PacketBatch) {
        while batch.freeCount > 1, let packet = node.nextPacket() { batch.append(packet) }
    }
}
