import FreshetCore
import FreshetHTTP

/// An HTTP connection in both roles, from its first byte and behind a WebSocket's handshake. It never spins, keeps to its
/// limits, and closes once its peer has gone.
func fuzzHTTP(_ bytes: [UInt8]) {
    precondition(HTTPLibraries.load() == nil)
    let upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Protocol: p\r\nSec-WebSocket-"
    let request =
        "GET / HTTP/1.1\r\nHost: a\r\n\(upgrade)Version: 13\r\nSec-WebSocket-Key: \(Application.key)\r\n\r\n"
    let response = "HTTP/1.1 101 \r\n\(upgrade)Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n"
    let seed = bytes.suffix(2).reduce(0) { $0 << 8 | UInt64($1) }
    for (isClient, opening) in [(false, ""), (false, request), (true, ""), (true, response)] {
        Application(seed: seed).run(Array(opening.utf8), then: bytes[...], isClient: isClient)
    }
}

/// Echoes messages, and answers requests with each kind of body. A seed decides on cuts, pauses and delays.
private final class Application: WebSocketHandler, HTTPBodySource {
    static let key = "dGhlIHNhbXBsZSBub25jZQ=="
    private static let messageByteLimit = 600

    var isReceiving = true
    private var random: PRNG
    private var now = Instant.zero
    private var replies: [WebSocketOutput] = []
    private let storage = UnsafeMutableRawBufferPointer.allocate(byteCount: 256, alignment: 1)

    init(seed: UInt64) { random = PRNG(seed: seed) }

    deinit { storage.deallocate() }

    private func draw(below limit: Int) -> Int { Int(random.next() % UInt64(limit)) }

    func receive(_ message: UnsafeRawBufferPointer, isText: Bool) {
        precondition(message.count <= Self.messageByteLimit)
        let reason = String(decoding: message, as: UTF8.self)
        let echo = WebSocketMessage(Array(message), isText: isText)
        replies.append(message.first == 0 ? .close(code: 1008, reason: reason) : .message(echo))
    }

    func next() -> WebSocketOutput { replies.popLast() ?? .later }

    func read(into buffer: UnsafeMutableRawBufferPointer) -> HTTPPiece {
        precondition(buffer.count >= 188)
        buffer.initializeMemory(as: UInt8.self, repeating: 0)
        return [.bytes(buffer.count), .bytes(1 + draw(below: buffer.count)), .later, .end][draw(below: 4)]
    }

    func run(_ opening: [UInt8], then bytes: ArraySlice<UInt8>, isClient: Bool) {
        var settings = HTTPConnection.Settings { "" }
        settings.messageByteLimit = Self.messageByteLimit
        let handshake = WebSocketHandshake(host: "a", path: "/", subprotocol: "p", key: Self.key)
        let connection =
            isClient
            ? HTTPConnection(settings, opening: handshake, for: self, random: { 0x0102_0304 }, at: now)
            : HTTPConnection(settings, at: now)
        opening.withUnsafeBytes(connection.receive)
        advance(connection)
        precondition(connection.isWebSocket == !opening.isEmpty)
        var rest = bytes
        let pieceLimit = 1 << draw(below: 12)
        while !rest.isEmpty, !connection.isClosed {
            let piece = rest.prefix(connection.wantsInput ? 1 + draw(below: pieceLimit) : 0)
            rest = rest.dropFirst(piece.count)
            piece.withUnsafeBytes(connection.receive)
            isReceiving = draw(below: 8) > 0
            now = now + .seconds(draw(below: 500) == 0 ? 31 : 0)
            _ = connection.expire(at: now)
            let isBlocked = draw(below: 4) == 0
            connection.noteOutput(isBlocked: isBlocked, hasProgressed: false, at: now)
            if isBlocked { connection.deliverMessages() } else { advance(connection) }
        }
        isReceiving = true
        connection.receiveEnd(at: now)
        for _ in 0..<10_000 where !connection.isClosed { advance(connection) }
        precondition(connection.isClosed, "a connection outlives its peer")
    }

    private func advance(_ connection: HTTPConnection) {
        for _ in 0..<100_000 {
            var output = OutputBuffer(storage)
            switch connection.advance(into: &output, at: now) {
            case .wait: return
            case .close: return connection.close()
            case .again, .opened: break
            case .shutDown: precondition(!connection.hasSource)
            case .request(let request):
                let bodies: [HTTPResponse.Body] = [
                    .webSocket(self), .bytes(request.body ?? []), .stream(self),
                ]
                let index = request.isWebSocket ? 0 : draw(below: bodies.count)
                connection.respond(
                    with: HTTPResponse(
                        status: index == 0 ? 101 : 200, headers: ["a": request[.host]], body: bodies[index]))
            }
        }
        preconditionFailure("a connection spins")
    }
}
