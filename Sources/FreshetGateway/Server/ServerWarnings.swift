package import FreshetCore
internal import FreshetNet

/// Says when an HTTP server has turned clients away, or has lost them in the handshake: each at most once a minute.
package struct ServerWarnings {
    private var refused = LogThrottle()
    private var evicted = LogThrottle()
    private var handshakes = LogThrottle()
    private var overload = LogThrottle()
    private var clients = LogThrottle()

    /// Nothing has been reported.
    package init() {}

    /// The next line for the log about `server`.
    package mutating func next(of server: ServerHandle, at now: Instant) -> String? {
        next(of: server.connectionCounts, at: now) ?? next(of: server.refusedClients, at: now)
            ?? overload.news(of: server.overloadRefusalCount, at: now).map { count in
                "the HTTP server is overloaded, and has refused \(count) new \(count == 1 ? "viewer" : "viewers") "
                    + "with status 503; it needs more cores or threads, or peers"
            }
    }

    private mutating func next(of refusals: (count: Int, lastCause: String), at now: Instant) -> String? {
        clients.news(of: refusals.count, at: now).map { count in
            "\(count) \(count == 1 ? "viewer was" : "viewers were") refused; the last was told '\(refusals.lastCause)'"
        }
    }

    /// The next line about the connections of `counts`.
    mutating func next(of counts: ConnectionCounts, at now: Instant) -> String? {
        if let count = refused.news(of: counts.refused.values.reduce(0, +), at: now) {
            return
                "\(count) HTTP \(Self.connectionsWere(count)) refused with status 503 at \(Self.limit(of: counts))"
        }
        if let count = evicted.news(of: counts.evicted.values.reduce(0, +), at: now) {
            return "\(count) idle HTTP \(Self.connectionsWere(count)) closed at \(Self.limit(of: counts))"
        }
        return handshakes.news(of: counts.failedHandshakeCount, at: now).map { count in
            "\(count) TLS \(count == 1 ? "handshake has" : "handshakes have") failed; "
                + "the last was with \(counts.lastHandshakeFailure)"
        }
    }

    private static func connectionsWere(_ count: Int) -> String {
        count == 1 ? "connection was" : "connections were"
    }

    private static func limit(of counts: ConnectionCounts) -> String {
        switch counts.lastLimit {
        case .connections:
            "the limit of \(counts.connectionLimit) connections, which grows with that of clients"
        case .address:
            "one address's share of \(counts.connectionLimit) connections; "
                + "raise the limit of clients, or name a proxy in trusted-proxies"
        case .openFiles:
            "the limit of \(ProcessUsage.withoutDescriptors.descriptors.limit) open files; "
                + "raise it with LimitNOFILE or ulimit -n"
        }
    }
}
