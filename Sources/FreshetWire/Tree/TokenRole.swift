/// What the holder of an expiring token may do.
package enum TokenRole: String, CaseIterable, Sendable {
    /// Receive, and forward to other viewers.
    case viewer
    /// The same, and join as a relay or a standby relay.
    case relay
    /// Send the stream.
    case source
    /// See the tree.
    case inspect
}
