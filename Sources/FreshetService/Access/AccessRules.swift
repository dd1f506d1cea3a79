import FreshetEngine
import FreshetGateway
import FreshetMedia
import FreshetNet
import FreshetTrust
import FreshetWire

/// Decides who may have what of a service. It does not change; new rules are made whenever the channels change.
///
/// The API's token opens everything. A token of `freshet token` opens one channel: its outputs for the roles `viewer` and
/// `relay`, and its details for `inspect`.
struct AccessRules: Sendable {
    private static let secondsPerDay: Int64 = 86_400

    /// True when the service file has `access: "token"`.
    let isServiceClosed: Bool
    private let apiToken: [UInt8]
    private let key: ScopedTokenKey?
    /// The key of the first service, if this one is the gateway of a site.
    private let tokenSigner: SignerKey?
    private let imports: ImportedChannels
    /// Whether each of the service's present channels is closed.
    private var closedByName: [String: Bool] = [:]
    /// The groups that closed channels receive or send.
    private var closedGroups = GroupSet()

    /// The rules for `configuration` and its present `channels`, of which closed ones have `joinedGroups` beyond those that
    /// they name. Without a `key`, no expiring token is valid.
    init(
        _ configuration: ServiceConfiguration, channels: [ChannelDefinition], key: ScopedTokenKey?,
        joinedGroups: [SocketAddress] = []
    ) {
        isServiceClosed = configuration.access == .token
        apiToken = Array(configuration.token.utf8)
        imports = configuration.imports
        self.key = key
        tokenSigner = configuration.tokenSigner
        closedGroups.formUnion(joinedGroups)
        for channel in channels where channel.origin != .udpxy {
            closedByName[channel.name] = isClosed(by: channel.access)
            if channel.access == .token { closedGroups.formUnion(channel.plan.groups) }
        }
        for channel in channels where channel.origin == .udpxy {
            closedByName[channel.name] = isServiceClosed || channel.plan.groups.contains(where: isClosed)
        }
    }

    /// True when a channel with the setting `access` needs a token.
    func isClosed(by access: Access?) -> Bool { access.map { $0 == .token } ?? isServiceClosed }

    /// True when the channel `name` needs a token. In a closed service, so does a name that no channel has.
    func isClosed(channel name: String) -> Bool { closedByName[name] ?? isClosed(by: imports[name]?.access) }

    private func isClosed(group: SocketAddress) -> Bool {
        closedGroups.covers(group) || imports.isClosed(group: group)
    }

    /// A warning for each open channel that looks like a closed one under another name, which has no protection.
    func renamingWarnings(from before: [ChannelDefinition], to after: [ChannelDefinition]) -> [String] {
        let formerNames = Set(before.map(\.name))
        let gone = before.filter { $0.access == .token && $0.plan.isComposed && closedByName[$0.name] == nil }
        let bySource = Dictionary(gone.map { ($0.plan.sources, $0.name) }) { first, _ in first }
        return after.filter { !formerNames.contains($0.name) && !isClosed(channel: $0.name) }.compactMap {
            channel in
            bySource[channel.plan.sources].map {
                "the new channel \(channel.name) needs no token, and has the source of \($0), which did; "
                    + "protection stays with a name"
            }
        }
    }

    /// True when one of `tokens` is the API's. The time taken does not depend on how much of one is right.
    func hasAPIToken(_ tokens: [String]) -> Bool {
        if apiToken.isEmpty { return false }
        return tokens.contains { token in
            let difference = token.utf8.enumerated().reduce(token.utf8.count ^ apiToken.count) {
                $0 | Int($1.element ^ apiToken[$1.offset % apiToken.count])
            }
            return difference == 0
        }
    }

    /// Admits the holder of `tokens` to `resource` at the Unix second `now`. Returns the second from which that no longer
    /// holds; `nil` when it does not expire.
    func admit(_ tokens: [String], to resource: AccessResource, at now: Int64) throws(AccessRefusal) -> Int64?
    {
        if !isClosed(resource) || hasAPIToken(tokens) { return nil }
        if tokens.isEmpty { throw .missing }
        switch resource {
        case .outputs(let name): return try expiry(of: tokens, for: name, roles: [.viewer, .relay], at: now)
        case .details(let name): return try expiry(of: tokens, for: name, roles: [.inspect], at: now)
        case .service, .group: throw .invalid
        }
    }

