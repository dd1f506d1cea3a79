import Foundation
import FreshetCore
import FreshetNet
import Synchronization
import TestSupport
import Testing

@testable import FreshetGateway

@Suite struct HLSOutputTests {
    private let board = HLSOutputTests.newBoard()
    private let clip: Data

    init() throws { clip = try Data(contentsOf: URL(fileURLWithPath: TestMedia.clip("clip.ts"))) }

    private static func newBoard() -> StreamBoard {
        StreamBoard(ringByteCount: 4 << 20)
    }

    /// Gives `board` a stream all at once: `stream`, or one of twelve seconds.
    private func play(_ stream: Data? = nil, on board: StreamBoard) {
        let ring = BroadcastRing(capacity: board.ringByteCount, joints: .every(188))
        ring.mark(isStart: true, needsHead: false)
        (stream ?? clip).withUnsafeBytes { ring.append($0) }
        board.source.withLock { $0 = (ring, StreamFeed.Kind.transportStream) }
    }

    private func get(_ file: String, of routes: StreamRoutes) -> HTTPAnswer {
        routes.answer(file, from: .loopback(.ipv4, port: 9), segmentQuery: "token=a")
    }

    /// Reloads the playlist until it meets `condition`. It does not suspend: other tests could then keep it waiting
    /// until the output takes the player for gone.
    private func playlist(of routes: StreamRoutes, until condition: (PlaylistFile) -> Bool) throws
        -> PlaylistFile
    {
        let deadline = MonotonicClock.now + .seconds(60)
        while MonotonicClock.sleep(until: MonotonicClock.now + .milliseconds(5)) < deadline {
            var answer = get("index.m3u8", of: routes)
            while case .later(let poll) = answer.body {
                _ = MonotonicClock.sleep(until: MonotonicClock.now + .milliseconds(5))
                answer = poll() ?? answer
            }
            guard answer.status == 200, case .bytes(let bytes) = answer.body else { continue }
            let file = try PlaylistFile(String(decoding: bytes, as: UTF8.self))
            if condition(file) { return file }
        }
        throw TimedOut("the playlist")
    }

    @Test func `the playlist goes on after a restart, ends with the stream, and starts again after that`()
        throws
    {
        let routes = StreamRoutes(board, limits: [])
        play(on: board)
        let before = try playlist(of: routes) { !$0.items.isEmpty }
        #expect(before.items[0].uri == "segment-\(before.sequence).ts?token=a")

        board.endStream()
        let whole = try playlist(of: routes) { $0.milliseconds >= 11_900 }
        #expect(whole.sequence == before.sequence && !whole.hasEnded)

        play(on: board)
        _ = try playlist(of: routes) { $0.numbers.upperBound > whole.numbers.upperBound }
        board.endStream()
        board.setOpen(false)
        let last = try playlist(of: routes, until: \.hasEnded)
        #expect(last.numbers.upperBound == whole.numbers.upperBound + whole.items.count)
        #expect(last.items.last?.discontinuityNumber == before.items[0].discontinuityNumber + 1)

        board.setOpen(true)
        play(on: board)
        let again = try playlist(of: routes) { !$0.hasEnded }
        #expect(again.sequence >= last.numbers.upperBound)
        for number in before.sequence..<last.numbers.upperBound {
            #expect(get("segment-\(number).ts", of: routes).status == 200)
        }
        #expect(get("segment-1.ts", of: routes).status == 404)
    }

    @Test func `the last frames before an outage are listed without waiting for its end`() throws {
        let routes = StreamRoutes(board, limits: [])
        play(on: board)
        #expect(try !playlist(of: routes) { $0.milliseconds >= 11_900 }.hasEnded)
    }

    @Test func `a new player gets at once a playlist in which it starts at a keyframe`()
        async throws
    {
        let scratch = try Scratch()
        let words =
            "-nostdin -v error -f lavfi -i color=s=160x90:r=25:d=14 -c:v libx264 -preset ultrafast -g 200"
        _ = try await run("ffmpeg", words.split(separator: " ").map(String.init) + [scratch.file("a.ts")])
        let routes = StreamRoutes(board, limits: [])
        play(scratch.bytes("a.ts"), on: board)
        let joined = try playlist(of: routes) { $0.milliseconds == 14_000 }
        #expect(joined.items.count == 7)

        // The third segment from the end is now the second of a GOP.
        let ring = try #require(board.source.withLock { $0?.ring })
        scratch.bytes("a.ts").prefix(188 * 20).withUnsafeBytes { ring.append($0) }
        _ = try playlist(of: routes) { $0.items.last?.uri != joined.items.last?.uri }
        let other = try #require(SocketAddress("192.0.2.1", port: 9))
        guard case .bytes(let bytes) = routes.answer("index.m3u8", from: other).body else {
            Issue.record("the answer waited")
            return
        }
        #expect(try PlaylistFile(String(decoding: bytes, as: UTF8.self)).numbers == joined.numbers)
    }

    @Test func `a new player's reload waits for another segment`() throws {
        let routes = StreamRoutes(board, limits: [])
        play(on: board)
        _ = try playlist(of: routes) { $0.milliseconds >= 11_900 }
        let other = try #require(SocketAddress("192.0.2.1", port: 9))
        guard case .bytes = routes.answer("index.m3u8", from: other).body,
            case .later(let poll) = routes.answer("index.m3u8", from: other).body
        else {
            Issue.record("the first answer waited, or the second did not")
            return
        }
        let last = try playlist(of: routes) { _ in true }
        let ring = try #require(board.source.withLock { $0?.ring })
        clip.withUnsafeBytes { ring.append($0) }
        _ = try playlist(of: routes) { $0.numbers.upperBound > last.numbers.upperBound }
        #expect(poll()?.status == 200)
    }

    @Test func `a stream that has not begun, has ended or is refused has no playlist`() {
        let routes = StreamRoutes(board, limits: [])
        #expect(get("index.m3u8", of: routes).status == 503)
        play(on: board)
        board.setOpen(false)
        #expect(get("index.m3u8", of: routes).status == 503)
        board.setOpen(true)
        board.refusal.withLock { $0 = "the stream is encrypted" }
        #expect(get("index.m3u8", of: routes).status == 503)
    }
}
