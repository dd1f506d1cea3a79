import FreshetCore
import FreshetNet
import Glibc
import TestSupport
import Testing

/// Client and server over real sockets on the loopback.
@Suite struct ControlServerTests {
    private let scratch: Scratch
    private let peers: ControlPeers

    init() throws {
        scratch = try Scratch()
        peers = try ControlPeers(scratch.path)
    }

    @Test func `messages go both ways`() throws {
        let server = try peers.server()
        let client = try peers.client(of: server)
        #expect(try client.wait() == .connected)
        let number = try server.waitForOpened()
        #expect(client.send(Array("hello".utf8)))
        #expect(try server.wait() == .message(number, Array("hello".utf8)))
        server.send(Array("and you".utf8), to: number)
        #expect(try client.wait() == .message(Array("and you".utf8)))
        client.close()
        #expect(try server.wait() == .closed(number))
    }

    @Test func `a long message arrives whole`() throws {
        let server = try peers.server()
        let client = try peers.client(of: server)
        #expect(try client.wait() == .connected)
        let number = try server.waitForOpened()
        let text = [UInt8]((0..<60_000).map { UInt8(ascii: "a") + UInt8($0 % 26) })
        #expect(client.send(text))
        #expect(try server.wait() == .message(number, text))
        server.send(text, to: number)
        #expect(try client.wait() == .message(text))
    }

