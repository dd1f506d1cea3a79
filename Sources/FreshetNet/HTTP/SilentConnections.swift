import FreshetCore

/// Frees a full reserve: closes the connections that have waited longest for their clients.
enum SilentConnections {
    /// How long a client may keep the server waiting while others wait in the backlog.
    private static let silenceTimeout = Nanoseconds.seconds(1)
    /// The same in the middle of a TLS handshake, where the client has to check a certificate and cannot be answered.
    private static let handshakeTimeout = Nanoseconds.seconds(2)
    /// The most connections that one call closes.
    private static let evictionLimit = 32

    /// Closes some of those of `loop`.
    static func evict(from loop: ConnectionLoop, at now: Instant) {
        let overdue = loop.connections.values.filter { connection in
            let transport = connection.transport
            let timeout = transport.isSecure && transport.isHandshaking ? handshakeTimeout : silenceTimeout
            return connection.waitsForPeer && now - connection.lastSend >= timeout
        }
        var evictedCount = 0
        for connection in overdue.sorted(by: { $0.lastSend < $1.lastSend }) where evictedCount < evictionLimit
        {
            guard let client = connection.owner as? ServedClient, client.isInReserve else { continue }
            if client.evict(connection, from: loop) { evictedCount += 1 }
        }
    }
}
