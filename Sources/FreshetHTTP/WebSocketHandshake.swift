internal import CHTTP
internal import FreshetCore

/// A client's opening handshake (RFC 6455 §4.1), and a server's check of one.
package struct WebSocketHandshake {
    static let version = "13"

    let request: String
    private let key: String
    private let subprotocol: String

    /// A request for `subprotocol` at `path` of `host`. The `key` is 16 random bytes in base64.
    package init(host: String, path: String, subprotocol: String, key: String) {
        self.key = key
        self.subprotocol = subprotocol
        request = [
            "GET \(path) HTTP/1.1", "Host: \(host)", "Upgrade: websocket", "Connection: Upgrade",
            "Sec-WebSocket-Key: \(key)", "Sec-WebSocket-Protocol: \(subprotocol)",
            "Sec-WebSocket-Version: \(Self.version)", "", "",
        ].joined(separator: "\r\n")
    }

    /// Why `response` opens no WebSocket; `nil` when it does.
    func problem(with response: HTTPMessage) -> String? {
        guard response.status == 101 else {
            return "it answers with HTTP status \(response.status), not with a WebSocket"
        }
        guard response.isWebSocket, response[.webSocketAccept] == Self.accept(for: key) else {
            return "its WebSocket handshake is invalid"
        }
        return response[.webSocketProtocol] == subprotocol ? nil : "it does not speak \(subprotocol)"
    }

    /// The value of `Sec-WebSocket-Accept` for `request`; `nil` when that asks for no WebSocket (§4.2.1).
    static func accept(_ request: HTTPMessage) throws(HTTPRefusal) -> String? {
        guard request.isWebSocket else { return nil }
        guard request[.webSocketVersion] == version else {
            throw HTTPRefusal(426, "the WebSocket version must be 13")
        }
        guard let accept = accept(for: request[.webSocketKey]) else {
            throw HTTPRefusal(400, "Sec-WebSocket-Key must be 16 bytes in base64")
        }
        return accept
    }

    private static func accept(for key: String) -> String? {
        var text = [CChar](repeating: 0, count: 29)
        return key.utf8.count == 24 && chttp_websocket_accept(key, &text) ? String(terminated: text) : nil
    }
}