    @Test func `what was sent before a close arrives, and the reason with it`() throws {
        let server = try peers.server()
        let client = try peers.client(of: server)
        #expect(try client.wait() == .connected)
        let number = try server.waitForOpened()
        for index in 0..<10 { server.send(Array("\(index)".utf8), to: number) }
        server.close(number, reason: "the token is wrong", isRefusal: true)
        for index in 0..<10 { #expect(try client.wait() == .message(Array("\(index)".utf8))) }
        #expect(try client.wait() == .refused(reason: "the token is wrong"))
    }

    @Test func `a server whose key is not the pinned one is refused before anything is said`() throws {
        let server = try peers.server()
        var url = peers.url(of: server)
        url.pin?[0] ^= 1
        let client = try ControlClient(url, seed: 1)
        guard case .refused(let reason) = try client.wait() else {
            Issue.record("it was let in")
            return
        }
        #expect(reason.contains("pins"))
        #expect(server.next() == nil)
    }

    @Test func `without a pin a self-signed certificate is not believed`() throws {
        let server = try peers.server()
        var url = peers.url(of: server)
        url.pin = nil
        let client = try ControlClient(url, seed: 1)
        guard case .refused(let reason) = try client.wait() else {
            Issue.record("it was let in")
            return
        }
        #expect(reason.contains("use its full join URL, with pin="), "\(reason)")
        #expect(server.next() == nil)
    }

    @Test func `a client comes back after its server did`() throws {
        var server: ControlServer? = try peers.server()
        let port = UInt16(try #require(server).port)
        let client = try peers.client(of: try #require(server))
        #expect(try client.wait() == .connected)
        server = nil
        guard case .disconnected = try client.wait() else {
            Issue.record("the end of the server was not told")
            return
        }
        #expect(!client.send([65]))
        let second = try peers.server(port: port)
        var event = try client.wait()
        while case .disconnected = event { event = try client.wait() }
        #expect(event == .connected)
        _ = try second.waitForOpened()
    }

    @Test func `a message that is too long closes its connection and no other`() throws {
        var limits = ControlServerLimits()
        limits.messageByteCount = 4_096
        let server = try peers.server(limits: limits)
        let client = try peers.client(of: server)
        let other = try peers.client(of: server)
        #expect(try client.wait() == .connected)
        #expect(try other.wait() == .connected)
        var numbers: Set<UInt32> = [try server.waitForOpened(), try server.waitForOpened()]
        #expect(client.send([UInt8](repeating: 65, count: 5_000)))
        #expect(try client.wait() == .refused(reason: "a message is longer than 4096 bytes"))
        guard case .closed(let gone) = try server.wait() else {
            Issue.record("the connection stayed")
            return
        }
        numbers.remove(gone)
        #expect(other.send([66]))
        #expect(try server.wait() == .message(try #require(numbers.first), [66]))
    }

    @Test func `a client that reads nothing is let go, with bounded memory`() throws {
        var limits = ControlServerLimits()
        limits.sendByteCount = 100_000
        let server = try peers.server(limits: limits)
        let client = try peers.client(of: server)
        #expect(try client.wait() == .connected)
        let number = try server.waitForOpened()
        let text = [UInt8](repeating: 65, count: 50_000)
        for _ in 0..<200 { server.send(text, to: number) }
        #expect(try server.wait() == .closed(number))
    }

    /// Opens a WebSocket at the port that it is given and sends 400 messages in one write, and so in one TLS record.
    private static let flood = #"""
        import socket, ssl, sys
        plain = socket.create_connection(("127.0.0.1", int(sys.argv[1])))
        link = ssl._create_unverified_context().wrap_socket(plain)
        link.sendall(b"GET /control HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
            b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
            b"Sec-WebSocket-Protocol: freshet.v1\r\n\r\n")
        link.recv(4096)
        link.sendall((b"\x81\x81" + bytes(4) + b"A") * 400)
        link.recv(1)
        """#

    /// In a process of its own, because a server that is stuck cannot be closed either.
    @Test func `more messages at once than may wait keep nobody else waiting, and none is lost`() async {
        await #expect(processExitsWith: .success) {
            // Whoever waits is ended, and has failed.
            alarm(20)
            let scratch = try Scratch()
            let peers = try ControlPeers(scratch.path)
            let server = try peers.server()
            let flood = try Running("python3", ["-c", ControlServerTests.flood, "\(server.port)"])
            let number = try server.waitForOpened()
            #expect(try server.wait() == .message(number, [65]))
            let other = try peers.client(of: server)
            #expect(try other.wait() == .connected)
            var messageCount = 1
            while messageCount < 400 {
                if try server.wait() == .message(number, [65]) { messageCount += 1 }
            }
            #expect(!flood.hasEnded)
        }
    }

    /// In a process of its own, because the environment holds for all of it.
    @Test func `a proxy for the web is not asked for the route to a server`() async {
        await #expect(processExitsWith: .success) {
            setenv("http_proxy", "http://127.0.0.1:9", 1)
            let scratch = try Scratch()
            let peers = try ControlPeers(scratch.path)
            let server = try peers.server()
            let client = try peers.client(of: server)
            #expect(try client.wait() == .connected)
        }
    }

    @Test func `a server that vanishes is noticed within a minute, whatever was sent to it`() throws {
        let server = try peers.server()
        let client = try peers.client(of: server)
        #expect(try client.wait() == .connected)
        #expect(userTimeout(to: server.port) == [40_000])
    }

    /// For how many milliseconds the kernel bears silence on each connection of this process to `port`.
    private func userTimeout(to port: Int) -> [UInt32] {
        (Int32(0)..<8_192).compactMap { descriptor in
            var address = sockaddr_in()
            var size = socklen_t(MemoryLayout<sockaddr_in>.size)
            let status = withUnsafeMutableBytes(of: &address) { bytes in
                getpeername(descriptor, bytes.assumingMemoryBound(to: sockaddr.self).baseAddress!, &size)
            }
            guard status == 0, address.sin_port == UInt16(port).bigEndian else { return nil }
            var userTimeout: UInt32 = 0
            size = 4
            let isTCP = getsockopt(descriptor, Int32(IPPROTO_TCP), TCP_USER_TIMEOUT, &userTimeout, &size) == 0
            return isTCP ? userTimeout : nil
        }
    }

    @Test func `one address has so many connections and no more, and the others play on`() throws {
        var limits = ControlServerLimits()
        limits.connectionsPerAddress = 8
        let server = try peers.server(limits: limits)
        let thread = try ControlThread(connectionLimit: 64)
        let url = peers.url(of: server)
        var greedy: [ControlClient] = []
        for seed in 0..<40 { greedy.append(try ControlClient(url, seed: UInt64(seed), thread: thread)) }
        for _ in 0..<8 { _ = try server.waitForOpened() }
        let other = try ControlClient(url, seed: 99, from: "127.0.0.2")
        #expect(try other.wait() == .connected)
        guard case .opened(let number, let address) = try server.wait() else {
            Issue.record("the greedy one got another")
            return
        }
        #expect(address.host == "127.0.0.2")
        #expect(other.send([66]))
        #expect(try server.wait() == .message(number, [66]))
        #expect(server.connectionCount == 9)
    }

    /// In a process of its own, because the environment names the authorities.
    @Test func `without a pin, an authority of the system must vouch for the very host`() async {
        await #expect(processExitsWith: .success) {
            let scratch = try Scratch()
            let files = try await TestCertificate("a", in: scratch)
            setenv("SSL_CERT_FILE", files.authority, 1)
            let certificate = try ControlCertificate(certificatePath: files.chain, keyPath: files.key)
            for host in ["127.0.0.1", "127.0.0.2"] {
                let server = try ControlServer(
                    listen: try #require(SocketAddress(host, port: 0)), certificate: certificate)
                let event = try ControlClient(
                    ControlURL(host: host, port: UInt16(server.port), name: "a"), seed: 1
                ).wait()
                #expect(
                    host == "127.0.0.1" ? event == .connected : "\(event)".contains("untrusted certificate"))
                withExtendedLifetime(scratch) { server.close() }
            }
        }
    }
}
