/// The IP addresses that share their first bits.
package struct AddressPrefix: Hashable, Sendable {
    private let high: UInt64
    private let low: UInt64
    /// Counted in the 128 bits of a ``PeerAddress``, so 96 more than an IPv4 prefix says.
    package let bitCount: Int

    /// The first `bitCount` of the 128 bits of `address`.
    package init(_ address: PeerAddress, bitCount: Int) {
        self.bitCount = bitCount
        high = address.high & ~(UInt64.max >> bitCount)
        low = address.low & ~(UInt64.max >> max(0, bitCount - 64))
    }

    /// True when `address` begins with the prefix.
    package func contains(_ address: PeerAddress) -> Bool {
        let sharedCount =
            address.high == high
            ? 64 + (address.low ^ low).leadingZeroBitCount : (address.high ^ high).leadingZeroBitCount
        return sharedCount >= bitCount
    }
}
