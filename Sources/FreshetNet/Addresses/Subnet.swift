import FreshetWire

/// An address prefix as people write it. An IPv4 address and its IPv4-mapped form count as the same.
package struct Subnet: Hashable, Sendable {
    private let prefix: AddressPrefix

    /// Counted in the 128 bits of ``SocketAddress/mapped``.
    package var bitCount: Int { prefix.bitCount }

    /// Reads `ADDRESS` or `ADDRESS/BITS`.
    package init?(_ text: String) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count <= 2, let address = SocketAddress(String(parts[0]), port: 0) else { return nil }
        let width = address.family == .ipv4 ? 32 : 128
        guard let bits = parts.count == 2 ? Int(parts[1]) : width, (0...width).contains(bits) else {
            return nil
        }
        prefix = AddressPrefix(address.peerAddress, bitCount: 128 - width + bits)
    }

    /// True when `address` is in the subnet.
    package func contains(_ address: SocketAddress) -> Bool { prefix.contains(address.peerAddress) }
}
