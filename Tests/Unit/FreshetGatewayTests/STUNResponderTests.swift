import FreshetCore
import FreshetNet
import FreshetWire
import TestSupport
import Testing

@testable import FreshetGateway

@Suite struct STUNResponderTests {
    @Test func `it responds from the address that was asked, and says when its port is taken`() async throws {
        try await expectResponse(from: "127.0.0.2", listeningAt: "http://0.0.0.0:0")
    }

    @Test(arguments: ["127.0.0.2", "::1"])
    func `it responds in both address families, on the IPv6 loopback`(host: String) async throws {
        try await expectResponse(from: host, listeningAt: "http://[::]:0")
    }

    private func expectResponse(from host: String, listeningAt url: String) async throws {
        let place = try ListenAddress(url)
        let port = Place.local().port
        let responder = try STUNResponder(beside: place, port: port)
        let server = try #require(SocketAddress(host, port: UInt16(port)))
        let client = try MessageSocket(.loopback(server.family, port: 0), isShared: false)
        let request: [UInt8] = [0, 1, 0, 0, 0x21, 0x12, 0xA4, 0x42] + Array(1...12)
        for datagram in [[1, 2, 3], Array(repeating: 0, count: 9000), request] as [[UInt8]] {
            #expect(client.socket.send(datagram.span.bytes, to: server) == nil)
        }
        var responses: [([UInt8], SocketAddress)] = []
        try await wait(for: "the response", within: 30) {
            client.read { bytes, sender in responses.append((bytes.withUnsafeBytes(Array.init), sender)) }
            return !responses.isEmpty
        }
        let own = try #require(client.socket.localAddress as SocketAddress?).peerAddress
        let expected = STUNBinding(parsing: request.span.bytes)?.response(to: own)
        #expect(responses.map(\.0) == [expected] && responses[0].1 == server)
        let error = #expect(throws: StageError.self) { try STUNResponder(beside: place, port: port) }
        #expect(error?.message.contains("only within their own subnet") == true)
        withExtendedLifetime(responder) {}
    }
}
