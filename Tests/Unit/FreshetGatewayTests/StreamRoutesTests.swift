import FreshetCore
import FreshetMedia
import FreshetNet
import Synchronization
import Testing

@testable import FreshetGateway

@Suite struct StreamRoutesTests {
    private let board = StreamBoard(ringByteCount: 1880)

    private func begin() {
        let ring = BroadcastRing(capacity: 1880, joints: .every(188))
        board.source.withLock { $0 = (ring, StreamFeed.Kind.bytes) }
    }

    @Test func `one address cannot watch in all slots, and has those back that it leaves`() throws {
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

    @Test(arguments: [
        ("https://tv.test", "tv.test", true, 101), ("https://tv.test", "TV.test:443", true, 101),
        ("", "tv.test", true, 101),
        ("https://other.test", "tv.test", false, 101), ("https://other.test", "tv.test", true, 403),
        ("https://tv.test:8443", "tv.test", true, 403), ("http://tv.test", "tv.test", true, 403),
        ("null", "tv.test", true, 403),
    ])
    func `a page of another origin needs a feed token to use a login`(
        origin: String, host: String, hasLogin: Bool, status: Int
    ) throws {
        let routes = StreamRoutes(board, limits: [])
        var request = HTTPRequest(method: .get, path: "/live", client: .loopback(.ipv4, port: 9))
        request.query["status"] = "1"
        guard
            case .bytes(let bytes) = routes.live(
                request, programme: { Programme(title: "", hasEnded: false) }
            ).body
        else {
            Issue.record("there is no status")
            return
        }
        let feedToken = try #require(
            String(decoding: bytes, as: UTF8.self).firstMatch(of: /"ticket":"(\w+)"/)
        ).1
        (request.isWebSocket, request.isSecure, request.mayHaveLogin) = (true, true, hasLogin)
        (request.origin, request.host) = (origin, host)
        for (given, expected) in [(nil, status), ("0", status), (String(feedToken), 101)] {
            request.query["ticket"] = given
            #expect(routes.live(request) { nil }.status == expected)
        }
    }

    @Test func `a feed token expires`() {
        let feedTokens = FeedTokens()
        let first = feedTokens.current(at: .zero)
        #expect(
            feedTokens.current(at: .zero + .seconds(301)) != first
                && feedTokens.accepts(first, at: .zero + .seconds(599)))
        #expect(
            !feedTokens.accepts(first, at: .zero + .seconds(601)) && !FeedTokens().accepts(first, at: .zero))
    }

    private struct NoMemory: RemuxerAdmission {
        func admitRemuxer(byteCount: Int, at now: Instant) throws(StageError) -> any Sendable {
            throw .failure("no room")
        }
    }

    @Test func `without memory for a remuxer, only the viewers who need one are refused`() {
        let board = StreamBoard(ringByteCount: 1880, server: ServerHandle(admission: NoMemory()))
        let ring = BroadcastRing(capacity: 1880, joints: .every(188))
        board.source.withLock { $0 = (ring, StreamFeed.Kind.transportStream) }
        let routes = StreamRoutes(board, limits: [])
        let answers = ["stream.ts", "stream.mp4", "index.m3u8"].map {
            routes.answer($0, from: .loopback(.ipv4, port: 9))
        }
        #expect(
            answers.map(\.status) == [200, 503, 503]
                && answers.map { $0.headers["retry-after"] } == [nil, "5", "5"])
        #expect(board.takeNotice() == "a viewer was refused: no room" && board.counts.refused == 2)
        #expect(throws: StageError.self) {
            try BrowserFeed(board, transcodes: TranscodeLimit(0)).job(.off, of: ring)
        }
    }
}
