package import FreshetWire

extension SocketAddress {
    /// The address as pure modules know it.
    package var peerAddress: PeerAddress {
        let words = mapped
        return PeerAddress(high: words.high, low: words.low, port: port)
    }

    /// `address` for a socket. The kernel looks at `scope` only where the address is link-local.
    package init(_ address: PeerAddress, scope: UInt32 = 0) {
        self.init(mapped: address.high, address.low, port: address.port, scope: scope)
    }
}
