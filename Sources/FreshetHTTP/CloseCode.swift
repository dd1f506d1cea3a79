/// Status codes of a WebSocket's close frame (RFC 6455 §7.4.1).
package enum CloseCode: UInt16, Sendable {
    case normal = 1000
    case goingAway = 1001
    case unsupportedData = 1003
    case policyViolation = 1008
    case messageTooBig = 1009

    /// True when the peer objects to what it was sent, so that connecting again would not help.
    package var isRefusal: Bool { self != .normal && self != .goingAway }
}
