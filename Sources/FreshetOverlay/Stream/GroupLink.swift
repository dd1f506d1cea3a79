package import FreshetCore
package import FreshetWire

/// Connects a ``GroupRepair`` to addresses: which peer number stands for which sender, and where each datagram goes.
package struct GroupLink: ~Copyable {
    /// What a datagram is, and so by which socket it leaves.
    package enum Kind {
        /// RTCP for the whole group, or for one peer.
        case control
        /// RTCP for this segment only.
        case segmentControl
        /// A retransmission for the whole group.
        case repair
        /// A retransmission for this segment only.
        case segmentRepair
    }

    /// The most peers known at once; beyond, each new one takes the number of an old one.
    static let peerLimit = 4096

    /// What a source takes the latency of its members to be: they do not report it.
    package static let assumedLatency = Nanoseconds.milliseconds(200)

    /// The rules of repair.
    package var node: GroupRepair
    /// The prefixes of the group's interface. Without any, every sender counts as a neighbour.
    package var prefixes: [AddressPrefix] = []
    /// The group's RTCP address.
    let control: PeerAddress
    private let media: PeerAddress
    private var numbers: [PeerAddress: UInt32] = [:]
    private var addresses: [PeerAddress] = []
    /// Whose number goes next when all are taken.
    private var oldest = 0
    private var buffer = DatagramBuffer()
    private var hasUsedMediaPort = false
    private var hasReportedDeadPath = false
    /// How many refusals are in the counters already.
    private var countedRefusals: UInt64 = 0

    /// A node of the group with these addresses.
    package init(
        _ configuration: GroupConfiguration, media: PeerAddress, control: PeerAddress, random: inout PRNG
    ) {
        node = GroupRepair(configuration, random: random.split(by: 3))
        self.media = media
        self.control = control
    }

    /// True for a sender on this host's link.
    package func isNear(_ sender: PeerAddress) -> Bool {
        prefixes.isEmpty || prefixes.contains { $0.contains(sender) }
    }

    /// When the node wants to be run next.
    package var deadline: Instant? { node.hasWork ? .zero : node.nextDeadline }

    /// RTCP came from `sender`; `isFromSource` when that is where the media comes from.
    package mutating func read(_ bytes: RawSpan, from sender: PeerAddress, isFromSource: Bool, now: Instant) {
        let (peer, isLocal) = (peer(sender), isNear(sender))
        node.read(bytes, from: peer, isLocal: isLocal, isFromSource: isFromSource, now: now)
    }

    /// Does what ``read(_:from:isFromSource:now:)`` does with the datagram from `sender` that `request` was read from.
    package mutating func hear(_ request: HeardRequest, from sender: PeerAddress, now: Instant) {
        var request = request
        request.origin.peer = peer(sender)
        node.hear(request, now: now)
    }

    /// The number by which the node knows `address`.
    package mutating func peer(_ address: PeerAddress) -> Peer {
        if let number = numbers[address] { return Peer(number) }
        var index = addresses.count
        if index < GroupLink.peerLimit {
            addresses.append(address)
        } else {
            // A flood of addresses must not displace those that the node sends to.
            while node.speaks(to: Peer(UInt32(oldest))) { oldest = (oldest + 1) % GroupLink.peerLimit }
            index = oldest
            oldest = (oldest + 1) % GroupLink.peerLimit
            numbers[addresses[index]] = nil
            addresses[index] = address
        }
        numbers[address] = UInt32(index)
        return Peer(UInt32(index))
    }

    /// Sends what is due by `send`. `describe` names an address in a notice.
    package mutating func run(
        describing describe: (PeerAddress) -> String = { $0.description }, context: inout StageContext,
        send: (Kind, RawSpan, PeerAddress) -> Void
    ) {
        let (now, hadUsedMediaPort) = (context.now, hasUsedMediaPort)
        node.advance(to: now)
        while let transmit = buffer.write({ node.nextTransmit(into: &$0, now: now) }) {
            buffer.read(transmit.byteCount) {
                context.counters.add(.requestsOut, ifRequest: $0)
                route($0, to: transmit.destination, now: now, send)
            }
        }
        while let repair = node.nextRepair(pool: context.pool, now: now) {
            // Members listen at the group's address only: what is for one goes to its segment.
            let (kind, port): (Kind, _) = (
                repair.destination == .group ? .repair : .segmentRepair, repair.port
            )
            retransmit(repair.takePacket(), kind, port, counters: &context.counters, send)
        }
        let refusals = node.counts.refused &+ node.counts.overLimit &+ node.counts.ignored
        context.counters.add(.requestsRefused, Int(refusals &- countedRefusals))
        countedRefusals = refusals
        if !hasReportedDeadPath, node.feedbackPath.isDead, let source = sourceAddress {
            hasReportedDeadPath = true
            context.report(
                .notice(
                    "the source at \(describe(source)) answers no NACK, so it retransmits nothing; "
                        + "let UDP from this host reach it, or send with FEC, such as --fec rlc:20%"))
        }
        guard hasUsedMediaPort, !hadUsedMediaPort else { return }
        context.report(
            .notice(
                "a receiver of \(describe(media)) takes retransmissions only on the media port, where they can "
                    + "disturb other players; update it, or run it with --repair off"))
    }

    private var sourceAddress: PeerAddress? { node.source.flatMap { address(of: .peer($0)) } }

    /// Sends a control datagram. One that a member has for the group takes the way that its ``FeedbackPath`` says.
    private func route(
        _ bytes: RawSpan, to destination: Destination, now: Instant,
        _ send: (Kind, RawSpan, PeerAddress) -> Void
    ) {
        let route = destination == .group ? node.feedbackPath.route(at: now) : .group
        guard route != .group, let source = sourceAddress else {
            guard let address = address(of: destination) else { return }
            return send(destination == .segment ? .segmentControl : .control, bytes, address)
        }
        send(.control, bytes, source)
        if route == .both {
            send(.control, bytes, control)
        } else if node.hasLocalRepairer {
            // It suppresses the neighbours' NACKs sooner than the confirmation would.
            send(.segmentControl, bytes, control)
        }
    }

    /// A function of its own: in the loop the compiler puts each packet on the heap.
    private mutating func retransmit(
        _ packet: borrowing Packet, _ kind: Kind, _ port: RetransmissionPort, counters: inout Counters,
        _ send: (Kind, RawSpan, PeerAddress) -> Void
    ) {
        counters.add(.repairsOut)
        counters.add(.repairBytesOut, packet.byteCount)
        let ssrc = node.configuration.ssrc
        if port == .controlInHalves {
            for index in 0..<2 {
                let count = buffer.write {
                    RetransmissionHalf.write(packet.bytes, isSecond: index == 1, from: ssrc, into: &$0)
                }
                if let count { buffer.read(count) { send(kind, $0, control) } }
            }
            return
        }
        if port == .control,
            let count = buffer.write({ GroupRetransmission.write(packet.bytes, from: ssrc, into: &$0) })
        {
            return buffer.read(count) { send(kind, $0, control) }
        }
        hasUsedMediaPort = true
        send(kind, packet.bytes, media)
    }

    /// Where a datagram for `destination` goes.
    package func address(of destination: Destination) -> PeerAddress? {
        guard case .peer(let peer) = destination else { return control }
        return peer.number < addresses.count ? addresses[Int(peer.number)] : nil
    }
}

extension GroupConfiguration {
    /// Assumes a hundred members, near enough for repair within `latency`, until the first reports come a second or two
    /// after the start. A hundred times too few costs some tens of NACKs, once; too many, a start without repair.
    package mutating func assumeSmallGroup(latency: Nanoseconds) {
        groupSizeEstimate = 100
        groupRoundTrip = min(groupRoundTrip, max(.milliseconds(5), latency / 10))
    }
}
