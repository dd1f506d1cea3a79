import FreshetWire

/// The IPv6 addresses of the simulated network. Each segment is a /48 of its own, so nodes tell neighbours by address, as
/// they do on a real network. The host part is the ``PeerNumber``, and the port says the ``Channel``.
enum SimulatedAddress {
    private static let groupPrefix: UInt64 = 0xFF15 << 48
    private static let hostPrefix: UInt64 = 0x2001 << 48
    private static let firstPort: UInt16 = 5004

    /// The address of `peer`, which is on `segment`.
    static func host(_ peer: Int32, on segment: Int32, _ channel: Channel) -> PeerAddress {
        PeerAddress(high: hostPrefix | UInt64(segment) << 16, low: UInt64(peer), port: port(channel))
    }

    /// The stream's multicast group on `path`.
    static func group(path: Int, _ channel: Channel) -> PeerAddress {
        PeerAddress(high: groupPrefix, low: UInt64(path), port: port(channel))
    }

    /// The group that bridges send to on `path`. Its RTCP port is that of ``Channel/islandControl``.
    static func island(path: Int) -> PeerAddress {
        PeerAddress(high: groupPrefix, low: 1 << 32 | UInt64(path), port: port(.island))
    }

    /// The ``PeerNumber`` in a host's `address`.
    static func peer(of address: PeerAddress) -> Int32 { Int32(truncatingIfNeeded: address.low) }

    /// Where a datagram for `address` goes; `isLocal` says that its hop limit is 1. `nil` if nobody has that address.
    static func route(to address: PeerAddress, isLocal: Bool) -> (channel: Channel, scope: Outgoing.Scope)? {
        guard let offset = UInt8(exactly: address.port &- firstPort), let channel = Channel(rawValue: offset)
        else {
            return nil
        }
        if address.high == groupPrefix {
            let path = Int(address.low & 0xFF)
            return (channel, isLocal ? .segment(path: path) : .group(path: path))
        }
        return address.high >> 48 == hostPrefix >> 48 ? (channel, .peer(peer(of: address))) : nil
    }

    private static func port(_ channel: Channel) -> UInt16 { firstPort + UInt16(channel.rawValue) }
}
