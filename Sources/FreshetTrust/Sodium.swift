internal import CSodium
package import FreshetCore

/// libsodium, loaded. A value of this type shows that the library can be called.
package struct Sodium: Sendable {
    /// Loads the library at the first call.
    package init() throws(StageError) {
        guard let reason = csodium_load() else { return }
        throw .failure(
            "signatures, encryption and expiring tokens need libsodium, which cannot be loaded "
                + "(\(String(cString: reason))); install its package")
    }

    /// `count` bytes that nobody can guess.
    package func randomBytes(_ count: Int) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        csodium_random(&bytes, count)
        return bytes
    }

    /// The BLAKE2b digest of `message`, of 16 to 64 bytes. With a `key` of 16 to 64 bytes it is a MAC.
    package func hash(_ message: [UInt8], key: [UInt8] = [], byteCount: Int = 32) -> [UInt8] {
        precondition((16...64).contains(byteCount) && (key.isEmpty || (16...64).contains(key.count)))
        var digest = [UInt8](repeating: 0, count: byteCount)
        csodium_hash(&digest, byteCount, message, message.count, nil, 0, key, key.count)
        return digest
    }

    /// True when `signature` is the Ed25519 signature of `message` by `publicKey`. Input of any length is safe.
    package func verify(_ signature: [UInt8], of message: [UInt8], by publicKey: [UInt8]) -> Bool {
        signature.count == KeyPair.signatureByteCount && publicKey.count == KeyPair.keyByteCount
            && csodium_verify(signature, message, message.count, publicKey) == 1
    }

    /// Compares in a time that tells nothing but the lengths.
    package func areEqual(_ first: [UInt8], _ second: [UInt8]) -> Bool {
        first.count == second.count && csodium_equal(first, second, first.count) == 1
    }

    /// `bytes` as base64url without padding (RFC 4648 §5).
    package func encode(_ bytes: [UInt8]) -> String {
        var text = [CChar](repeating: 0, count: bytes.count * 4 / 3 + 4)
        csodium_encode(&text, text.count, bytes, bytes.count)
        return String(terminated: text)
    }

    /// The reverse of ``encode(_:)``; `nil` unless `text` holds exactly `byteCount` bytes.
    package func decode(_ text: String, byteCount: Int) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: byteCount)
        return csodium_decode(&bytes, byteCount, text, text.utf8.count) == 1 ? bytes : nil
    }
}
