internal import FreshetCore
internal import FreshetWire

/// A member's part in probes, in the tree of a scaled rendition: it probes its own downlink, and answers its children.
final class PaddingExchange {
    /// The most packets for one request. With 50 requests a second, a probe reaches 48 Mbit/s.
    static let burstLimit = 100
    /// A parent answers one child at a time, for so long at most.
    private static let turnLimit = Nanoseconds.seconds(4)
    /// Then that child must wait for so long.
    private static let restInterval = Nanoseconds.seconds(1)

    /// The member's own probe, once there was one.
    private(set) var probe: DownlinkProbe?
    private let output: any NodeOutput
    private var buffer = DatagramBuffer()
    private var turn: (link: Int, start: Instant, lastRequest: Instant)?
    private var requests = RateLimit(interval: .milliseconds(15), burst: 4)

    init(output: any NodeOutput) { self.output = output }

    /// Begins to probe whether `kilobits` a second more would arrive.
    func startProbe(kilobits: Int, now: Instant) {
        probe = DownlinkProbe(packetsPerSecond: kilobits * 125 / PaddingMessage.answerByteCount, now: now)
    }

    func cancelProbe() { probe = nil }

    /// Sends the request that is due.
    func advance(_ node: borrowing TreeNode, now: Instant) {
        guard let count = probe?.advance(to: now), count > 0, let link = node.stripes.first?.parent,
            link >= 0,
            let token = node.links[link]?.up?.token
        else { return }
        let stamp = UInt64(bitPattern: now.nanoseconds)
        send(PaddingMessage(token: token, stamp: stamp, count: UInt8(count)), times: 1, on: link, of: node)
    }

    /// Takes `packet` if it is a padding message, and returns whether it is.
    func read(_ packet: borrowing Packet, from sender: PeerAddress, _ node: borrowing TreeNode, now: Instant)
        -> Bool
    {
        guard var message = PaddingMessage(in: packet.bytes) else { return false }
        guard let link = node.link(to: sender) else { return true }
        if message.count == 0, message.token == node.links[link]?.up?.token {
            let time = Instant(nanoseconds: Int64(bitPattern: message.stamp))
            probe?.noteAnswer(to: time, arrival: packet.info.arrival)
        } else if message.count > 0, let down = node.links[link]?.down, down.token == message.token,
            !down.stripes.isEmpty, mayAnswer(link, now: now)
        {
            let count = min(Int(message.count), PaddingExchange.burstLimit)
            message.count = 0
            send(message, times: count, on: link, of: node)
        }
        return true
    }

    private func mayAnswer(_ link: Int, now: Instant) -> Bool {
        if let turn, turn.link == link, now - turn.lastRequest < PaddingExchange.restInterval {
            guard now - turn.start < PaddingExchange.turnLimit else { return false }
            self.turn?.lastRequest = now
        } else {
            if let turn, now - turn.lastRequest < .milliseconds(300) { return false }
            turn = (link, now, now)
        }
        return requests.take(at: now)
    }

    private func send(_ message: PaddingMessage, times: Int, on link: Int, of node: borrowing TreeNode) {
        guard let address = node.address(of: link) else { return }
        let ssrc = node.epoch
        let count = buffer.write { message.write(into: &$0, ssrc: ssrc) }
        buffer.read(count) { bytes in
            for _ in 0..<times { output.send(bytes, from: .tree, to: address) }
        }
    }
}
