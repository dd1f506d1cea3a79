public import FreshetCore

/// The port of a group on which a retransmission travels.
public enum RetransmissionPort: UInt8, Sendable {
    /// The media port, as ordinary RTP. Plain players get it too, so it is only for requesters that listen nowhere else.
    case media
    /// The control port, inside RTCP.
    case control
    /// The control port, in two datagrams that are each shorter than the packet.
    case controlInHalves
}

/// A repair to send: the packet, marked as a retransmission, and where it goes.
public struct OutgoingRepair: ~Copyable {
    /// The packet.
    public var packet: Packet
    /// Where it goes.
    public let destination: Destination
    /// The port on which its requesters listen.
    public let port: RetransmissionPort

    /// Gives the packet out.
    public consuming func takePacket() -> Packet { packet }
}
