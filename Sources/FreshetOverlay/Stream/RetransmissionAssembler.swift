internal import FreshetCore
internal import FreshetWire

/// Joins the two halves of a retransmission. It keeps the last few single halves, so that those of two rounds pair up too.
struct RetransmissionAssembler: ~Copyable {
    /// A half that awaits the other. If this type is private, Swift 6.3 crashes in a build that is not whole-module.
    struct Single: ~Copyable {
        let half: RetransmissionHalf
        let datagram: Packet
    }

    private var singles = FixedRing<Single>(capacity: 8)

    /// Takes `datagram`, which holds `half`. Returns the whole packet if the other half has come and `pool` has a slot.
    mutating func take(_ half: RetransmissionHalf, in datagram: borrowing Packet, pool: PacketPool) -> Packet?
    {
        var whole: Packet?
        var isPaired = false
        for _ in 0..<singles.count {
            guard let single = singles.popFirst() else { break }
            let other = single.half
            if other.sequenceNumber != half.sequenceNumber || other.packetByteCount != half.packetByteCount {
                singles.append(single)
            } else if other.isSecond != half.isSecond {
                isPaired = true
                whole =
                    half.isSecond
                    ? Self.join(other, single.datagram, half, datagram, pool: pool)
                    : Self.join(half, datagram, other, single.datagram, pool: pool)
            }
        }
        if isPaired { return whole }
        if singles.isFull { _ = singles.popFirst() }
        singles.append(Single(half: half, datagram: datagram.share()))
        return nil
    }

    private static func join(
        _ first: RetransmissionHalf, _ firstDatagram: borrowing Packet, _ second: RetransmissionHalf,
        _ secondDatagram: borrowing Packet, pool: PacketPool
    ) -> Packet? {
        guard var packet = pool.allocate(), first.packetByteCount <= packet.spareByteCount else { return nil }
        packet.append(first.payload(in: firstDatagram.bytes))
        packet.append(second.payload(in: secondDatagram.bytes))
        return packet
    }
}
