import FreshetNet
import Synchronization

/// The paths that `Tests/Support/HTTP/client.py` requests. Any other path is answered with the request in one line.
final class CheckedHandler: HTTPHandler {
    /// What the streams and sessions share.
    private final class State: Sendable {
        let large = WebSocketMessage(
            Array(
                (0..<12_534).reduce(into: [UInt8]()) { bytes, _ in bytes += CheckedHandler.pattern }[
                    ..<(3 << 20)]))
        let signal = StreamSignal(.chunks)
        let counts = Mutex((wakes: 0, reads: 0, open: 0))

        var wakeCount: Int { counts.withLock { $0.wakes } }
    }

    /// As a stream, it is silent until a wake, says so and ends. As a WebSocket, it reports wakes and echoes.
    private final class Source: HTTPStream, WebSocketSession {
        private let state: State
        private let flood: WebSocketMessage?
        private var wakeCount: Int
        private var hasWritten = false
        private var replies: [WebSocketOutput] = []

        init(_ state: State, flood: WebSocketMessage? = nil) {
            (self.state, self.flood, wakeCount) = (state, flood, state.wakeCount)
            state.counts.withLock { $0.open += 1 }
        }

        deinit { state.counts.withLock { $0.open -= 1 } }

        var signal: StreamSignal? { state.signal }

        func read(into buffer: UnsafeMutableRawBufferPointer) -> HTTPPiece {
            state.counts.withLock { $0.reads += 1 }
            if hasWritten { return .end }
            guard wakeCount < state.wakeCount else { return .later }
            buffer.copyBytes(from: "woken".utf8)
            hasWritten = true
            return .bytes(5)
        }

        func receive(_ message: UnsafeRawBufferPointer, isText: Bool) {
            switch String(decoding: message, as: UTF8.self) {
            case "close": replies.append(.close(code: 4001))
            case "large": replies.append(.message(state.large))
            default: replies.append(.message(WebSocketMessage(Array(message), isText: isText)))
            }
        }

        func next() -> WebSocketOutput {
            state.counts.withLock { $0.reads += 1 }
            if let flood { return .message(flood) }
            guard wakeCount < state.wakeCount else { return replies.isEmpty ? .later : replies.removeFirst() }
            wakeCount += 1
            return .message(WebSocketMessage(Array("woken".utf8), isText: true))
        }
    }

    private static let pattern = [UInt8](0..<251)

    private let state = State()

    func answer(_ request: HTTPRequest) -> HTTPAnswer {
        switch request.path {
        case "/large": return .content(type: "a/b", body: state.large.bytes)
        case "/stream": return .stream(type: "a/b", Source(state))
        case "/echo": return .webSocket(Source(state))
        case "/flood":
            return .webSocket(Source(state, flood: WebSocketMessage([UInt8](repeating: 120, count: 1000))))
        case "/reads": return text("\(state.counts.withLock { $0.reads })")
        case "/released":
            return .later { [self] in state.counts.withLock { $0.open == 0 } ? text("yes") : nil }
        case "/bad-header": return text("").with(header: "location", "a\r\nb: c")
        case "/client": return text("\(request.client.host) \(request.isSecure)")
        case "/later":
            var pollCount = 0
            return .later { [state] in
                pollCount += 1
                guard pollCount > 2 else { return nil }
                return request.isWebSocket && request.query["echo"] != nil
                    ? .webSocket(Source(state)) : .sentence(404, "not found")
            }
        case "/wake":
            state.counts.withLock { $0.wakes += 1 }
            if request.query["quietly"] == nil { state.signal.raise() }
            return text("")
        default:
            guard let body = request.body else { return .sentence(413, "too large") }
            let line = "\(request.method.rawValue) \(request.host) \(request.path) "
            return .content(type: "a/b", body: Array(line.utf8) + body)
        }
    }

    func mayUseReserve(_ request: HTTPRequest) -> Bool { request.path == "/health" }

    private func text(_ text: String) -> HTTPAnswer { .content(type: "text/plain", body: Array(text.utf8)) }
}
