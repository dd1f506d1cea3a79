/// Which stream a packet is of. A source that restarts may keep its SSRC while its numbers start low again: then the epoch
/// alone shows it.
public struct StreamIdentity: Equatable, Sendable {
    /// The source's SSRC, repair bit cleared; 0 before there is a source.
    public let ssrc: UInt32
    /// ``PacketInfo/epoch``.
    public let epoch: UInt32

    /// A stream of its own, before there is a packet of it: of the source with `ssrc`, where that is known.
    @inlinable public init(ssrc: UInt32 = 0) {
        self.ssrc = ssrc
        epoch = 0
    }

    /// The stream of the packet that `info` belongs to.
    @inlinable public init(_ info: PacketInfo) {
        ssrc = info.ssrc
        epoch = info.epoch
    }
}
