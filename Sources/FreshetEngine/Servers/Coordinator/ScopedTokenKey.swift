package import FreshetCore
internal import FreshetNet
package import FreshetTrust
package import FreshetWire

/// Makes and checks the tokens of `freshet token` outside a coordinator, with the key that a coordinator would use.
package struct ScopedTokenKey: Sendable {
    /// A token's role, its expiry, and the earliest time of the recording that it opens; in Unix seconds.
    package typealias Claims = (role: TokenRole, expiry: Int64, since: Int64?)

    private let key: [UInt8]
    private let signingKey: KeyPair
    private let sodium: Sodium

    /// The key that is kept in `stateDirectory`. It is made if there is none.
    package init(stateDirectory: String) throws(StageError) {
        sodium = try Sodium()
        do { key = try ControlCertificate.kept(in: stateDirectory).tokenKey() } catch {
            // Only a coordinator has the options that the message recommends.
            let reason = error.message.split(separator: "; give one with").first ?? ""
            throw .failure("access: \"token\" needs a key in $XDG_STATE_HOME/freshet: \(reason)")
        }
        signingKey = KeyPair(seed: sodium.hash(Array("signed tokens".utf8), key: key), sodium)
    }

    /// True when `text` has the form of an expiring token.
    package static func hasForm(_ text: String) -> Bool { ScopedToken(parsing: text) != nil }

    /// What the token `text` allows; `nil` unless it was made for `stream`.
    package func claims(of text: String, stream: String) -> Claims? {
        guard let token = ScopedToken(parsing: text), token.isAuthentic(stream: stream, key: key, sodium)
        else { return nil }
        return (token.role, token.expiry, token.since)
    }

    /// A viewer's token for `stream` that is valid until the Unix second `expiry`.
    package func viewerToken(stream: String, expiry: Int64, since: Int64? = nil) -> String {
        ScopedToken(stream: stream, role: .viewer, expiry: expiry, since: since, key: key, sodium).text
    }

    /// The public key that verifies its signed tokens.
    package var signer: SignerKey { SignerKey(signingKey, sodium) }

    /// A viewer's token for `stream` at a service that knows only ``signer``.
    package func signedToken(stream: String, expiry: Int64, since: Int64? = nil) -> String {
        SignedToken.make(stream: stream, expiry: expiry, since: since, key: signingKey, sodium)
    }

    /// What the token `text` allows; `nil` unless the service with the key `other` has signed it for `stream`.
    package func claims(of text: String, stream: String, signedBy other: SignerKey) -> Claims? {
        SignedToken.times(of: text, stream: stream, signer: other, sodium).map {
            (.viewer, $0.expiry, $0.since)
        }
    }
}
