/// A viewer's token that a public key verifies: `s1.EXPIRY.SIGNATURE`. A service gives it to a page for its site's gateway.
///
/// EXPIRY is in Unix seconds. SIGNATURE is Ed25519 of `s1.EXPIRY.STREAM`, in base64url.
package enum SignedToken {
    /// A token for `stream`.
    package static func make(stream: String, expiry: Int64, key: KeyPair, _ sodium: Sodium) -> String {
        let claims = "s1.\(expiry)."
        return claims + sodium.encode(key.sign(Array((claims + stream).utf8)))
    }

    /// The expiry of `text`; `nil` unless `signer` has made it for `stream`.
    package static func expiry(of text: String, stream: String, signer: SignerKey, _ sodium: Sodium) -> Int64?
    {
        let parts = text.split(separator: ".", maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3, parts[0] == "s1", let expiry = Int64(parts[1]),
            let signature = sodium.decode(String(parts[2]), byteCount: KeyPair.signatureByteCount),
            sodium.verify(signature, of: Array("s1.\(expiry).\(stream)".utf8), by: signer.bytes)
        else { return nil }
        return expiry
    }
}
