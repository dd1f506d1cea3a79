internal import FreshetCore
internal import FreshetWire

/// Retransmission to unicast and RIST destinations: connects a ``RepairSender`` to their addresses.
struct SenderUnicast: ~Copyable {
    /// Where the datagrams for one peer go.
    private struct Route {
        let destination: Int
        let media: PeerAddress
        /// Where the peer's last RTCP came from.
        var control: PeerAddress
    }

    /// False if only groups with members can send NACKs; they have their own histories.
    private let keepsPackets: Bool
    private var node: RepairSender
    private var peers: PeerTable
    /// By peer.
    private var routes: [Route]
    private var buffer = DatagramBuffer()

    init(_ destinations: [SenderDestination], _ configuration: RepairSender.Configuration, random: PRNG) {
        let served = destinations.enumerated().filter { $1.scheme != .udp }
        keepsPackets = destinations.contains(where: \.hasUnicastRepair)
        node = RepairSender(configuration, random: random)
        peers = PeerTable(
            served.map { .init(channel: $1.channel, address: $1.address, isGroup: $1.address.isMulticast) })
        routes = served.map { Route(destination: $0, media: $1.address, control: $1.address) }
    }

    /// When ``advance(by:context:)`` is due.
    var nextDeadline: Instant? { node.nextDeadline }

    /// True if RTCP has come for the destination at `address`.
    func hasHeard(_ address: PeerAddress) -> Bool { peers.hasHeard(address) }

    /// Keeps a packet that was sent.
    @inline(__always)
    mutating func note(_ packet: borrowing Packet, now: Instant) {
        if keepsPackets { node.note(packet, now: now) }
    }

    /// Gives `body` the newest packet, if it is still kept.
    func withLastPacket(_ body: (borrowing Packet) -> Void) {
        if let last = node.keptNumbers?.upperBound { _ = node.withKept(last, body) }
    }

    /// Reads RTCP that came on `channel`; false if `sender` belongs to no destination.
    mutating func receive(
        _ bytes: RawSpan, from sender: PeerAddress, channel: Int, by output: some SenderOutput, now: Instant
    ) -> Bool {
        guard let peer = peers.peer(of: sender, channel: channel) else { return false }
        routes[Int(peer.number)].control = sender
        node.read(bytes, from: peer, now: now)
        // Reply at once: the next datagram for this destination may come from another port.
        sendControl(by: output, now: now)
        return true
    }

    /// Sends the retransmissions and the RTCP that are due.
    mutating func advance(by output: some SenderOutput, context: inout StageContext) {
        if let deadline = node.nextDeadline, deadline <= context.now { node.advance(to: context.now) }
        while let repair = node.nextRepair(pool: context.pool, now: context.now) {
            let route = routes[Int(repair.peer.number)]
            context.counters.add(repair.isFEC ? .parityOut : .repairsOut)
            retransmit(repair.takePacket(), route, by: output, counters: &context.counters)
        }
        sendControl(by: output, now: context.now)
    }

    /// A function of its own: in the loop the compiler puts each packet on the heap.
    private func retransmit(
        _ packet: borrowing Packet, _ route: Route, by output: some SenderOutput, counters: inout Counters
    ) {
        output.send(packet.bytes, from: .media, of: route.destination, to: route.media)
        counters.add(.repairBytesOut, packet.byteCount)
    }

    private mutating func sendControl(by output: some SenderOutput, now: Instant) {
        while let transmit = buffer.write({ node.nextTransmit(into: &$0, now: now) }) {
            let route = routes[Int(transmit.peer.number)]
            buffer.read(transmit.byteCount) {
                output.send($0, from: .control, of: route.destination, to: route.control)
            }
        }
    }
}
