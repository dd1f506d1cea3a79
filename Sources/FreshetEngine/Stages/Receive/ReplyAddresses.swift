internal import FreshetNet
internal import FreshetWire

/// Which of this host's addresses each peer speaks to.
///
/// A socket on 0.0.0.0 or :: sends from the address that the routing table prefers. A peer that spoke to another one would
/// ignore the answer, and so would its firewall or NAT (RFC 1122 §4.1.3.5).
struct ReplyAddresses {
    /// At least so many of the latest peers are remembered, and at most twice as many.
    static let peerLimit = 8192

    /// `nil` for a peer whose address this host no longer has.
    private var recent: [PeerAddress: SocketAddress?] = [:]
    private var older: [PeerAddress: SocketAddress?] = [:]
    private var last: (peer: PeerAddress, local: SocketAddress)?
    /// Set when the address for a known peer changes; cleared by whoever keeps copies.
    var hasChanged = false

    /// A datagram of `peer` came to `local`.
    @inline(__always)
    mutating func note(_ peer: PeerAddress, spokeTo local: SocketAddress) {
        if let last, last.peer == peer, last.local == local { return }
        last = (peer, local)
        if let former = recent.updateValue(local, forKey: peer) ?? older[peer], former != local {
            hasChanged = true
        }
        if recent.count >= ReplyAddresses.peerLimit { (older, recent) = (recent, [:]) }
    }

    /// The address to send from to `peer`; `nil` leaves it to the routing table.
    subscript(peer: PeerAddress) -> SocketAddress? { (recent[peer] ?? older[peer]) ?? nil }

    /// Forgets the addresses that fail `isPresent`, which is asked once for each.
    mutating func keep(where isPresent: (SocketAddress) -> Bool) {
        let gone = Set([recent.values, older.values].joined().compactMap { $0 }).filter { !isPresent($0) }
        if gone.isEmpty { return }
        let cleared = { (local: SocketAddress?) in local.flatMap { gone.contains($0) ? nil : $0 } }
        (recent, older) = (recent.mapValues(cleared), older.mapValues(cleared))
        last = nil
        hasChanged = true
    }
}
