/// What a response needs to know of its request.
struct Exchange {
    let isHead: Bool
    /// Another request may follow the response.
    var isPersistent: Bool
    private let isHTTP11: Bool
    /// `nil` unless the request is for a WebSocket.
    private let webSocketAccept: String?

    init(_ request: HTTPMessage = HTTPMessage(), webSocketAccept: String? = nil) {
        isHead = request.method == "HEAD"
        isPersistent = request.isPersistent
        isHTTP11 = request.isHTTP11
        self.webSocketAccept = webSocketAccept
    }

    /// What to answer if `response` cannot be sent.
    func refusal(inPlaceOf response: HTTPResponse) -> HTTPRefusal? {
        if case .webSocket = response.body, webSocketAccept == nil {
            return HTTPRefusal(426, "this path needs a WebSocket")
        }
        return response.hasValidHeaders ? nil : HTTPRefusal(500, "a header of the response is invalid")
    }

    /// How the end of the streamed `response` is marked.
    func framing(of response: HTTPResponse) -> StreamedBody.Framing {
        response.headers["content-length"] != nil ? .length : isHTTP11 ? .chunks : .close
    }

    /// The head of `response`, with the headers that say where it ends, and what becomes of the connection.
    mutating func head(of response: HTTPResponse, date: String) -> String {
        var framed = response
        framed.headers["date"] = date
        switch response.body {
        case .webSocket:
            isPersistent = false
            framed.headers["upgrade"] = "websocket"
            framed.headers["connection"] = "Upgrade"
            framed.headers["sec-websocket-accept"] = webSocketAccept
            return framed.head
        case .stream:
            if framing(of: response) == .chunks { framed.headers["transfer-encoding"] = "chunked" }
            if framing(of: response) == .close { isPersistent = false }
        case .bytes(let bytes): if response.allowsBody { framed.headers["content-length"] = "\(bytes.count)" }
        }
        framed.headers["connection"] = !isPersistent ? "close" : isHTTP11 ? nil : "keep-alive"
        return framed.head
    }
}
