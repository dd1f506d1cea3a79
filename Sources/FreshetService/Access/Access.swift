import FreshetCore
import FreshetNet

/// The setting `access` of a service or a channel.
enum Access: String, CaseIterable {
    case open, token
}

/// What a client asks for.
enum AccessResource: Equatable {
    /// What belongs to no single channel, such as the dashboard, the metrics and the API's list.
    case service
    /// The outputs of the channel with this name.
    case outputs(String)
    /// What the API has about the channel with this name.
    case details(String)
    /// A multicast group, by udpxy's paths, and the name of the channel that serves it.
    case group(SocketAddress, channel: String)
}

/// Why a client is refused. The raw value is the label in the metrics.
enum AccessRefusal: String, Error, CaseIterable {
    case missing, expired
    /// The token is damaged, or for another channel or service.
    case invalid
    /// The token is the channel's, but for another role.
    case role

    /// The HTTP status (RFC 6750 §3.1).
    var status: Int { self == .role ? 403 : 401 }

    /// What a client that asked for `resource` is told. It is the same for all channels, whether or not they exist.
    func sentence(for resource: AccessResource) -> String {
        switch (self, resource) {
        case (.expired, _): "this link has expired; ask for a new one"
        case (.missing, .outputs): "a token is needed to watch; open the whole link that you were given"
        case (.invalid, .outputs): "this link is incomplete or for another channel; ask for a new one"
        case (.role, .outputs): "this token is not for watching; ask for a viewer's link"
        default: "the API's token is needed; add ?token=… to the URL, or send it as a bearer token"
        }
    }

    /// The reason, for the log.
    var logText: String {
        switch self {
        case .missing: "it gave no token"
        case .expired: "its token has expired"
        case .invalid: "its token is wrong, or for another channel"
        case .role: "its token is not a viewer's"
        }
    }
}

extension HTTPRequest {
    /// The tokens of the query and of the `Authorization` header. A proxy may add one to the client's.
    var tokens: [String] {
        [query["token"] ?? "", bearerToken ?? "", query["site-token"] ?? "", query["rewind-token"] ?? ""]
            .filter { !$0.isEmpty }
    }

    /// `token=…` for the URLs in a playlist; empty when the query has no token.
    ///
    /// The header's token is not passed on: a proxy may have added it, and its clients must not learn it.
    var tokenQuery: String {
        guard let token = query["token"], !token.isEmpty else { return "" }
        return "token=" + PercentText.encode(token)
    }
}
