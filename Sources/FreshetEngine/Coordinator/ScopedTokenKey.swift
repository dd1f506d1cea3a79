package import FreshetCore
internal import FreshetNet
package import FreshetTrust
package import FreshetWire

/// Makes and checks the tokens of `freshet token` outside a coordinator, with the key that a coordinator would use.
package struct ScopedTokenKey: Sendable {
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

    /// The role of the token `text`, and the Unix second of its expiry; `nil` unless it was made for `stream`.
    package func claims(of text: String, stream: String) -> (role: TokenRole, expiry: Int64)? {
        guard let token = ScopedToken(parsing: text), token.isAuthentic(stream: stream, key: key, sodium)
        else { return nil }
        return (token.role, token.expiry)
    }

    /// A viewer's token for `stream` that is valid until the Unix second `expiry`.
    package func viewerToken(stream: String, expiry: Int64) -> String {
        ScopedToken(stream: stream, role: .viewer, expiry: expiry, key: key, sodium).text
    }

    /// The public key that verifies its signed tokens.
    package var signer: SignerKey { SignerKey(signingKey, sodium) }

    /// A viewer's token for `stream` at a service that knows only ``signer``.
    package func signedToken(stream: String, expiry: Int64) -> String {
        SignedToken.make(stream: stream, expiry: expiry, key: signingKey, sodium)
    }

    /// The expiry of the token `text`; `nil` unless the service with the key `other` has signed it for `stream`.
    package func expiry(of text: String, stream: String, signedBy other: SignerKey) -> Int64? {
        SignedToken.expiry(of: text, stream: stream, signer: other, sodium)
    }
}
