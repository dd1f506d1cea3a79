/// A WebSocket message to send. It never changes, so all clients share one.
package final class WebSocketMessage: Sendable {
    /// The payload.
    package let bytes: [UInt8]
    /// True for UTF-8 text, false for binary data.
    package let isText: Bool

    /// A message of `bytes`.
    package init(_ bytes: [UInt8], isText: Bool = false) {
        self.bytes = bytes
        self.isText = isText
    }
}

/// The content of a close frame (RFC 6455 §7.4).
package struct WebSocketClose: Equatable, Sendable {
    /// The status code.
    package let code: UInt16
    /// Why, for a person. A frame has space for 123 bytes of it.
    package let reason: String

    /// A close frame with `code`.
    package init(code: UInt16, reason: String = "") {
        self.code = code
        self.reason = reason
    }
}

/// What a ``WebSocketHandler`` has to send.
package enum WebSocketOutput {
    case message(WebSocketMessage)
    /// Nothing now.
    case later
    /// Closes the connection with a status code of RFC 6455 §7.4.
    case close(code: UInt16, reason: String = "")
}

/// The application at one end of a WebSocket. It is released when the WebSocket closes.
package protocol WebSocketHandler: AnyObject {
    /// False while it takes no messages. Those of the last 4 KB may still come.
    var isReceiving: Bool { get }
    /// Handles one whole message of the peer.
    func receive(_ message: UnsafeRawBufferPointer, isText: Bool)
    /// The next thing to send. It is asked for only while the peer keeps up.
    func next() -> WebSocketOutput
}

extension WebSocketHandler {
    /// Always.
    package var isReceiving: Bool { true }
}
