internal import CSodium

/// An Ed25519 key pair (RFC 8032).
package struct KeyPair: Sendable {
    /// Bytes of a seed, and of a public key.
    package static let keyByteCount = 32
    /// Bytes of a signature.
    package static let signatureByteCount = 64

    /// What others verify signatures with.
    package let publicKey: [UInt8]
    /// In libsodium's form: the seed, then the public key.
    let secretKey: [UInt8]

    /// The key pair of `seed`, which has ``keyByteCount`` bytes.
    package init(seed: [UInt8], _ sodium: Sodium) {
        precondition(seed.count == KeyPair.keyByteCount)
        var publicKey = [UInt8](repeating: 0, count: KeyPair.keyByteCount)
        var secretKey = [UInt8](repeating: 0, count: 2 * KeyPair.keyByteCount)
        csodium_key_pair(&publicKey, &secretKey, seed)
        (self.publicKey, self.secretKey) = (publicKey, secretKey)
    }

    /// The signature of `message`.
    package func sign(_ message: [UInt8]) -> [UInt8] {
        var signature = [UInt8](repeating: 0, count: KeyPair.signatureByteCount)
        csodium_sign(&signature, message, message.count, secretKey)
        return signature
    }
}
