import FreshetCore
import FreshetHTTP
import Testing

/// Drives one connection in virtual time, and keeps what it has done.
final class Peer: WebSocketHandler {
    static let settings = HTTPConnection.Settings { "today" }
    static let key = "dGhlIHNhbXBsZSBub25jZQ=="

    var now = Instant.zero
    var connection = HTTPConnection(settings, at: .zero)
    var output: [UInt8] = []
    var requests: [HTTPMessage] = []
    var steps: [HTTPConnection.Step] = []
    var received: [[UInt8]] = []
    var outgoing: [WebSocketOutput] = []
    var isReceiving = true

    init(isClient: Bool = false) throws {
        try #require(HTTPLibraries.load() == nil)
        guard isClient else { return }
        let handshake = WebSocketHandshake(host: "a", path: "/b", subprotocol: "c", key: Self.key)
        connection = HTTPConnection(
            Self.settings, opening: handshake, for: self, random: { 0x1234_5678 }, at: now)
    }

    var text: String { String(decoding: output, as: UTF8.self) }

    var status: Int? { Int(text.dropFirst(9).prefix(3)) }

    func receive(_ message: UnsafeRawBufferPointer, isText: Bool) { received.append(Array(message)) }

    func next() -> WebSocketOutput { outgoing.isEmpty ? .later : outgoing.removeFirst() }

    /// Passes `bytes` in, and goes on until the connection waits.
    func feed(_ bytes: some Sequence<UInt8> = [], pieceSize: Int = .max) {
        var rest = Array(bytes)[...]
        var storage = [UInt8](repeating: 0, count: 300)
        repeat {
            rest.prefix(pieceSize).withUnsafeBytes(connection.receive)
            rest = rest.dropFirst(pieceSize)
            repeat {
                storage.withUnsafeMutableBytes {
                    var buffer = OutputBuffer($0)
                    steps.append(connection.advance(into: &buffer, at: now))
                    output += buffer.bytes
                }
                if case .request(let request) = steps.last { requests.append(request) }
            } while steps.last != .wait && steps.last != .close
        } while !rest.isEmpty
    }

    func respond(_ body: HTTPResponse.Body, status: Int = 200, headers: [String: String] = [:]) {
        connection.respond(with: HTTPResponse(status: status, headers: headers, body: body))
        feed()
    }

    /// Moves bytes both ways until neither end has any.
    func talk(to other: Peer) {
        repeat {
            feed(exchange(&other.output, with: []), pieceSize: 999)
            other.feed(exchange(&output, with: []), pieceSize: 777)
        } while !other.output.isEmpty
    }

    /// Lets `seconds` pass.
    func wait(_ seconds: Int64) {
        now = now + .seconds(seconds)
        if connection.expire(at: now) { feed() }
    }
}

/// The head of a request of HTTP/1.1.
func head(_ line: String, _ headers: String...) -> String {
    (["\(line) HTTP/1.1", "Host: a"] + headers + ["", ""]).joined(separator: "\r\n")
}
