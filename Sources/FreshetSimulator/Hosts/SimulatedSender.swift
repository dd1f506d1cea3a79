import FreshetCore
import FreshetOverlay
import FreshetWire

/// Runs a ``SenderNode`` on simulated sockets. Its channels are the source's paths.
final class SimulatedSender {
    /// Sends the media once on each path, to its group. Nothing is queued, and no send fails.
    private final class Output: SenderOutput {
        private let outbox: Outbox
        private let paths: [Int]

        init(_ outbox: Outbox, paths: [Int]) { (self.outbox, self.paths) = (outbox, paths) }

        func send(_ packets: borrowing PacketBatch, limit: Int, context: inout StageContext) -> Int {
            for index in 0..<limit {
                for path in paths { outbox.send(packets[index].share(), .media, to: .group(path: path)) }
            }
            return limit
        }

        func send(_ bytes: RawSpan, from socket: SenderSocket, of destination: Int, to address: PeerAddress) {
            guard let route = SimulatedAddress.route(to: address, isLocal: false) else { return }
            outbox.send(outbox.packet(of: bytes), route.channel, to: route.scope)
        }

        func drain(context: inout StageContext) -> Bool { true }
        func reportFailures(context: inout StageContext) {}
        func wallTime(at now: Instant) -> NTPTime { NTPTime(unixNanoseconds: now.nanoseconds) }
        func describe(_ address: PeerAddress, of destination: Int?) -> String { address.description }
    }

    private var node: SenderNode
    private var input = PacketBatch(capacity: 1)
    private let output: Output
    private var isEnding = false
    /// The node has finished, so a real sender would have exited.
    private(set) var isDone = false

    /// The sender of the source in `blueprint`.
    init(_ configuration: SenderConfiguration, _ blueprint: HostBlueprint, outbox: Outbox, random: PRNG) {
        var random = random
        let paths = blueprint.paths(of: blueprint.source)
        node = SenderNode(configuration, random: &random)
        output = Output(outbox, paths: paths)
        for path in paths {
            node.setLink([blueprint.link(of: blueprint.source, path: path)], channel: path)
        }
    }

    /// When ``advance(context:)`` is due.
    var nextDeadline: Instant? { isDone ? nil : node.nextDeadline }

    /// Sends the next packet of the stream.
    func send(_ packet: borrowing Packet, context: inout StageContext) {
        input.append(packet.share())
        // Only an output throws, and this one never does.
        try? node.send(&input, by: output, context: &context)
    }

    /// RTCP came.
    func receive(_ bytes: RawSpan, from sender: PeerAddress, context: inout StageContext) {
        if isDone { return }
        let path = PeerNumber.path(SimulatedAddress.peer(of: sender))
        node.receive(bytes, from: sender, channel: path, by: output, context: &context)
        advance(context: &context)
    }

    /// No more packets follow.
    func end() { isEnding = true }

    /// Sends what is due.
    func advance(context: inout StageContext) {
        if !isEnding { return node.advance(by: output, context: &context) }
        if !isDone { isDone = node.finish(by: output, context: &context) }
    }
}
