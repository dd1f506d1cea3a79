internal import CSodium
package import FreshetCore
package import FreshetWire
internal import Glibc

/// The public key of a stream's source: the value of `signer=`.
package struct SignerKey: SignatureVerifier {
    /// The key in base64url.
    package let text: String
    let bytes: [UInt8]

    /// The key that `text` spells.
    package init(_ text: String) throws(StageError) {
        guard let bytes = try Sodium().decode(text, byteCount: KeyPair.keyByteCount),
            csodium_is_public_key(bytes) == 1
        else { throw .usage("signer=\(text) is not a public key; copy it whole from 'freshet keys'") }
        (self.text, self.bytes) = (text, bytes)
    }

    /// The public half of `pair`.
    package init(_ pair: KeyPair, _ sodium: Sodium) {
        (text, bytes) = (sodium.encode(pair.publicKey), pair.publicKey)
    }

    /// The extension of `packet` if this key has signed it, however long ago; else `nil`. Any bytes are safe.
    package func verify(_ packet: RawSpan) -> SignatureExtension? {
        guard let signed = SignatureExtension(parsing: packet), isSigned(packet, digest: digest(of: packet))
        else { return nil }
        return signed
    }

    /// The hashes of `packet`.
    package func digest(of packet: RawSpan) -> PacketDigest {
        packet.withUnsafeBytes { bytes in
            var digest = PacketHashes.digest(of: bytes)
            digest.link = PacketHashes.link(of: bytes, digest)
            return digest
        }
    }

    /// True when `packet` has this key's signature.
    package func isSigned(_ packet: RawSpan, digest: PacketDigest) -> Bool {
        packet.withUnsafeBytes { packet in
            PacketHashes.withMessage(digest) {
                csodium_verify(PacketHashes.signature(in: packet), $0.baseAddress, $0.count, bytes) == 1
            }
        }
    }

    /// The system's clock.
    package var unixSeconds: Int64 { Int64(time(nil)) }
}
