import FreshetHTTP
import Testing

@Suite struct WebSocketEndpointTests {
    private let client: Peer
    private let server: Peer

    init() throws {
        client = try Peer(isClient: true)
        server = try Peer()
        client.talk(to: server)
        server.respond(.webSocket(server), status: 101, headers: ["sec-websocket-protocol": "c"])
        // The example of RFC 6455 §1.3.
        try #require(server.text.contains("sec-websocket-accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n"))
    }

    @Test func `messages go both ways, also right behind the handshake`() {
        let messages = [0, 1, 125, 126, 300, 16_384].map { (0..<$0).map { UInt8($0 % 251) } }
        for peer in [client, server] { peer.outgoing = messages.map { .message(WebSocketMessage($0)) } }
        server.talk(to: client)
        #expect(client.received == messages && server.received == messages)
    }

    @Test func `a message over the limit is refused with the reason`() {
        client.outgoing = [.message(WebSocketMessage(Array(repeating: 0, count: 16_385)))]
        client.talk(to: server)
        #expect(
            client.connection.peerClose == .init(code: 1009, reason: "a message is longer than 16384 bytes"))
        #expect(server.received.isEmpty && server.steps.contains(.shutDown))
    }

    @Test func `a long reason is cut between characters`() {
        server.outgoing = [.close(code: 1008, reason: String(repeating: "é", count: 100))]
        server.talk(to: client)
        #expect(client.connection.peerClose == .init(code: 1008, reason: String(repeating: "é", count: 61)))
    }

    @Test func `a refusal counts also when the peer has cut its reason within a character`() {
        client.feed(server.output + [0x88, 4, 0x03, 0xF0, 0x61, 0xC3])
        #expect(client.connection.peerClose?.code == 1008)
    }

    @Test func `a handler that pauses loses nothing, also when the peer has gone meanwhile`() {
        server.isReceiving = false
        client.outgoing = (0..<1000).map { _ in .message(WebSocketMessage([7])) }
        client.talk(to: server)
        #expect(server.received.isEmpty && !server.connection.wantsInput)
        server.connection.receiveEnd(at: server.now)
        server.feed()
        server.isReceiving = true
        server.feed()
        #expect(server.received.count == 1000 && server.steps.last == .close)
    }
}
