import FreshetCore
package import FreshetWire

/// NAT traversal: a member's addresses, its type of NAT (RFC 4787), and who can reach it.
package struct MemberEndpoint: Sendable {
    /// For so long after a join, admission tokens are valid from any port of the member's host. Its first parents are
    /// assigned before the reflectors have seen its port.
    private static let anyPortInterval = Nanoseconds.seconds(2)

    /// Where other members reach it, and how.
    package private(set) var address: PeerAddress
    package private(set) var reach: JoinMessage.Reach
    /// All reflectors saw the same port.
    package private(set) var isPortKnown = false
    /// The address of its socket; a private one behind a NAT.
    private(set) var localAddress: PeerAddress?
    /// The nonce of its requests to the reflectors; `nil` where there are none.
    private(set) var reflectorNonce: UInt64?
    var networks = MemberNetworks()
    /// Its control connection or its datagrams came from the host of `address`.
    private var isHostConfirmed = false
    private var claimedReach = JoinMessage.Reach.open
    private var connectedAt = Instant.zero

    /// Its addresses beside ``address``.
    package var otherAddresses: [PeerAddress] { networks.others }
    /// It runs on the coordinator's host.
    package var isAtCoordinator: Bool { networks.isAtCoordinator }

    init(address: PeerAddress, reach: JoinMessage.Reach) {
        (self.address, self.reach) = (address, reach)
    }

    /// Takes what a join tells. Its connection comes from `observed`.
    mutating func note(_ join: JoinMessage, observed: PeerAddress, reflectorNonce: UInt64?, now: Instant) {
        let isRemote = !observed.isLoopback && (observed.high != 0 || observed.low != 0)
        var claimed = join.addresses.first ?? observed
        // A remote member chooses only its port. Otherwise it could direct a stream at another host.
        if isRemote { (claimed.high, claimed.low) = (observed.high, observed.low) }
        connectedAt = now
        localAddress = join.addresses.first
        networks = MemberNetworks(others: Array(join.addresses.dropFirst()), via: join.via)
        self.reflectorNonce = reflectorNonce
        if isPortKnown, address.isSameHost(as: claimed) { return }
        address = claimed
        isPortKnown = false
        isHostConfirmed = claimed.isLoopback || claimed.isSameHost(as: observed)
        (claimedReach, reach) = (join.reach, join.reach)
        // Until the type of its NAT is known, it is a leaf.
        let isBehindNAT = isRemote && localAddress.map { !$0.isSameHost(as: observed) } ?? false
        if isBehindNAT, reflectorNonce != nil, join.role != .source { reach = .closed }
    }

    /// Takes the addresses that the reflectors saw; false if they tell nothing.
    mutating func note(reflected: [PeerAddress], isSource: Bool) -> Bool {
        // A member on the coordinator's host is seen at a loopback address, which is of no use to others.
        guard let first = reflected.first, !first.isLoopback || address.isLoopback else { return false }
        let isLocal = first == localAddress
        isPortKnown = reflected.allSatisfy { $0 == first } && (reflected.count > 1 || isLocal)
        reach = isPortKnown ? (isLocal ? .open : .mapped) : .closed
        // A source has no substitute, and may have a forwarded port.
        if claimedReach == .closed || reach == .open || isSource && reach == .closed { reach = claimedReach }
        isHostConfirmed = true
        (address.high, address.low) = (first.high, first.low)
        if isPortKnown { address.port = first.port }
        return true
    }

    /// True when IP versions and NATs let `child` subscribe here. Hole punching needs a child with one mapping.
    func accepts(_ child: MemberEndpoint) -> Bool {
        if address.isIPv4 != child.address.isIPv4, !address.isUnknown, !child.address.isUnknown {
            return false
        }
        return switch reach {
        case .open: true
        case .mapped: child.reach != .closed
        case .closed: false
        }
    }

    /// True if `peer` probably has no route to this member.
    func isApart(from peer: MemberEndpoint) -> Bool {
        networks.isApart(at: address, from: peer.address, on: peer.networks)
    }

    /// Its address on the network of `peer`; `nil` if ``address`` is the best.
    func otherAddress(for peer: MemberEndpoint) -> PeerAddress? {
        networks.address(beside: address, for: peer.address, on: peer.networks)
    }

    /// A second address for `peer` to try: the private one behind the same NAT, or one on the peer's network.
    func alternateAddress(for peer: MemberEndpoint) -> PeerAddress? {
        privateAddress(for: peer) ?? otherAddress(for: peer)
    }

    /// The address of its socket, if `peer` is behind the same NAT.
    func privateAddress(for peer: MemberEndpoint) -> PeerAddress? {
        guard address.isSameHost(as: peer.address), let localAddress, let other = peer.localAddress,
            localAddress.isPrivate, other.isPrivate, !localAddress.isSameHost(as: address),
            localAddress != other
        else { return nil }
        return localAddress
    }

    /// The address to which its admission tokens are bound; `nil` if the parent must validate it by a cookie.
    func admissionAddress(now: Instant) -> PeerAddress? {
        let isNew = reflectorNonce == nil || now - connectedAt < Self.anyPortInterval
        return isPortKnown || isHostConfirmed && isNew ? address : nil
    }
}