    /// A token that opens the channel `name` until the Unix second `expiry`, and its recording from `since` on.
    func viewerToken(for name: String, expiry: Int64, since: Int64) -> String? {
        key?.viewerToken(stream: name, expiry: expiry, since: since)
    }

    /// What the holder of `tokens` may see of the recording of the channel `name`, and until which Unix second.
    func rewindView(for tokens: [String], of name: String, at now: Int64) -> (view: RewindView, expiry: Int64)
    {
        if hasAPIToken(tokens) { return (.everything, .max) }
        let widest = widestClaims(of: tokens, for: name, at: now)
        let since = widest?.since.map { min(max(0, $0), RewindView.latestTime / 1000) * 1000 }
        let view = RewindView(openSince: isClosed(channel: name) ? since : 0, closedSince: since)
        return (view, widest?.expiry ?? .max)
    }

    /// What admits the holder of `tokens` to the channel `name` at a site's gateway, as long and as far back as here.
    /// The channel hides what is before the Unix millisecond `hiddenBefore`.
    func siteTokens(for tokens: [String], of name: String, hiddenBefore: Int64 = 0, at now: Int64)
        -> SiteTokens?
    {
        // The API's token does not expire. Whole days keep the page's URL the same when it reconnects.
        let own: ScopedTokenKey.Claims? =
            hasAPIToken(tokens) ? (.viewer, (now / Self.secondsPerDay + 2) * Self.secondsPerDay, 0) : nil
        guard let key,
            let expiry = own?.expiry
                ?? (try? expiry(of: tokens, for: name, roles: [.viewer, .relay], at: now))
        else { return nil }
        let widest = own ?? widestClaims(of: tokens, for: name, at: now)
        return SiteTokens(
            live: key.signedToken(stream: name, expiry: expiry),
            rewind: widest.map { claims in
                let since = max(claims.since ?? 0, (hiddenBefore + 999) / 1000)
                return key.signedToken(stream: name, expiry: claims.expiry, since: since)
            })
    }

    /// True when the service whose gateway this one is has signed `token` for the channel `name`, and it is valid `now`.
    func isSigned(_ token: String?, for name: String, at now: Int64) -> Bool {
        guard let token, let tokenSigner else { return false }
        return now < key?.claims(of: token, stream: name, signedBy: tokenSigner)?.expiry ?? 0
    }

    /// True when one of `tokens` was made for the channel `name`, whatever its role and expiry.
    func isAuthentic(_ tokens: [String], for name: String) -> Bool {
        tokens.contains { key?.claims(of: $0, stream: name) != nil }
    }

    private func isClosed(_ resource: AccessResource) -> Bool {
        switch resource {
        case .service: isServiceClosed
        case .outputs(let name): isClosed(channel: name)
        case .details(let name): isServiceClosed || isClosed(channel: name)
        case .group(let address, let name):
            isServiceClosed || isClosed(group: address) || isClosed(channel: name)
        }
    }

    private func claims(of tokens: [String], for name: String) -> [ScopedTokenKey.Claims] {
        tokens.compactMap { token in
            key?.claims(of: token, stream: name)
                ?? tokenSigner.flatMap { key?.claims(of: token, stream: name, signedBy: $0) }
        }
    }

    /// Those of the valid token that reaches furthest into the recording; `nil` if none reaches into it.
    private func widestClaims(of tokens: [String], for name: String, at now: Int64) -> ScopedTokenKey.Claims?
    {
        claims(of: tokens, for: name)
            .filter { $0.since != nil && now < $0.expiry && [.viewer, .relay].contains($0.role) }
            .min { $0.since ?? 0 < $1.since ?? 0 }
    }

    private func expiry(of tokens: [String], for name: String, roles: [TokenRole], at now: Int64)
        throws(AccessRefusal) -> Int64
    {
        let claims = claims(of: tokens, for: name)
        if claims.isEmpty { throw .invalid }
        guard let expiry = claims.filter({ roles.contains($0.role) }).map(\.expiry).max() else { throw .role }
        if now >= expiry { throw .expired }
        return expiry
    }
}
