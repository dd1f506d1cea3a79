package import FreshetWire

/// An access token for one stream and one role that expires: `v1.ROLE.EXPIRY.MAC`, or `v2.ROLE.EXPIRY.SINCE.MAC` for one
/// that also opens a channel's recording.
///
/// Times are in Unix seconds. MAC is a keyed BLAKE2b-128 of all before it and the stream's name, in base64url.
package struct ScopedToken: Sendable {
    /// What a token's holder may do.
    package typealias Role = TokenRole

    /// The role that the token names.
    package let role: Role
    /// From this Unix second on it is no longer valid.
    package let expiry: Int64
    /// The earliest Unix second of the recording that it opens; `nil` for a token that is only for watching live.
    package let since: Int64?
    /// The token as it is given to its holder.
    package let text: String

    /// A new token under the coordinator's `key`, of 16 to 64 bytes.
    package init(
        stream: String, role: Role, expiry: Int64, since: Int64? = nil, key: [UInt8], _ sodium: Sodium
    ) {
        let claims = since.map { "v2.\(role.rawValue).\(expiry).\($0)." } ?? "v1.\(role.rawValue).\(expiry)."
        (self.role, self.expiry, self.since) = (role, expiry, since)
        text = claims + sodium.encode(sodium.hash(Array((claims + stream).utf8), key: key, byteCount: 16))
    }

    /// What `text` claims; `nil` when it does not have this form.
    package init?(parsing text: String) {
        let hasSince = text.hasPrefix("v2.")
        let count = hasSince ? 5 : 4
        let parts = text.split(separator: ".", maxSplits: count - 1, omittingEmptySubsequences: false)
        guard parts.count == count, hasSince ? Int64(parts[3]) != nil : parts[0] == "v1",
            let role = Role(rawValue: String(parts[1])), let expiry = Int64(parts[2])
        else { return nil }
        (self.role, self.expiry, self.text) = (role, expiry, text)
        since = hasSince ? Int64(parts[3]) : nil
    }

    /// True when the token was made for `stream` under `key`, whether or not it has expired.
    package func isAuthentic(stream: String, key: [UInt8], _ sodium: Sodium) -> Bool {
        let made = ScopedToken(stream: stream, role: role, expiry: expiry, since: since, key: key, sodium)
        return sodium.areEqual(Array(made.text.utf8), Array(text.utf8))
    }
}
