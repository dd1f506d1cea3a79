internal import FreshetCore
package import FreshetWire

/// A receiver's part in the repair of its multicast group: sends NACKs for what it misses, and retransmits for its
/// neighbours.
///
/// It sends from two sockets of its own, one with a hop limit of 1. The group's RTCP port may be shared by several
/// programs of this host, so a datagram for this member alone cannot be sent there.
package struct GroupPath: ~Copyable {
    /// What is known about the group beyond its media address.
    package struct Configuration {
        /// The group's RTCP address.
        package var control: PeerAddress
        /// This member hears only the source in the group, so NACKs go to that by unicast.
        package var isSourceSpecific = false
        /// The parameters of repair; `nil`: derived from the node's.
        package var repair: GroupConfiguration?

        /// An any-source group.
        package init(control: PeerAddress) { self.control = control }
    }

    /// The repair node and its peers.
    package var link: GroupLink
    /// Packets wait in the socket for longer than a neighbour would for a retransmission, so they are not cached.
    package var isReadRarely = false
    private var localSource = LocalSource(ownAddresses: [])
    private var halves = RetransmissionAssembler()
    private var consent: RepairConsent
    private let expectsRepair: Bool

    init(
        _ configuration: Configuration, media: PeerAddress, _ node: StreamNode.Configuration,
        random: inout PRNG
    ) {
        var repair = GroupConfiguration(
            ssrc: UInt32(truncatingIfNeeded: random.next()) & ~1, mediaSSRC: 0, latency: node.latency)
        repair.name = CanonicalName(String(random.next(), radix: 36))
        repair.assumeSmallGroup(latency: node.latency)
        if configuration.isSourceSpecific { repair.feedback = .unicast }
        repair.fallsBackToGroup = !media.isSourceSpecificGroup
        repair.gapCapacity = 1024
        if node.repair == .digest { repair.feedback = .digest }
        if node.repair == .designated {
            repair.role = .designatedReceiver
        } else if !node.hasAutomaticLatency {
            repair.holdUntilPlayout()
        }
        (consent, expectsRepair) = (RepairConsent(node.repair), node.expectsRepair)
        link = GroupLink(
            configuration.repair ?? repair, media: media, control: configuration.control, random: &random)
    }

    /// The source retransmits, as far as is known.
    var isActive: Bool { consent.isGiven }

    /// How often members of its LAN have requested packets from it.
    package var neighbourRequestCount: Int { link.node.neighbourRequestCount }

    /// When ``transmit(path:by:context:)`` is due.
    var deadline: Instant? { isActive ? link.deadline : nil }

    mutating func setLink(_ prefixes: [AddressPrefix], own: [PeerAddress]) {
        link.prefixes = prefixes
        localSource.ownAddresses = own
    }

    /// A new epoch begins.
    mutating func restart(ssrc: UInt32) {
        consent.reset()
        link.node.restart(mediaSSRC: ssrc)
        localSource.reset()
        halves = RetransmissionAssembler()
    }

    /// A packet of the stream came; `port` shows where, if it is a retransmission.
    @inline(__always)
    mutating func note(_ packet: borrowing Packet, port: RetransmissionPort = .media, now: Instant) {
        guard consent.follows() else { return }
        link.node.holdsPackets = (expectsRepair || isActive) && !isReadRarely
        link.node.note(packet, isLocal: packet.info.flags.contains(.isFromNeighbour), port: port, now: now)
    }

    /// A packet is retransmitted to the group; true when it fills a gap here.
    mutating func fillsGap(_ number: UInt16, port: RetransmissionPort = .media, now: Instant) -> Bool {
        link.node.noteNeighboursRepair(number, port: port, now: now)
    }

    /// `datagram` of the source holds `half`. Returns the retransmitted packet once both of its halves have come.
    mutating func assemble(_ half: RetransmissionHalf, in datagram: borrowing Packet, pool: PacketPool)
        -> Packet?
    {
        halves.take(half, in: datagram, pool: pool)
    }

    /// RTCP came from anybody; `isSource` when it came from the source's host.
    mutating func read(_ bytes: RawSpan, from sender: PeerAddress, isSource: Bool, now: Instant) {
        if isSource {
            let ssrc = link.node.mediaSSRC
            if consent.read(bytes, ssrc: ssrc) { link.node.restart(mediaSSRC: ssrc) }
            localSource.read(bytes, from: sender, ssrc: ssrc)
        }
        if isActive { link.read(bytes, from: sender, isFromSource: isSource, now: now) }
    }

    /// The RTCP that was read at `now` had come at `arrival`. Its wait in the socket is no part of the round trip.
    mutating func noteControlArrival(_ arrival: Instant, readAt now: Instant) {
        if isReadRarely { link.node.backdateAdvice(readAt: now, to: arrival) }
    }

    /// Sends what is due.
    mutating func transmit(path: Int, by output: any NodeOutput, context: inout StageContext) {
        guard let deadline, deadline <= context.now else { return }
        let (source, group) = (localSource.address, link.control)
        link.run(describing: { output.describe($0) }, context: &context) { kind, bytes, address in
            let isLocal = kind == .segmentControl || kind == .segmentRepair
            output.send(bytes, from: isLocal ? .segment(path) : .member(path), to: address)
            if let source, address == group { output.send(bytes, from: .member(path), to: source) }
        }
    }
}
