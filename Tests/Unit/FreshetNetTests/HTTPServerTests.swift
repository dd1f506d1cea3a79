import Foundation
import FreshetCore
import FreshetNet
import Glibc
import TestSupport
import Testing

@Suite struct HTTPServerTests {
    private final class NotFound: HTTPHandler {
        func answer(_ request: HTTPRequest) -> HTTPAnswer { .sentence(404, "not found") }
    }

    /// A TCP connection from `host` to `port` of the loopback.
    private func call(_ port: Int, from host: String) throws -> Int32 {
        func place(_ host: String, _ port: Int) -> sockaddr_in {
            var place = sockaddr_in()
            place.sin_family = sa_family_t(AF_INET)
            place.sin_port = in_port_t(port).bigEndian
            place.sin_addr.s_addr = inet_addr(host)
            return place
        }
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        var timeout = timeval(tv_sec: 10, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
        let size = socklen_t(MemoryLayout<sockaddr_in>.size)
        var own = place(host, 0)
        let bound = withUnsafePointer(to: &own) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { bind(descriptor, $0, size) }
        }
        var other = place("127.0.0.1", port)
        let connected = withUnsafePointer(to: &other) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { connect(descriptor, $0, size) }
        }
        try #require(bound == 0 && connected == 0)
        return descriptor
    }

    @Test func `connections of one address that say nothing leave space for those of others`() throws {
        let server = try HTTPServer(
            HTTPServer.listen(address: "127.0.0.1", port: 0), policy: .init(connectionLimit: 10),
            handler: NotFound())
        defer { server.stop() }
        var descriptors: [Int32] = []
        defer { for descriptor in descriptors { close(descriptor) } }
        for _ in 0..<20 { descriptors.append(try call(server.port, from: "127.0.0.2")) }
        let descriptor = try call(server.port, from: "127.0.0.3")
        descriptors.append(descriptor)
        let request = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"
        #expect(send(descriptor, request, request.utf8.count, 0) == request.utf8.count)
        var answer = [UInt8](repeating: 0, count: 12)
        let count = recv(descriptor, &answer, answer.count, 0)
        #expect(count == 12 && String(decoding: answer, as: UTF8.self) == "HTTP/1.1 404")
    }

    /// Runs `body` with a server of ``CheckedHandler``.
    private func withServer(connectionLimit: Int = 200, _ body: (HTTPServer) async throws -> Void)
        async throws
    {
        let server = try HTTPServer(
            HTTPServer.listen(address: "127.0.0.1", port: 0), policy: .init(connectionLimit: connectionLimit),
            loopCount: 3,
            handler: CheckedHandler())
        defer { server.stop() }
        try await body(server)
    }

    @Test(
        arguments: [
            "limits", "mistakes", "bodies", "pipelining", "http10", "halfclose", "departure", "deadline",
            "messages",
            "closing", "backlog", "crowd",
        ], ["http", "https"])
    func `a client's check passes`(check: String, scheme: String) async throws {
        try await withServer { server in
            if check == "deadline" { server.policy.handshakeTimeout = .seconds(5) }
            try await expectPass(of: check, on: server, scheme: scheme)
        }
    }

    private func expectPass(of check: String, on server: HTTPServer, scheme: String) async throws {
        let scratch = try Scratch()
        if scheme == "https" {
            let files = try await TestCertificate("a", in: scratch)
            server.policy.identity = try TLSIdentity(certificatePath: files.chain, keyPath: files.key)
        }
        let script = Repository.path("Tests/Support/HTTP/client.py")
        let outcome = try await run("python3", [script, "\(server.port)", scheme, check], within: 120)
        withExtendedLifetime(scratch) { #expect(outcome.status == 0, "\(outcome)") }
    }

    @Test(arguments: [("full", 12), ("idle", 0), ("silent", 0)], ["http", "https"])
    func `a full server answers everybody, and counts whom it turns away`(
        check: (name: String, refusedCount: Int), scheme: String
    ) async throws {
        try await withServer(connectionLimit: 10) { server in
            server.policy.reserveCount = 8
            server.policy.handshakeTimeout = .seconds(600)
            try await expectPass(of: check.name, on: server, scheme: scheme)
            let counts = server.counts
            #expect(counts.refused[.address] == 1 && counts.refused[.connections] ?? 0 == check.refusedCount)
            if check.name == "silent" { #expect(counts.evicted[.connections] ?? 0 > 0) }
            try await wait(for: "the end of all connections", within: 60) { server.counts.openCount == 0 }
        }
    }

    @Test func `a handshake may take longer than a request`() async throws {
        try await withServer { server in
            try await expectPass(of: "slow_handshake", on: server, scheme: "https")
            #expect(server.counts.failedHandshakeCount == 0)
        }
    }

    @Test func `handshakes that are abandoned, invalid or too slow are counted`() async throws {
        try await withServer { server in
            server.policy.handshakeTimeout = .seconds(5)
            try await expectPass(of: "failed_handshakes", on: server, scheme: "https")
            try await wait(for: "the end of all connections", within: 60) { server.counts.openCount == 0 }
            let counts = server.counts
            #expect(counts.failedHandshakeCount == 3 && counts.timedOutHandshakeCount == 1)
            #expect(counts.lastHandshakeFailure == "127.0.0.1: it has not gone on in time")
        }
    }

    @Test func `forwarding headers count only from a trusted proxy`() async throws {
        try await withServer { server in
            server.policy.proxies = TrustedProxies([try #require(Subnet("127.0.0.2"))])
            let headers = [
                "X-Forwarded-For: 192.0.2.9", "X-Forwarded-For: 192.0.2.1", "X-Forwarded-Proto: https",
            ]
            for (peer, seen) in [("127.0.0.2", "192.0.2.1 true"), ("127.0.0.3", "127.0.0.3 false")] {
                let options = ["-s", "--interface", peer, "http://127.0.0.1:\(server.port)/client"]
                #expect(try await run("curl", options + headers.flatMap { ["-H", $0] }).output == seen)
            }
        }
    }

    @Test func `a trusted proxy may have all connections`() async throws {
        try await withServer(connectionLimit: 10) { server in
            server.policy.proxies = TrustedProxies([try #require(Subnet("127.0.0.2"))])
            let descriptors = try (0..<11).map { _ in try call(server.port, from: "127.0.0.2") }
            defer { for descriptor in descriptors { close(descriptor) } }
            let request = "GET /stream HTTP/1.1\r\nHost: a\r\n\r\n"
            let statuses = descriptors.map { descriptor in
                var answer = [UInt8](repeating: 0, count: 12)
                send(descriptor, request, request.utf8.count, Int32(MSG_NOSIGNAL))
                recv(descriptor, &answer, answer.count, 0)
                return String(decoding: answer.suffix(3), as: UTF8.self)
            }
            #expect(statuses == [String](repeating: "200", count: 10) + ["503"])
        }
    }

    /// In a process of its own, because OpenSSL reads its configuration once.
    @Test func `a system that asks for TLS 1.3 gets no older version`() async {
        await #expect(processExitsWith: .success) {
            let scratch = try Scratch()
            let files = try await TestCertificate("a", in: scratch)
            let policy = "openssl_conf=a\n[a]\nssl_conf=b\n[b]\nsystem_default=c\n[c]\nMinProtocol=TLSv1.3\n"
            try policy.write(toFile: scratch.file("openssl.cnf"), atomically: false, encoding: .utf8)
            setenv("OPENSSL_CONF", scratch.file("openssl.cnf"), 1)
            let identity = try TLSIdentity(certificatePath: files.chain, keyPath: files.key)
            let server = try HTTPServer(
                HTTPServer.listen(address: "127.0.0.1", port: 0),
                policy: .init(connectionLimit: 10, identity: identity),
                handler: NotFound())
            for version in ["1.2", "1.3"] {
                let curl = [
                    "-u", "OPENSSL_CONF", "curl", "-sSk", "--tls-max", version,
                    "https://127.0.0.1:\(server.port)/",
                ]
                let outcome = try await run("env", curl)
                #expect(
                    version == "1.3"
                        ? outcome.status == 0 : outcome.errors.contains("alert protocol version"),
                    "\(outcome)")
            }
            withExtendedLifetime(scratch) { server.stop() }
        }
    }
}
