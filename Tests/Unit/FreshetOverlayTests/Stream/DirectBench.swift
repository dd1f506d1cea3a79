import FreshetCore
import FreshetOverlay
import FreshetWire

/// One node with direct paths, configured as the commands do it, and its senders, in virtual time.
final class DirectBench {
    /// Sends a packet every 10 ms while it is on.
    final class Sender {
        var address: PeerAddress
        var ssrc: UInt32
        var path = 0
        var sequence = 0
        var timestamp: UInt32 = 0
        var isOn = true
        /// Its packets do not arrive.
        var isCut = false
        var sentCount = 0
        /// Makes the datagram of an RTP packet.
        var encode: ([UInt8]) -> [UInt8] = { $0 }

        init(port: UInt16, ssrc: UInt32) {
            address = PeerAddress(v4: 0xC000_0201, port: port)
            self.ssrc = ssrc
        }

        /// `count` packets go by, in as many periods.
        func skip(_ count: Int) {
            sequence += count
            sentCount += count
            timestamp &+= UInt32(truncatingIfNeeded: count * 900)
        }
    }

    let host: NodeBench.Host
    private var senders: [Sender] = []
    private(set) var events: [StageEvent] = []

    init(pathCount: Int = 1, seed: UInt32 = 1, _ change: (inout StreamNode.Configuration) -> Void = { _ in })
    {
        var configuration = StreamNode.Configuration()
        configuration.decodesFEC = false
        configuration.detectsFormat = true
        configuration.probation = 16
        var path = DirectPath.Configuration(address: NodeBench.group)
        path.group = GroupPath.Configuration(control: NodeBench.groupControl)
        configuration.paths = Array(repeating: path, count: pathCount)
        change(&configuration)
        host = NodeBench.Host(configuration, at: PeerAddress(v4: seed, port: 1), now: .zero + .seconds(10))
    }

    var delivered: [PacketInfo] { host.delivered }
    var hasEnded: Bool { host.node.hasEnded }
    /// The SSRC of each run of packets that was delivered.
    var sources: [UInt32] {
        delivered.indices.filter { $0 == 0 || delivered[$0].epoch != delivered[$0 - 1].epoch }.map {
            delivered[$0].ssrc
        }
    }

    func count(_ counter: Counter) -> Int { host.count(counter) }

    @discardableResult
    func add(ssrc: UInt32, path: Int = 0) -> Sender {
        let sender = Sender(port: 4000 + UInt16(senders.count), ssrc: ssrc)
        sender.path = path
        senders.append(sender)
        return sender
    }

    /// Lets `count` periods of 10 ms pass.
    func run(_ count: Int) throws {
        for _ in 0..<count {
            host.context.now = host.context.now + .milliseconds(10)
            for sender in senders where sender.isOn { send(sender) }
            try host.node.advance(context: &host.context)
            while let packet = host.node.nextPacket() { host.delivered.append(packet.info) }
            while let event = host.context.events.popFirst() { events.append(event) }
        }
    }

    /// Nothing arrives for `count` periods, while `sender` goes on.
    func outage(of sender: Sender, _ count: Int) {
        sender.skip(count)
        host.context.now = host.context.now + .milliseconds(10 * Int64(count))
    }

    func report(_ sender: Sender, isBye: Bool = false) {
        let report = ControlDatagram(
            ssrc: sender.ssrc, highest: Int64(sender.sequence - 1), count: UInt64(sender.sentCount),
            retransmits: true, isBye: isBye)
        host.receive(report.bytes, on: .control(sender.path), from: sender.address)
        if isBye { sender.isOn = false }
    }

    private static let template = rtp(0)

    private func send(_ sender: Sender) {
        var bytes = DirectBench.template
        do {
            var span = bytes.mutableSpan
            var raw = span.mutableBytes
            RTPHeader.write(
                sequenceNumber: UInt16(truncatingIfNeeded: sender.sequence), timestamp: sender.timestamp,
                ssrc: sender.ssrc, into: &raw)
        }
        if !sender.isCut { host.receive(sender.encode(bytes), on: .media(sender.path), from: sender.address) }
        sender.skip(1)
    }
}
