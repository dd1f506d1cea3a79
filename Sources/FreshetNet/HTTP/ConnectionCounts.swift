/// What an ``HTTPServer`` has open, and whom it has turned away since its start.
package struct ConnectionCounts: Sendable {
    /// The limit that a connection has met.
    package enum Limit: String, CaseIterable, Sendable {
        /// The server's own limit.
        case connections
        /// The share of that limit that one address may have.
        case address
        /// The process's limit of open files.
        case openFiles = "open_files"
    }

    /// The connections that are open.
    package var openCount = 0
    /// The most connections that may be in use now.
    package var connectionLimit = 0
    /// The connections whose request got status 503.
    package var refused: [Limit: Int] = [:]
    /// The idle or silent connections that were closed to admit others.
    package var evicted: [Limit: Int] = [:]
    /// What caused the last refusal or eviction.
    package var lastLimit = Limit.connections
    /// The TLS handshakes that have failed.
    package var failedHandshakeCount = 0
    /// Those of them whose client did not go on in time.
    package var timedOutHandshakeCount = 0
    /// The client of the last one, and the cause.
    package var lastHandshakeFailure = ""

    /// Nothing has happened.
    package init() {}
}
