/// The multicast groups that carry a stream beside its tree. The source names them in `join`; the coordinator passes them
/// on in `welcome` and `stream-state`.
package struct MulticastOffer: Equatable, Sendable {
    /// The group that the source sends RTP to.
    package var group: PeerAddress?
    /// The host that it sends from; `nil` if it does not know.
    package var source: PeerAddress?
    /// The group that bridges send to, each on its own LAN.
    package var island: PeerAddress?

    /// An offer of these groups.
    package init(group: PeerAddress? = nil, source: PeerAddress? = nil, island: PeerAddress? = nil) {
        self.group = group
        self.source = source
        self.island = island
    }

    /// True if there is only the tree.
    package var isEmpty: Bool { group == nil && island == nil }

    /// Why no member may join these groups; `nil` if all is well.
    package var problem: String? {
        for case (let name, let address?) in [("group", group), ("island", island)] {
            if !address.isMulticast { return "\(name) \(address) is not a multicast address" }
            if address.isReservedGroup { return "\(name) \(address) is reserved for network control" }
            if address.port == 0 || address.port == .max {
                return "\(name) \(address) needs a port from 1 to 65534"
            }
        }
        if let group, group.isSourceSpecific, source == nil {
            return "group \(group) is source-specific, and the source's address is unknown"
        }
        guard let island else { return nil }
        if island.isSourceSpecific {
            return "island \(island) is source-specific, but any bridge may send to it"
        }
        return group?.isSameHost(as: island) == true
            ? "island \(island) must differ from the source's group" : nil
    }

    init(_ fields: JSONFields) throws(JSONError) {
        group = try fields.addressIfThere("group")
        source = try fields.addressIfThere("groupSource")
        island = try fields.addressIfThere("island")
    }

    /// Writes the members that are there.
    package func write(into writer: inout JSONWriter) {
        if let group { writer.member("group", group.description) }
        if let source { writer.member("groupSource", source.description) }
        if let island { writer.member("island", island.description) }
    }
}

extension PeerAddress {
    /// 224.0.0.0/4 or ff00::/8.
    package var isMulticast: Bool { v4.map { $0 >> 28 == 0xE } ?? (high >> 56 == 0xFF) }

    /// 232.0.0.0/8 or ff3x::/32 (RFC 4607).
    package var isSourceSpecific: Bool {
        v4.map { $0 >> 24 == 232 } ?? (high >> 32 & 0xFFF0_FFFF == 0xFF30_0000)
    }

    /// 224.0.0.0/24 (RFC 5771 §4), or a permanently assigned IPv6 group of at most link scope (RFC 4291 §2.7.1).
    var isReservedGroup: Bool { v4.map { $0 >> 8 == 0xE0_0000 } ?? (0xFF00...0xFF02).contains(high >> 48) }
}
