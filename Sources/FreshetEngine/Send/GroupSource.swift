internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// A sender's part in the repair of one group that it sends to: hears what members ask each other and answers what
/// nobody near them can, once for all.
final class GroupSource {
    /// Bytes of the ear's receive buffer: the system's usual.
    private static let bufferByteCount = 212_992

    @exclusivity(unchecked) private var link: GroupLink
    /// The group's RTCP address, and the name of its interface where one was given.
    private let control: SocketAddress
    private let interfaceName: String?
    /// Hears the group's control port.
    private let ear: ControlPort
    /// The control port that it speaks from, by its index.
    let index: Int
    /// A packet has gone: there is a stream to speak of. Its SSRC may be any, 0 too.
    @exclusivity(unchecked) private var hasBegun = false
    @exclusivity(unchecked) private var stream = StreamIdentity()

    /// The source of the group that `request` names, speaking from control port `index`.
    init(
        _ request: DestinationRequest, _ history: HistoryOptions, index: Int, random: inout PRNG
    ) throws(SystemCallError) {
        var configuration = GroupConfiguration(
            ssrc: UInt32(truncatingIfNeeded: random.next()) & ~1, mediaSSRC: 0, latency: history.duration)
        configuration.role = .source
        configuration.assumeSmallGroup(latency: GroupLink.assumedLatency)
        configuration.historyDuration = history.duration
        configuration.historyCapacity = HistoryOptions.groupPacketLimit
        configuration.repairPerMille = history.budgetPercent * 10
        let control = request.url.controlAddress ?? request.url.address
        let name = request.url.interface ?? request.interface
        let interface = try name.map { (name) throws(SystemCallError) in try NetworkInterface.named(name) }
        // A membership of its own group for all sources would have the kernel copy each packet of the stream back to
        // this host, for nobody. Members on this host therefore tell its source alone, too (``GroupPath``).
        let way = interface ?? NetworkInterface.sending(to: control)
        let own = way.flatMap { $0.isLoopback ? nil : $0.address(of: control.family) }
        ear = ControlPort(
            try ListeningSocket(
                control, interface: name, source: nil, except: own,
                bufferByteCount: GroupSource.bufferByteCount))
        self.index = index
        self.control = control
        interfaceName = interface?.name
        link = GroupLink(
            configuration, media: request.url.address.peerAddress, control: control.peerAddress,
            random: &random)
        link.host = NetworkInterface.host(on: interface, towards: control)
    }

    /// What becomes readable with what members say.
    var descriptor: Int32 { ear.number }
    /// When it wants to be run next.
    var deadline: Instant? { hasBegun ? link.deadline : nil }

    /// A packet has gone; true when it is the first of a stream, and the node has not begun to speak.
    @inline(__always)
    func note(_ packet: borrowing Packet, now: Instant) -> Bool {
        let isFirst = stream != StreamIdentity(packet.info) || !hasBegun
        if isFirst {
            hasBegun = true
            stream = StreamIdentity(packet.info)
            link.node.restart(mediaSSRC: stream.ssrc)
        }
        link.node.note(packet, now: now)
        return isFirst
    }

    /// True for retransmissions, and for this sender's own reports: a group that loops back is heard by its source too.
    func ignores(_ bytes: RawSpan) -> Bool {
        if bytes.byteCount >= 8, bytes.uint32(at: 4) == stream.ssrc { return true }
        return GroupRetransmission.packet(in: bytes) != nil
    }

    /// A member said something, to the group or to the source alone.
    func read(_ bytes: RawSpan, from member: SocketAddress, now: Instant) {
        link.read(bytes, from: member.peerAddress, isFromSource: false, now: now)
    }

    /// Hears what members say to the group; see ``ControlPort/read(limit:context:_:)``.
    func hear(
        limit: Int, context: inout StageContext,
        _ take: (borrowing Packet, SocketAddress, Instant, inout StageContext) -> Void
    ) -> Bool { ear.read(limit: limit, context: &context, take) }

    /// Interfaces or addresses have changed: joins again where the membership has gone.
    func confirm() {
        ear.confirm()
        let interface = interfaceName.flatMap { try? NetworkInterface.named($0) }
        if interfaceName == nil || interface != nil {
            link.host = NetworkInterface.host(on: interface, towards: control)
        }
    }

    /// Sends what is due.
    func run(_ destinations: borrowing DestinationSet, context: inout StageContext) {
        guard hasBegun else { return }
        let channel = destinations.channel(index)
        let scope = control.scope
        link.run(describing: { SocketAddress($0).description }, context: &context) { kind, bytes, peer in
            let address = SocketAddress(peer, scope: scope)
            switch kind {
            case .repair, .segmentRepair: channel.sendMedia(bytes, to: address)
            case .control, .segmentControl: channel.control.send(bytes, to: address)
            }
        }
    }
}
