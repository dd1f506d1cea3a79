import Foundation
import FreshetCore
import FreshetEngine
import FreshetNet
import TestSupport
import Testing

@testable import FreshetService

@Suite struct AccessGateTests {
    private final class Endless: HTTPStream, WebSocketSession {
        var receivedCount = 0

        func read(into buffer: UnsafeMutableRawBufferPointer) -> HTTPPiece { .later }
        func receive(_ message: UnsafeRawBufferPointer, isText: Bool) { receivedCount += 1 }
        func next() -> WebSocketOutput { .later }
    }

    private let tokens: TestTokens
    private let directory: ChannelDirectory

    init() throws {
        tokens = try TestTokens()
        directory = ChannelDirectory(try configuration("{ channels: {} }"), wakeup: try Wakeup())
    }

    private func apply(_ members: String) throws {
        let read = try configuration("{ \(members) }")
        let rules = AccessRules(read, channels: read.channels, key: tokens.key)
        directory.publish(read, channels: [], named: [:], access: rules)
    }

    private func request(_ path: String, token: String? = nil) -> HTTPRequest {
        var request = HTTPRequest(method: .get, path: path, client: .loopback(.ipv4, port: 1))
        request.query["token"] = token
        return request
    }

    private func answer(_ path: String, token: String? = nil, _ route: HTTPAnswer) -> HTTPAnswer {
        AccessGate(directory: directory).answer(request(path, token: token)) { route }
    }

    /// The answer when it is ready.
    private func outcome(_ answer: HTTPAnswer) -> HTTPAnswer? {
        guard case .later(let poll) = answer.body else { return answer }
        return (0..<100).lazy.compactMap { _ in poll() }.first { _ in true }
    }

    private func hasEnded(_ answer: HTTPAnswer) -> Bool {
        switch answer.body {
        case .stream(let stream): stream.isAborted
        case .webSocket(let session): if case .close(1008, _) = session.next() { true } else { false }
        default: false
        }
    }

    @Test(arguments: ["/a", "/a/", "//a//x", "/a/a-later-route/x", "/a/../assets/page.js"])
    func `any path below a channel is the channel's`(path: String) {
        #expect(AccessGate.resource(at: path) == .outputs("a"))
    }

    @Test func `a channel may be called as the dashboard's file`() {
        #expect(AccessGate.resource(at: "/index.html") == .service)
        #expect(AccessGate.resource(at: "/index.html/") == .outputs("index.html"))
    }

    @Test func `closing a channel ends the responses without a token, also pending ones`() throws {
        let (body, token) = (Endless(), try tokens.make("a"))
        let kinds = [HTTPAnswer.stream(type: "video/mp2t", body), .webSocket(body)]
        let anonymous = kinds.map { answer("/a/x", $0) }
        let delayed = try kinds.map { kind in try #require(outcome(answer("/a/x", .later { kind }))) }
        let invited = kinds.map { answer("/a/x", token: token, $0) }
        let pending = answer("/a/x", .later { nil })
        #expect(!(anonymous + delayed + invited).contains(where: hasEnded))
        #expect(
            anonymous.map(\.status) == [200, 101] && anonymous[0].headers["content-type"] == "video/mp2t")
        try apply("channels: { a: { source: 'a.ts', access: 'token' } }")
        #expect((anonymous + delayed).allSatisfy(hasEnded) && !invited.contains(where: hasEnded))
        #expect(outcome(pending)?.status == 401)
        for case .webSocket(let session) in [anonymous[1].body, invited[1].body] {
            session.receive(.init(start: nil, count: 0), isText: true)
        }
        #expect(body.receivedCount == 1)

        #expect(anonymous.allSatisfy(hasEnded))
        var writer = PrometheusWriter()
        directory.refusals.write(into: &writer)
        #expect(writer.text.contains("{reason=\"missing\"} 5\n"), "each client is counted once")
    }

    @Test func `only the query's token is passed on, and it is escaped`() {
        var request = request("/a/index.m3u8")
        request.authorization = "Bearer the+api/token"
        #expect(request.tokens == ["the+api/token"] && request.tokenQuery == "")
        request.query["token"] = "a\n#b"
        #expect(request.tokenQuery == "token=a%0A%23b")
    }

    @Test
    func `the playlist finds a token's channel far down a closed list, and shows only that list's guide`()
        throws
    {
        func write(_ name: String, count: Int) throws -> String {
            let entries = (0..<count).map { "#EXTINF:-1,\(name)\($0)\nhttp://tv.test/\($0).ts\n" }.joined()
            let text = "#EXTM3U url-tvg=\"http://guide.test/\(name).xml\"\n" + entries
            try Data(text.utf8).write(to: URL(fileURLWithPath: tokens.scratch.file(name + ".m3u")))
            return tokens.scratch.file(name + ".m3u")
        }
        func playlist(_ token: String?) throws -> String {
            let answer = outcome(
                ChannelPlaylist(for: request("/channels.m3u", token: token), directory).answer)
            guard case .stream(let stream)? = answer?.body else { return "" }
            var bytes: [UInt8] = []
            var buffer = [UInt8](repeating: 0, count: 188)
            while case .bytes(let count) = buffer.withUnsafeMutableBytes(stream.read) {
                bytes += buffer[..<count]
            }
            #expect(answer?.headers["content-length"] == "\(bytes.count)")
            return String(decoding: bytes, as: UTF8.self)
        }
        let (free, paid) = (try write("free", count: 1), try write("paid", count: 2100))
        try apply("import: ['\(free)', { file: '\(paid)', access: 'token' }]")
        let (anonymous, token) = (try playlist(nil), try tokens.make("paid2099"))
        #expect(anonymous.contains("/free0/stream.ts\n") && !anonymous.contains("paid"))
        #expect(try playlist(try tokens.make("none")) == anonymous)
        let own = try playlist(token)
        #expect(own.contains("paid.xml") && own.hasSuffix("/paid2099/stream.ts?token=\(token)\n"))
        #expect(own.split(separator: "\n").count == 5 && own.contains("/free0/stream.ts\n"))
        #expect(answer("/paid2098/stream.ts", token: token, .sentence(200, "")).status == 401)
    }
}
