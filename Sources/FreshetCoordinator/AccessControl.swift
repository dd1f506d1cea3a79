internal import FreshetCore
package import FreshetWire

/// What ``AccessControl`` needs from outside: a coordinator's keys, and the wall clock.
package protocol TokenReader {
    /// What `text` is as an expiring token for `stream`.
    func read(_ text: String, stream: String) -> TokenReading
    /// The fixed token of the source of `stream`.
    func sourceToken(of stream: String) -> String?
}

/// What a ``TokenReader`` has found.
package enum TokenReading {
    /// The text does not have the form of an expiring token.
    case otherForm
    /// It opens nothing, for this reason.
    case invalid(String)
    case authentic(TokenRole, hasExpired: Bool)
}

/// Decides by their tokens who may join a coordinator's streams, and who may look at them.
///
/// The fixed token opens everything but sending. An expiring token opens one stream for one role. Expiry bars only new
/// members: one that proves its ``MemberCredential`` comes back, also to another run of the source or another coordinator.
package struct AccessControl {
    private let fixedToken: String
    private let requiresToken: Bool
    private let tokens: any TokenReader

    /// Without a `fixedToken`, everybody is admitted unless it `requiresToken`.
    package init(fixedToken: String, requiresToken: Bool, tokens: any TokenReader) {
        (self.fixedToken, self.requiresToken, self.tokens) = (fixedToken, requiresToken, tokens)
    }

    /// Why `join` is refused; `nil` when its tokens let it in. An expiring source token is then replaced by the fixed one,
    /// which the stream's state machine asks for.
    package func refusal(of join: inout JoinMessage, to stream: CoordinatedStream?) -> String? {
        let isMember = stream?.coordinator.isResuming(join) == true
        // What opens a stream opens its renditions.
        let tree = join.stream
        join.stream = Rendition.split(tree: tree).stream
        defer { join.stream = tree }
        if join.idle != nil { return refusal(ofIdle: join, isMember: isMember) }
        guard join.role == .source else {
            let role: TokenRole = join.role == .viewer ? .viewer : .relay
            return refusal(of: join.token, stream: join.stream, role: role, isMember: isMember)
        }
        // A source comes back to its own run only. The next run is a new source.
        let epoch = stream?.coordinator.epoch ?? 0
        return refusal(ofSource: &join, isMember: isMember && (epoch == 0 || epoch == join.epoch))
    }

    private func refusal(ofSource join: inout JoinMessage, isMember: Bool) -> String? {
        let fixed = tokens.sourceToken(of: join.stream) ?? ""
        let text = join.sourceToken.isEmpty ? join.token : join.sourceToken
        let reading =
            ConstantTime.matches(text, secret: fixed) ? .otherForm : tokens.read(text, stream: join.stream)
        if case .otherForm = reading {
            return fixedToken.isEmpty || ConstantTime.matches(join.token, secret: fixedToken)
                ? nil : "the token is wrong"
        }
        if let reason = refusal(of: reading, role: .source, isMember: isMember) { return reason }
        join.sourceToken = fixed
        return nil
    }

    /// The directory of caches is open to whoever may view the stream or be its source.
    private func refusal(ofIdle join: JoinMessage, isMember: Bool) -> String? {
        guard let reason = refusal(of: join.token, stream: join.stream, role: .viewer, isMember: isMember)
        else {
            return nil
        }
        var claim = join
        guard refusal(ofSource: &claim, isMember: isMember) == nil,
            let fixed = tokens.sourceToken(of: join.stream)
        else { return reason }
        return ConstantTime.matches(claim.sourceToken, secret: fixed) ? nil : reason
    }

    /// Why `text` does not open `stream` for `role`; `nil` when it does.
    package func refusal(of text: String, stream: String, role: TokenRole, isMember: Bool = false) -> String?
    {
        if fixedToken.isEmpty ? !requiresToken : ConstantTime.matches(text, secret: fixedToken) { return nil }
        return refusal(of: tokens.read(text, stream: stream), role: role, isMember: isMember)
    }

    private func refusal(of reading: TokenReading, role: TokenRole, isMember: Bool) -> String? {
        switch reading {
        case .otherForm:
            return fixedToken.isEmpty ? "a token from 'freshet token' is needed" : "the token is wrong"
        case .invalid(let reason): return reason
        case .authentic(let granted, let hasExpired):
            guard granted == role || granted == .relay && role == .viewer else {
                return "the token is for the role \(granted.rawValue), not \(role.rawValue)"
            }
            return hasExpired && !isMember ? "the token has expired" : nil
        }
    }
}
