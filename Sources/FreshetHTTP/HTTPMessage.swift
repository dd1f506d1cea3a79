/// A request or a response as it was received.
package struct HTTPMessage: Equatable, Sendable {
    /// The headers that are kept. All others only count towards the limit.
    package enum Header: String, Sendable {
        case host, authorization, cookie, origin, expect, upgrade
        case forwardedFor = "x-forwarded-for"
        case forwardedHost = "x-forwarded-host"
        case forwardedProto = "x-forwarded-proto"
        case transferEncoding = "transfer-encoding"
        case ifNoneMatch = "if-none-match"
        case acceptEncoding = "accept-encoding"
        case webSocketKey = "sec-websocket-key"
        case webSocketAccept = "sec-websocket-accept"
        case webSocketVersion = "sec-websocket-version"
        case webSocketProtocol = "sec-websocket-protocol"
    }

    /// A request's method, such as "GET".
    package internal(set) var method = ""
    /// A request's target as it was sent.
    package internal(set) var target = ""
    /// The body; `nil` when it was not read, because it is over 64 KiB.
    package internal(set) var body: [UInt8]? = []
    /// A response's status.
    var status = 0
    var headers: [Header: String] = [:]
    /// False for HTTP/1.0, which has no chunks.
    var isHTTP11 = false
    var isUpgrade = false
    /// Another request may follow on its connection.
    var isPersistent = false

    /// The value of `header`; empty without one. Repeated headers are joined by commas.
    package subscript(header: Header) -> String { headers[header] ?? "" }

    /// True when `header` is a list that has `token`, which is in lower case.
    package func lists(_ token: String, in header: Header) -> Bool {
        self[header].lowercased().split { $0 == "," || $0.isWhitespace }.contains(token[...])
    }

    /// True for either half of a WebSocket's opening handshake. Other upgrades, such as h2c, are ignored.
    package var isWebSocket: Bool {
        isUpgrade && isHTTP11 && body != nil && (method == "GET" || status == 101)
            && lists("websocket", in: .upgrade)
    }
}

/// Why a message is not accepted: the status and the sentence that a server answers with.
struct HTTPRefusal: Error, Equatable {
    let status: Int
    let sentence: String

    init(_ status: Int, _ sentence: String) {
        self.status = status
        self.sentence = sentence
    }
}
