import FreshetCore
import FreshetNet
import Glibc
import Synchronization
import TestSupport
import Testing

@testable import FreshetGateway

@Suite struct HTTPServiceTests {
    /// Every client of it costs its loop more time than that has, until it is told to end.
    private final class Burden: HTTPHandler, HTTPStream {
        let signal: StreamSignal? = StreamSignal(.immediate)
        let hasEnded = Atomic(false)

        func answer(_ request: HTTPRequest) -> HTTPAnswer { .stream(type: "a/b", self) }

        func read(into buffer: UnsafeMutableRawBufferPointer) -> HTTPPiece {
            usleep(40_000)
            signal?.raise()
            return hasEnded.load(ordering: .relaxed) ? .end : .later
        }
    }

    @Test func `an overloaded server refuses new viewers, says so once, and takes them again`() async throws {
        let burden = Burden()
        let board = StreamBoard(ringByteCount: 1880)
        let ring = BroadcastRing(capacity: 1880, joints: .every(188))
        board.source.withLock { $0 = (ring, StreamFeed.Kind.transportStream) }
        let routes = StreamRoutes(board, limits: [])
        let service = try HTTPService(
            at: ListenAddress(loopbackPort: 0), policy: .init(connectionLimit: 20), handle: board.server,
            loopCount: 2, handler: burden)
        defer { service.stop() }
        let viewers = try Running(
            "curl",
            ["-sZ", "--parallel-immediate", "--noproxy", "*", "http://127.0.0.1:\(service.port)/[1-6]"])
        try await wait(for: "overload", within: 60) { board.server.isOverloaded }
        let request = HTTPRequest(method: .get, path: "/live", client: .loopback(.ipv4, port: 9))
        let answers =
            ["stream.ts", "stream.mp4", "index.m3u8"].map { routes.answer($0, from: request.client) } + [
                routes.live(request) { nil }
            ]
        #expect(
            answers.allSatisfy { $0.status == 503 && $0.headers["retry-after"] == "5" } && !viewers.hasEnded)
        var warnings = ServerWarnings()
        #expect(warnings.next(of: board.server, at: .zero)?.contains("refused 4 new viewers") == true)
        #expect(warnings.next(of: board.server, at: .zero) == nil)
        burden.hasEnded.store(true, ordering: .relaxed)
        try await wait(for: "recovery", within: 60) { !board.server.isOverloaded }
        #expect(routes.answer("stream.ts", from: request.client).status == 200)
    }
}
