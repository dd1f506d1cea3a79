package import FreshetWire

/// An access token for one stream and one role that expires: `v1.ROLE.EXPIRY.MAC`.
///
/// EXPIRY is in Unix seconds. MAC is a keyed BLAKE2b-128 of `v1.ROLE.EXPIRY.STREAM`, in base64url.
package struct ScopedToken: Sendable {
    /// What a token's holder may do.
    package typealias Role = TokenRole

    /// The role that the token names.
    package let role: Role
    /// From this Unix second on it is no longer valid.
    package let expiry: Int64
    /// The token as it is given to its holder.
    package let text: String

    /// A new token under the coordinator's `key`, of 16 to 64 bytes.
    package init(stream: String, role: Role, expiry: Int64, key: [UInt8], _ sodium: Sodium) {
        let claims = "v1.\(role.rawValue).\(expiry)."
        (self.role, self.expiry) = (role, expiry)
        text = claims + sodium.encode(sodium.hash(Array((claims + stream).utf8), key: key, byteCount: 16))
    }

    /// What `text` claims; `nil` when it does not have this form.
    package init?(parsing text: String) {
        let parts = text.split(separator: ".", maxSplits: 3, omittingEmptySubsequences: false)
        guard parts.count == 4, parts[0] == "v1", let role = Role(rawValue: String(parts[1])),
            let expiry = Int64(parts[2])
        else { return nil }
        (self.role, self.expiry, self.text) = (role, expiry, text)
    }

    /// True when the token was made for `stream` under `key`, whether or not it has expired.
    package func isAuthentic(stream: String, key: [UInt8], _ sodium: Sodium) -> Bool {
        let made = ScopedToken(stream: stream, role: role, expiry: expiry, key: key, sodium)
        return sodium.areEqual(Array(made.text.utf8), Array(text.utf8))
    }
}
