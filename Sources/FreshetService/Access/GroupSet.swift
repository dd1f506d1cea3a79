import FreshetNet

/// The multicast groups of streams, each with its media port.
struct GroupSet: Sendable {
    /// Retransmissions and FEC use up to this many ports above the media port.
    private static let repairPortCount: UInt16 = 4

    private var groups: Set<SocketAddress> = []

    /// The group that `text` names as a URL or as `ADDRESS:PORT`; `nil` for any other text. No name is looked up.
    static func group(in text: String) -> SocketAddress? {
        guard let parts = try? URLParts(text), parts.scheme == nil || URLParts.Schemes.datagram.contains(text)
        else { return nil }
        // VLC's form of a URL may leave the port out.
        let port = (try? parts.port(from: 0)) ?? (parts.scheme == "udp" ? 1234 : 5004)
        guard let address = SocketAddress(String(parts.host.prefix { $0 != "%" }), port: port) else {
            return nil
        }
        return address.isMulticast ? address : nil
    }

    /// Adds `others`.
    mutating func formUnion(_ others: [SocketAddress]) { groups.formUnion(others.map(GroupSet.unscoped)) }

    /// True when the media or the repair packets of one of the streams go to `address`.
    func covers(_ address: SocketAddress) -> Bool {
        let address = GroupSet.unscoped(address)
        return (0...min(address.port, GroupSet.repairPortCount)).contains {
            groups.contains(address.with(port: address.port - $0))
        }
    }

    private static func unscoped(_ address: SocketAddress) -> SocketAddress {
        SocketAddress(mapped: address.mapped.high, address.mapped.low, port: address.port)
    }
}
