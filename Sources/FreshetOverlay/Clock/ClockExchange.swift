internal import FreshetCore
internal import FreshetWire

/// A node's part in passing the source's clock downstream: it asks its parent or its source, and answers its children.
/// Nothing is sent unless a jitter buffer with a `delay`, here or further down, needs the clock.
final class ClockExchange {
    /// A scaled rendition that seems further behind has another timeline than the source.
    private static let lagLimit = Nanoseconds.seconds(5)

    private var responder = ClockResponder()
    private var requester = ClockRequester()
    private let output: any NodeOutput
    private lazy var buffer = DatagramBuffer()

    init(output: any NodeOutput) { self.output = output }

    /// A tree's source sends a packet with `info`. A scaled rendition leaves later, by the time of its encoding. Its clock
    /// is when the unscaled stream has had the same timestamps, so that the viewers of all renditions agree.
    @inline(__always)
    func noteDeparture(_ info: PacketInfo, isScaled: Bool, context: inout StageContext) {
        guard context.now < context.shared.sourceClockDemand else { return }
        var info = info
        let reference = MediaTime(
            ticks: info.mediaTime.ticks - (context.shared.smoothingDelays[info.ssrc] ?? 0))
        if info.flags.contains(.hasMediaTime), !isScaled {
            context.shared.sourceDeparture = (reference, context.now)
        } else if info.flags.contains(.hasMediaTime), let source = context.shared.sourceDeparture {
            let lag = context.now - source.instant + source.reference.since(reference)
            if abs(lag.count) < ClockExchange.lagLimit.count {
                info.rtpTimestamp &+= UInt32(truncatingIfNeeded: lag.count * 9 / 100_000)
            }
        }
        responder.noteDeparture(info, now: context.now)
    }

    /// Asks the parent of the first stripe, if a request is due.
    func ask(_ node: borrowing TreeNode, now: Instant) {
        guard let link = node.stripes.first?.parent, link >= 0, let token = node.links[link]?.up?.token,
            let address = node.address(of: link),
            let request = requester.request(ssrc: node.epoch, token: token, now: now)
        else { return }
        send(request, from: .tree, to: address)
    }

    /// Asks the source of the stream `ssrc`, by the first path that has its reports, if a request is due.
    func ask(_ direct: borrowing DirectPaths, ssrc: UInt32, now: Instant) {
        for index in 0..<direct.paths.count {
            guard let address = direct.paths[index].sourceControl, direct.paths[index].goesOn(now) else {
                continue
            }
            guard let request = requester.request(ssrc: ssrc, token: 0, now: now) else { return }
            return send(
                request, from: direct.paths[index].group == nil ? .control(index) : .member(index),
                to: address)
        }
    }

    /// Takes `packet`, which has come to the tree's socket, if it is a clock message. Returns whether it is.
    func read(
        _ packet: borrowing Packet, from sender: PeerAddress, _ node: borrowing TreeNode,
        context: inout StageContext
    ) -> Bool {
        guard let message = ClockMessage(in: packet.bytes) else { return false }
        guard let link = node.link(to: sender) else { return true }
        if message.timestamp != nil {
            if message.token == node.links[link]?.up?.token {
                take(message, packet.info.arrival, context: &context)
            }
        } else if message.token == node.links[link]?.down?.token,
            let answer = responder.answer(message, arrival: packet.info.arrival, context: &context)
        {
            send(answer, from: .tree, to: sender)
        }
        return true
    }

    /// The same for RTCP of a direct `path`.
    func read(
        _ packet: borrowing Packet, from sender: PeerAddress, _ path: borrowing DirectPath,
        context: inout StageContext
    ) -> Bool {
        guard let message = ClockMessage(in: packet.bytes) else { return false }
        if sender == path.sourceControl { take(message, packet.info.arrival, context: &context) }
        return true
    }

    private func take(_ answer: ClockMessage, _ arrival: Instant, context: inout StageContext) {
        requester.take(answer, arrival: arrival)
        if let reading = requester.reading { context.shared.sourceClock = reading }
    }

    private func send(_ message: ClockMessage, from port: NodePort, to address: PeerAddress) {
        let count = buffer.write { message.write(into: &$0) }
        buffer.read(count) { output.send($0, from: port, to: address) }
    }
}
