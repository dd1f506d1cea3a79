package import FreshetCore
package import FreshetWire

/// Makes and checks cookies without remembering anybody: a tag over the address, the child's nonce and a
/// coarse time. Who gives one back hears what is sent to its address.
package struct CookieMaker {
    /// A cookie is good for one to two of these intervals.
    static let interval: Nanoseconds = .seconds(16)
    private let key: SipKey

    /// A maker whose cookies are tagged under `key`.
    package init(key: SipKey) { self.key = key }

    private func tag(_ address: PeerAddress, _ nonce: UInt64, _ period: Int64) -> UInt64 {
        var hash = SipHash(key: key)
        hash.combine(address.high)
        hash.combine(address.low)
        hash.combine(UInt64(address.port))
        hash.combine(nonce)
        hash.combine(UInt64(bitPattern: period))
        return hash.tag()
    }

    /// The cookie of `address` for `nonce` now.
    package func cookie(for address: PeerAddress, nonce: UInt64, now: Instant) -> UInt64 {
        tag(address, nonce, now.nanoseconds / CookieMaker.interval.count)
    }

    /// True when `cookie` was made for `address` and `nonce` in this interval or the last.
    package func accepts(_ cookie: UInt64, from address: PeerAddress, nonce: UInt64, now: Instant) -> Bool {
        let period = now.nanoseconds / CookieMaker.interval.count
        return cookie == tag(address, nonce, period) || cookie == tag(address, nonce, period &- 1)
    }
}
