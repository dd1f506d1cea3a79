internal import FreshetCore
internal import FreshetWire

/// Retransmission to one multicast group: runs the source's ``GroupRepair``, and restarts it with each stream.
struct SenderGroup: ~Copyable {
    /// `nil` before the first packet.
    private var stream: StreamIdentity?
    private var link: GroupLink
    /// The group's index among the destinations.
    private let destination: Int
    /// See ``SenderDestination/channel``.
    let channel: Int

    /// The source of `group`, which is destination number `index`.
    init(_ group: SenderDestination, index: Int, _ configuration: GroupConfiguration, random: inout PRNG) {
        var configuration = configuration
        configuration.ssrc = UInt32(truncatingIfNeeded: random.next()) & ~1
        link = GroupLink(
            configuration, media: group.address, control: group.controlAddress ?? group.address,
            random: &random)
        destination = index
        channel = group.channel
    }

    /// When ``advance(by:context:)`` is due.
    var nextDeadline: Instant? { stream == nil ? nil : link.deadline }

    /// See ``GroupLink/prefixes``.
    mutating func setLink(_ prefixes: [AddressPrefix]) { link.prefixes = prefixes }

    /// Keeps a packet that was sent. True for the first of a stream, which makes ``advance(by:context:)`` due.
    @inline(__always)
    mutating func note(_ packet: borrowing Packet, now: Instant) -> Bool {
        let isFirst = stream != StreamIdentity(packet.info)
        if isFirst {
            stream = StreamIdentity(packet.info)
            link.node.restart(mediaSSRC: packet.info.ssrc)
        }
        link.node.note(packet, now: now)
        return isFirst
    }

    /// Reads RTCP of a member. Ignores retransmissions and the sender's own RTCP, which loop back; false for those.
    mutating func receive(_ bytes: RawSpan, from member: PeerAddress, now: Instant) -> Bool {
        guard let stream else { return false }
        if bytes.byteCount >= 8, bytes.uint32(at: 4) == stream.ssrc { return false }
        if GroupRetransmission.packet(in: bytes) != nil || RetransmissionHalf(in: bytes) != nil {
            return false
        }
        link.read(bytes, from: member, isFromSource: false, now: now)
        return true
    }

    /// Sends the RTCP and the retransmissions that are due.
    mutating func advance(by output: some SenderOutput, context: inout StageContext) {
        guard stream != nil else { return }
        let destination = destination
        link.run(describing: { output.describe($0, of: nil) }, context: &context) { kind, bytes, address in
            let isRetransmission = kind == .repair || kind == .segmentRepair
            output.send(bytes, from: isRetransmission ? .media : .control, of: destination, to: address)
        }
    }
}
