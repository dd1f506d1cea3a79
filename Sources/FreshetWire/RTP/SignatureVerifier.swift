/// A 128-bit hash of a whole signed packet. In an authentic packet, it proves that one without a signature check.
package struct HashLink: Equatable, Sendable {
    /// The first eight bytes, most significant first.
    package var high: UInt64
    /// The other eight.
    package var low: UInt64

    /// The link with these halves; zero links to no packet.
    package init(high: UInt64 = 0, low: UInt64 = 0) { (self.high, self.low) = (high, low) }
}

/// The hashes of a signed packet.
package struct PacketDigest: Sendable {
    /// What the signature is made over, as it lies in memory.
    package var words: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)
    /// What an earlier packet may carry.
    package var link = HashLink()

    /// All zero.
    package init() {}
}

/// What a pure module needs from outside to check signed packets: one signer's public key, and the wall clock.
///
/// Every `packet` is one that ``SignatureExtension/init(parsing:)`` accepts.
package protocol SignatureVerifier: Sendable {
    /// The hashes of `packet`.
    func digest(of packet: RawSpan) -> PacketDigest
    /// True when `packet`, whose hashes are `digest`, has the signer's signature. This takes about 0.1 ms.
    func isSigned(_ packet: RawSpan, digest: PacketDigest) -> Bool
    /// This host's time in Unix seconds.
    var unixSeconds: Int64 { get }
}
