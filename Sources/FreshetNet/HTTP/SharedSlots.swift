/// Slots for clients, shared among the addresses that they come from: each may have four times as many as it leaves free.
///
/// One address alone gets four fifths, so that many behind one NAT or proxy are served, and nobody can take all that there
/// is from everybody else. Addresses of IPv6 count as one where their first 64 bits are the same: a host has all of those.
public struct SharedSlots: Sendable {
    /// Below ``count``, it admits nobody until enough have left.
    package var limit: Int
    private var counts: [SocketAddress: Int] = [:]
    /// Slots that are taken.
    public private(set) var count = 0

    /// `limit` slots, all free.
    public init(limit: Int) { self.limit = limit }

    /// True when one more client at `address` may have a slot.
    public func hasSpace(for address: SocketAddress) -> Bool {
        count(of: address) < 4 * (limit - count)
    }

    /// The slots that clients at `address` have.
    func count(of address: SocketAddress) -> Int { counts[SharedSlots.host(of: address), default: 0] }

    /// A client at `address` takes a slot.
    public mutating func take(for address: SocketAddress) {
        counts[SharedSlots.host(of: address), default: 0] += 1
        count += 1
    }

    /// A client at `address` gives its slot back.
    public mutating func giveBack(from address: SocketAddress) {
        let host = SharedSlots.host(of: address)
        guard let own = counts[host] else { return }
        counts[host] = own > 1 ? own - 1 : nil
        count -= 1
    }

    /// A proxy, which speaks for many addresses, takes a slot.
    mutating func takeForProxy() { count += 1 }

    /// A proxy gives its slot back.
    mutating func giveBackFromProxy() { count -= 1 }

    /// What counts as one host: the address, or of IPv6 its first 64 bits.
    static func host(of address: SocketAddress) -> SocketAddress {
        let (high, low) = address.mapped
        return SocketAddress(mapped: high, high == 0 ? low : 0, port: 0)
    }
}
