package import FreshetWire

/// Identifies a site: the viewers behind one uplink. Trees, islands and browsers all use it.
package enum SiteID: Hashable, Sendable, CustomStringConvertible {
    /// An operator or a member has named it.
    case named(String)
    /// A guess: a private /24, an IPv6 /64, or one public IPv4 address.
    case network(PeerAddress)

    /// The label of the sites that are neither named nor private. Their addresses may be people's homes.
    package static let otherLabel = "other"

    /// The default site of `address`.
    package init(of address: PeerAddress) {
        let low = address.high != 0 ? 0 : address.isPrivate ? address.low & ~0xFF : address.low
        self = .network(PeerAddress(high: address.high, low: low, port: 0))
    }

    /// The site of the sender of `join`, which is at `address`; `nil` for an unnamed one on the coordinator's host.
    init?(_ join: JoinMessage, at address: PeerAddress) {
        if join.site.isEmpty, address.isLoopback || address.isUnknown { return nil }
        self = join.site.isEmpty ? SiteID(of: address) : .named(join.site)
    }

    var isNamed: Bool { if case .named = self { true } else { false } }

    /// True for a public address, behind which there is usually one viewer.
    var isPublic: Bool { if case .network(let address) = self { !address.isPrivate } else { false } }

    /// Its name, subnet or address.
    package var description: String {
        switch self {
        case .named(let name): return name
        case .network(let address) where address.high == 0:
            return address.description.dropLast(":0".count) + (address.isPrivate ? "/24" : "")
        case .network(let address):
            let groups = [48, 32, 16, 0].map { String(address.high >> $0 & 0xFFFF, radix: 16) }
            return groups.dropLast(address.high.trailingZeroBitCount / 16).joined(separator: ":") + "::/64"
        }
    }

    /// The same without a public address, for metrics.
    package var label: String {
        if case .network(let address) = self, address.isLoopback { return "localhost" }
        return isPublic ? SiteID.otherLabel : description
    }
}
