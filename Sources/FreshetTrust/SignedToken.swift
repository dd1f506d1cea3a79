/// A viewer's token that a public key verifies: `s1.EXPIRY.SIGNATURE`, or `s2.EXPIRY.SINCE.SIGNATURE` for one that also
/// opens a channel's recording. A service gives it to a page for its site's gateway.
///
/// Times are in Unix seconds. SIGNATURE is Ed25519 of all before it and the stream's name, in base64url.
package enum SignedToken {
    /// A token for `stream`.
    package static func make(
        stream: String, expiry: Int64, since: Int64? = nil, key: KeyPair, _ sodium: Sodium
    )
        -> String
    {
        let claims = claims(expiry: expiry, since: since)
        return claims + sodium.encode(key.sign(Array((claims + stream).utf8)))
    }

    /// The times of `text`; `nil` unless `signer` has made it for `stream`.
    package static func times(of text: String, stream: String, signer: SignerKey, _ sodium: Sodium)
        -> (expiry: Int64, since: Int64?)?
    {
        let parts = text.split(separator: ".", maxSplits: 3, omittingEmptySubsequences: false)
        guard parts.count >= 3, let expiry = Int64(parts[1]) else { return nil }
        let since = parts.count == 4 ? Int64(parts[2]) : nil
        let claims = claims(expiry: expiry, since: since)
        guard text.hasPrefix(claims),
            let signature = sodium.decode(
                String(text.dropFirst(claims.count)), byteCount: KeyPair.signatureByteCount),
            sodium.verify(signature, of: Array((claims + stream).utf8), by: signer.bytes)
        else { return nil }
        return (expiry, since)
    }

    private static func claims(expiry: Int64, since: Int64?) -> String {
        since.map { "s2.\(expiry).\($0)." } ?? "s1.\(expiry)."
    }
}
