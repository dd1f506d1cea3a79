internal import FreshetCore
package import FreshetNet
internal import FreshetOverlay
package import FreshetTrust
internal import FreshetWire

/// Decides by their tokens who may join a coordinator's streams, and who may look at them.
///
/// The fixed token opens everything but sending. A ``ScopedToken`` opens one stream for one role, until it expires.
struct AccessControl {
    /// After a restart, members may be back before their source has named the epoch.
    private static let restartSpan = Nanoseconds.seconds(120)

    private let options: CoordinatorOptions
    private let certificate: ControlCertificate
    private let startedAt: Instant

    init(_ options: CoordinatorOptions, _ certificate: ControlCertificate, now: Instant) {
        (self.options, self.certificate, startedAt) = (options, certificate, now)
    }

    /// Why `join` is refused; `nil` when its tokens let it in. A scoped source token is then replaced by the fixed one,
    /// which the stream's state machine asks for.
    func refusal(of join: inout JoinMessage, to stream: CoordinatedStream?, now: Instant) -> String? {
        if join.idle != nil { return refusal(ofIdle: join, to: stream, now: now) }
        let claim = join
        // Expiry bars joining only: a member that has lost its connection may come back to the same stream.
        let isResuming: () -> Bool = {
            guard claim.epoch != 0, let stream, stream.coordinator.isResuming(claim) else { return false }
            let epoch = stream.coordinator.epoch
            return epoch == claim.epoch || epoch == 0 && now - startedAt < AccessControl.restartSpan
        }
        guard join.role == .source else {
            let role: ScopedToken.Role = join.role == .viewer ? .viewer : .relay
            return refusal(of: join.token, stream: join.stream, role: role, isResuming: isResuming)
        }
        let fixed = (try? options.sourceToken(of: join.stream, certificate)) ?? ""
        let text = join.sourceToken.isEmpty ? join.token : join.sourceToken
        guard !AccessControl.areEqual(text, fixed), let token = ScopedToken(parsing: text) else {
            return options.token.isEmpty || AccessControl.areEqual(join.token, options.token)
                ? nil : "the token is wrong"
        }
        if let reason = refusal(of: token, stream: join.stream, role: .source, isResuming: isResuming) {
            return reason
        }
        join.sourceToken = fixed
        return nil
    }

    /// The directory of caches is open to whoever may view the stream or be its source.
    private func refusal(ofIdle join: JoinMessage, to stream: CoordinatedStream?, now: Instant) -> String? {
        guard let reason = refusal(of: join.token, stream: join.stream, role: .viewer) else { return nil }
        var claim = join
        (claim.idle, claim.role) = (nil, .source)
        guard refusal(of: &claim, to: stream, now: now) == nil,
            let fixed = try? options.sourceToken(of: join.stream, certificate)
        else { return reason }
        return AccessControl.areEqual(claim.sourceToken, fixed) ? nil : reason
    }

    /// Why `text` does not open `stream` for `role`; `nil` when it does.
    func refusal(
        of text: String, stream: String, role: ScopedToken.Role, isResuming: () -> Bool = { false }
    ) -> String? {
        if options.token.isEmpty ? !options.requiresToken : AccessControl.areEqual(text, options.token) {
            return nil
        }
        guard let token = ScopedToken(parsing: text) else {
            return options.token.isEmpty ? "a token from 'freshet token' is needed" : "the token is wrong"
        }
        return refusal(of: token, stream: stream, role: role, isResuming: isResuming)
    }

    private func refusal(
        of token: ScopedToken, stream: String, role: ScopedToken.Role, isResuming: () -> Bool
    ) -> String? {
        guard let sodium = try? Sodium() else { return "this coordinator needs libsodium to check the token" }
        guard let key = try? certificate.tokenKey(), token.isAuthentic(stream: stream, key: key, sodium)
        else {
            return "the token is wrong, or for another stream or coordinator"
        }
        guard token.role == role || token.role == .relay && role == .viewer else {
            return "the token is for the role \(token.role.rawValue), not \(role.rawValue)"
        }
        let hasExpired = WallTime.now.nanoseconds / 1_000_000_000 >= token.expiry
        return hasExpired && !isResuming() ? "the token has expired" : nil
    }

    /// Compares in a time that does not tell where the texts differ. Fixed tokens work without libsodium.
    private static func areEqual(_ first: String, _ second: String) -> Bool {
        first.utf8.count == second.utf8.count
            && zip(first.utf8, second.utf8).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }
}

extension ControlCertificate {
    /// The key of scoped tokens.
    fileprivate func tokenKey() throws(ControlError) -> [UInt8] {
        let key = try derivedKey(label: "tokens")
        return [key.low, key.high].flatMap { word in
            (0..<8).map { UInt8(truncatingIfNeeded: word >> (56 - 8 * $0)) }
        }
    }
}

extension CoordinatorOptions {
    /// A token that a coordinator with these options accepts until the Unix second `expiry`.
    package func makeToken(stream: String, role: ScopedToken.Role, expiry: Int64, _ sodium: Sodium)
        throws(ControlError) -> ScopedToken
    {
        ScopedToken(stream: stream, role: role, expiry: expiry, key: try certificate().tokenKey(), sodium)
    }
}
