import FreshetCore
import FreshetHTTP
import Testing

@Suite struct HTTPConnectionTests {
    private final class Letters: HTTPBodySource {
        var pieces: [HTTPPiece] = [.bytes(26), .later, .bytes(1), .end]

        func read(into buffer: UnsafeMutableRawBufferPointer) -> HTTPPiece {
            buffer.copyBytes(from: UInt8(ascii: "a")...UInt8(ascii: "z"))
            return pieces.removeFirst()
        }
    }

    private let peer: Peer

    init() throws { peer = try Peer() }

    @Test func `a stream ends by its last chunk, its length, or the connection`() throws {
        let letters = "abcdefghijklmnopqrstuvwxyz"
        let cases = [
            (
                head("GET /"), [:], "date: today\r\ntransfer-encoding: chunked",
                "00001a\r\n\(letters)\r\n000001\r\na\r\n0\r\n\r\n"
            ),
            (head("GET /"), ["content-length": "27"], "content-length: 27\r\ndate: today", letters + "a"),
            (head("HEAD /"), ["content-length": "27"], "content-length: 27\r\ndate: today", ""),
            ("GET / HTTP/1.0\r\n\r\n", [:], "connection: close\r\ndate: today", letters + "a"),
        ]
        for (request, headers, lines, body) in cases {
            let peer = try Peer()
            peer.feed(request.utf8)
            peer.respond(.stream(Letters()), headers: headers)
            peer.feed()
            #expect(peer.text == "HTTP/1.1 200 OK\r\n\(lines)\r\n\r\n\(body)")
            #expect(peer.steps.contains(.shutDown) == request.contains("1.0") && !peer.connection.hasSource)
        }
    }

    @Test func `a request has five seconds, not counting the time that the server has made it wait`() {
        peer.connection.postponeDeadline(by: .seconds(2))
        for byte in "GET /ab".utf8 {
            #expect(peer.output.isEmpty)
            peer.feed([byte])
            peer.wait(1)
        }
        #expect(peer.status == 408 && !peer.connection.isClosed)
        peer.wait(2)
        #expect(peer.connection.isClosed)
    }

    @Test(arguments: [true, false])
    func `each step of a handshake has its own time, and the request's begins after it`(sendsRequest: Bool) {
        var settings = Peer.settings
        settings.handshakeTimeout = .seconds(30)
        peer.connection = HTTPConnection(settings, at: .zero)
        peer.wait(29)
        peer.connection.noteHandshakeStep(at: peer.now)
        peer.wait(29)
        if sendsRequest { peer.feed("GET".utf8) }
        peer.wait(4)
        #expect(peer.output.isEmpty && peer.connection.hasTimedOut == !sendsRequest)
        peer.wait(1)
        #expect(peer.status == (sendsRequest ? 408 : nil))
    }

    @Test func `a response that is to be the last says so`() {
        peer.feed(head("GET /").utf8)
        peer.connection.endAfterResponse()
        peer.respond(.bytes([]))
        #expect(peer.text.contains("connection: close") && peer.steps.contains(.shutDown))
    }

    @Test(arguments: [(false, "", 503), (false, "GET", 503), (true, "GET", 503), (true, "", nil)])
    func `an abandoned request is answered, and an idle connection only shut down`(
        hasServed: Bool, start: String, status: Int?
    ) {
        if hasServed {
            peer.feed(head("GET /").utf8)
            peer.respond(.bytes([]))
            peer.output = []
        }
        peer.feed(start.utf8)
        peer.connection.abandonRequest()
        peer.respond(.bytes([]), status: 503)
        #expect(peer.status == status && peer.steps.contains(.shutDown))
    }

    @Test func `a client is closed when it has taken nothing for thirty seconds`() {
        peer.feed(head("GET /").utf8)
        peer.respond(.stream(Letters()))
        for hasProgressed in [false, true, true, false] {
            #expect(!peer.connection.isClosed)
            peer.connection.noteOutput(isBlocked: true, hasProgressed: hasProgressed, at: peer.now)
            peer.wait(20)
        }
        #expect(peer.connection.isClosed)
    }

    @Test func `requests that wait for their turn stop the reading`() {
        peer.feed(String(repeating: head("GET /"), count: 200).utf8)
        #expect(peer.requests.count == 1 && !peer.connection.wantsInput)
        for _ in 0..<200 { peer.respond(.bytes([])) }
        #expect(peer.requests.count == 200 && peer.connection.wantsInput)
    }

    @Test(arguments: [
        ("HTTP/1.1 302 Found\r\nLocation: /\r\n\r\n", "status 302"), ("SSH-2.0\r\n", "not valid HTTP"),
        (
            "HTTP/1.1 101 A\r\nUpgrade: websocket\r\nConnection: upgrade\r\nSec-WebSocket-Accept: a\r\n\r\n",
            "invalid"
        ),
        ("HTTP/1.1 101", "not answered within 5 s"),
    ])
    func `a client says why it has no WebSocket`(response: String, words: String) throws {
        let client = try Peer(isClient: true)
        client.feed(response.utf8)
        client.wait(5)
        #expect(client.connection.problem?.contains(words) == true && !client.steps.contains(.opened))
    }

    @Test func `an idle connection outlasts ten minutes while the server allows it`() {
        var settings = Peer.settings
        settings.allowsLongIdle = { true }
        peer.connection = HTTPConnection(settings, at: .zero)
        peer.feed(head("GET /").utf8)
        peer.respond(.bytes([]))
        for _ in 0..<610 { peer.wait(1) }
        #expect(!peer.steps.contains(.shutDown))
        for _ in 0..<15 { peer.wait(1) }
        #expect(peer.steps.contains(.shutDown))
    }

    @Test func `an idle connection is shut down in order`() {
        peer.feed(head("GET /").utf8)
        peer.respond(.bytes([]))
        #expect(!peer.steps.contains(.shutDown))
        peer.wait(5)
        #expect(peer.steps.contains(.shutDown))
    }
}
