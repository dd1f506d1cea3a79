import FreshetWire

/// The networks that a member is on, as far as its join tells. A host may be on several, with no route between them.
struct MemberNetworks: Sendable {
    /// Two addresses that share fewer leading bits are not taken for one network: /16 of IPv4, /32 of IPv6.
    private static func leastPrefix(_ address: PeerAddress) -> Int { address.isIPv4 ? 96 + 16 : 32 }

    /// Its addresses beside the main one.
    var others: [PeerAddress] = []
    /// The address by which it reaches the coordinator; `nil` if it did not say.
    var via: PeerAddress?
    /// No parent on its own network had a slot, so it is offered any.
    var triesAnyNetwork = false

    /// It runs on the coordinator's host, and so is on the network of every member.
    var isAtCoordinator: Bool { via?.isLoopback ?? false }

    /// Where this member, whose main address is `main`, is more likely found by the member at `peer` on `networks`; `nil`
    /// if nowhere.
    func address(beside main: PeerAddress, for peer: PeerAddress, on networks: MemberNetworks) -> PeerAddress?
    {
        if isAtCoordinator, var via = networks.via, !via.isLoopback {
            via.port = main.port
            return via == main || via.isIPv4 != main.isIPv4 ? nil : via
        }
        // The longest matching prefix, as in RFC 6724 §6, rule 9.
        guard let best = others.max(by: { $0.commonPrefix(with: peer) < $1.commonPrefix(with: peer) }),
            best.commonPrefix(with: peer) > main.commonPrefix(with: peer),
            best.commonPrefix(with: peer) >= MemberNetworks.leastPrefix(peer)
        else { return nil }
        return best
    }

    /// True if this member, at `main`, is probably out of reach for the one at `peer` on `networks`: they came to the
    /// coordinator by different addresses, and nothing shows a route between them.
    func isApart(at main: PeerAddress, from peer: PeerAddress, on networks: MemberNetworks) -> Bool {
        guard let via, let other = networks.via, !via.isSameHost(as: other) else { return false }
        if isAtCoordinator || networks.isAtCoordinator || networks.triesAnyNetwork { return false }
        if !main.isPrivate, !peer.isPrivate { return false }
        return main.subnet != peer.subnet && !others.contains { $0.subnet == peer.subnet }
            && !networks.others.contains { $0.subnet == main.subnet }
    }
}

extension PeerAddress {
    /// How many of the 128 leading bits are equal.
    fileprivate func commonPrefix(with other: PeerAddress) -> Int {
        high == other.high
            ? 64 + (low ^ other.low).leadingZeroBitCount : (high ^ other.high).leadingZeroBitCount
    }
}
