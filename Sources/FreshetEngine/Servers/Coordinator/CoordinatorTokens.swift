internal import FreshetCore
package import FreshetNet
internal import FreshetCoordinator
package import FreshetTrust
internal import FreshetWire

/// A coordinator's keys, and the system's clock.
private struct CoordinatorTokens: TokenReader {
    let options: CoordinatorOptions
    let certificate: ControlCertificate

    func read(_ text: String, stream: String) -> TokenReading {
        guard let token = ScopedToken(parsing: text) else { return .otherForm }
        guard let sodium = try? Sodium() else {
            return .invalid("this coordinator needs libsodium to check the token")
        }
        guard let key = try? certificate.tokenKey(),
            token.isAuthentic(stream: options.closedChannel ?? stream, key: key, sodium)
        else { return .invalid("the token is wrong, or for another stream or coordinator") }
        return .authentic(token.role, hasExpired: WallTime.now.unixSeconds >= token.expiry)
    }

    func sourceToken(of stream: String) -> String? { try? options.sourceToken(of: stream, certificate) }
}

extension AccessControl {
    /// That of a coordinator with `options`.
    init(_ options: CoordinatorOptions, _ certificate: ControlCertificate) {
        self.init(
            fixedToken: options.token, requiresToken: options.requiresToken || options.closedChannel != nil,
            tokens: CoordinatorTokens(options: options, certificate: certificate))
    }
}

extension ControlCertificate {
    /// The key of scoped tokens.
    func tokenKey() throws(ControlError) -> [UInt8] {
        let key = try derivedKey(label: "tokens")
        return [key.low, key.high].flatMap { word in
            (0..<8).map { UInt8(truncatingIfNeeded: word >> (56 - 8 * $0)) }
        }
    }
}

extension CoordinatorOptions {
    /// A token that a coordinator with these options accepts until the Unix second `expiry`.
    package func makeToken(
        stream: String, role: ScopedToken.Role, expiry: Int64, since: Int64? = nil, _ sodium: Sodium
    )
        throws(ControlError) -> ScopedToken
    {
        ScopedToken(
            stream: stream, role: role, expiry: expiry, since: since, key: try certificate().tokenKey(),
            sodium)
    }
}
