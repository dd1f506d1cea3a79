import FreshetHTTP
import Testing

/// These hold with either parser, and however the bytes are cut.
@Suite struct MessageReaderTests {
    @Test(arguments: [1, 7, Int.max]) func `a request is read whole`(pieceSize: Int) throws {
        let peer = try Peer()
        let first = head(
            "PUT /b?c", "Empty:", "X-Forwarded-For: 1 \t", "Other: ", "x-forwarded-for:2",
            "Connection: Upgrade",
            "Upgrade: h2c", "Content-Length: 3")
        let second =
            head("PATCH /", "Transfer-Encoding: chunked") + "2;a=b\r\nde\r\n1\r\nf\r\n0\r\nHost: b\r\n\r\n"
        peer.feed("\r\n\(first)abc\(second)".utf8, pieceSize: pieceSize)
        #expect(
            peer.requests.map { [$0.method, $0.target, $0[.forwardedFor]] } == [["PUT", "/b?c", "1, 2"]])
        peer.respond(.bytes([]))
        #expect(peer.requests.map(\.body) == [Array("abc".utf8), Array("def".utf8)])
        #expect(peer.requests.allSatisfy { $0[.host] == "a" && !$0.isWebSocket })
    }

    @Test(arguments: ["GET / HTTP/1.0\n\n", "GET / HTTP/1.1\nHost: a\n\n", "GET / HTTP/1.1\r\nHost:\r\n\r\n"])
    func `simple clients are understood`(text: String) throws {
        let peer = try Peer()
        peer.feed(text.utf8)
        #expect(peer.requests.map(\.target) == ["/"], "\(peer.text)")
    }

    @Test(arguments: [1, Int.max]) func `a URL may have UTF-8, and headers and body stay as they are`(
        pieceSize: Int
    ) throws {
        let peer = try Peer()
        peer.feed("PUT /a$é?é HTTP/1.1\nHost: é\r\nContent-Length: 3\n\n\né".utf8, pieceSize: pieceSize)
        #expect(peer.requests.map { [$0.target, $0[.host]] } == [["/a$%C3%A9?%C3%A9", "é"]])
        #expect(peer.requests.first?.body == Array("\né".utf8))
    }

    @Test(arguments: [3, Int.max]) func `each mistake has its status, and ends the connection`(pieceSize: Int)
        throws
    {
        let mistakes = [
            ("\u{1}\u{2}\r\n\r\n", 400), ("GET / HTTP/1.1\r\n\r\n", 400), (head("GET /", "Host: b"), 400),
            (head("GET /", "A : b"), 400), (head("GET /", "Authorization: \0a"), 400),
            (head("PUT /", "Content-Length: -1"), 400),
            (head("PUT /", "Content-Length: 1", "Content-Length: 2"), 400),
            (head("PUT /", "Content-Length: 1", "Transfer-Encoding: chunked"), 400),
            (head("PUT /", "Transfer-Encoding: gzip"), 400),
            (head("PUT /", "Transfer-Encoding: gzip, chunked"), 501),
            (head("GET /" + String(repeating: "p", count: 8200)), 414), (head("PUT /", "Expect: more"), 417),
            (head("GET /", "Cookie: " + String(repeating: "x", count: 32_800)), 431),
            (head("GET /", "Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 8"), 426),
            (head("BREW /"), 501), (head("CONNECT a:1"), 501), ("GET / HTTP/3.0\r\n\r\n", 505),
        ]
        for (text, status) in mistakes {
            let peer = try Peer()
            peer.feed(text.utf8, pieceSize: pieceSize)
            #expect(peer.status == status, "\(text.prefix(80)) got \(peer.text)")
            #expect(peer.requests.isEmpty && peer.steps.contains(.shutDown))
        }
    }

    @Test func `a body over the limit is not read, and no request follows it`() throws {
        let chunked = head("PUT /", "Transfer-Encoding: chunked")
        let filler = String(repeating: "x", count: 4096)
        for text in [
            head("PUT /", "Content-Length: 65537"),
            chunked + String(repeating: "1000\r\n\(filler)\r\n", count: 17),
            chunked + String(repeating: "1;\(filler)\r\nx\r\n", count: 200),
        ] {
            let peer = try Peer()
            peer.feed((text + head("GET /")).utf8)
            peer.respond(.bytes([]), status: 413)
            #expect(peer.requests.map(\.body) == [nil] && peer.steps.contains(.shutDown))
        }
    }
}
