import FreshetCore
import FreshetNet
import Testing

@testable import FreshetGateway

@Suite struct ServerWarningsTests {
    @Test func `each kind of trouble is reported at once, and then once a minute`() {
        var warnings = ServerWarnings()
        var counts = ConnectionCounts()
        func lines(at seconds: Int64) -> [String] {
            Array(AnyIterator { warnings.next(of: counts, at: .zero + .seconds(seconds)) })
        }
        #expect(lines(at: 0) == [])
        counts.connectionLimit = 100
        counts.refused = [.address: 1, .connections: 2]
        counts.failedHandshakeCount = 1
        counts.lastHandshakeFailure = "192.0.2.1: why"
        #expect(
            lines(at: 1) == [
                "3 HTTP connections were refused with status 503 at the limit of 100 connections, "
                    + "which grows with that of clients",
                "1 TLS handshake has failed; the last was with 192.0.2.1: why",
            ])
        counts.failedHandshakeCount = 8
        counts.evicted = [.openFiles: 1]
        counts.lastLimit = .openFiles
        #expect(lines(at: 60).map { $0.hasPrefix("1 idle") && $0.contains("open files") } == [true])
        #expect(lines(at: 61) == ["7 TLS handshakes have failed; the last was with 192.0.2.1: why"])
    }

    @Test func `viewers that a limit of clients refuses are reported once`() {
        var warnings = ServerWarnings()
        let server = ServerHandle()
        for _ in 0..<2 { server.noteRefusedClient("too many") }
        let now = Instant.zero + .seconds(100)
        #expect(warnings.next(of: server, at: now) == "2 viewers were refused; the last was told 'too many'")
        #expect(warnings.next(of: server, at: now + .seconds(100)) == nil)
    }
}
