import FreshetCore
import FreshetNet
import Synchronization
import Testing

@testable import FreshetEngine

@Suite struct StreamRoutesTests {
    private let board = StreamBoard(ringByteCount: 1880, waker: ServerWaker())

    private func begin() {
        let ring = BroadcastRing(capacity: 1880, joints: .every(188))
        board.source.withLock { $0 = (ring, StreamFeed.Kind.bytes) }
    }

    @Test func `one address cannot watch in all places, and has those back that it leaves`() throws {
        begin()
        let routes = StreamRoutes(board, limits: [ClientLimit(10)])
        var clients: [HTTPAnswer] = []
        func watch(_ host: String) throws -> Bool {
            clients.append(routes.answer("stream.ts", from: try #require(SocketAddress(host, port: 9))))
            return clients.last?.status == 200
        }
        while try watch("192.0.2.1") {}
        #expect(board.counts.clients == 8)
        #expect(try watch("192.0.2.2"))
        #expect(try !watch("192.0.2.1"))
        // The last place is for a proxy on this host too.
        #expect(try watch("127.0.0.1"))
        #expect(try !watch("127.0.0.1"))
        clients = []
        #expect(try watch("192.0.2.1"))
    }

    @Test func `a request waits for the first packet`() throws {
        let routes = StreamRoutes(board, limits: [], startTimeout: .seconds(600))
        guard case .later(let poll) = routes.answer("stream.ts", from: .loopback(.ipv4, port: 9)).body else {
            Issue.record("the answer did not wait")
            return
        }
        #expect(poll() == nil)
        begin()
        #expect(poll()?.status == 200)
    }
}
