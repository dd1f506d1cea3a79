import Foundation
import TestSupport
import Testing

/// Tokens for the channels of a service, over time and on the other ports.
@Suite(.timeLimit(.minutes(5)))
struct ServeAccessTests {
    private let scratch: Scratch
    private let source = "source: '\(TestMedia.clip("clip.ts"))', loop: true"

    init() throws { scratch = try Scratch() }

    private func log(of service: ClosedService, has text: String) async throws {
        let process = service.served.process
        try await wait(for: "'\(text)' in: \(process.errors)", within: 30) { process.errors.contains(text) }
    }

    @Test func `a link from before the first start plays, also after a restart, until the key is replaced`()
        async throws
    {
        let members = "access: 'token', 'public-url': 'https://tv.test/live', channels: { a: { \(source) } }"
        try Data("{ \(members) }".utf8).write(to: URL(fileURLWithPath: scratch.file("service.json5")))
        let made = try await ClosedService.makeToken("a", in: scratch)
        let token = String(made.output.dropLast())
        #expect(made.status == 0 && token.wholeMatch(of: #/v2\.viewer\.\d+\.\d+\.[\w-]+/#) != nil, "\(made)")
        #expect(made.errorLines.last == "freshet: watch at https://tv.test/live/a/?token=\(token)", "\(made)")

        try await ClosedService(members, in: scratch).stop()
        let service = try await ClosedService(members, in: scratch)
        let played = try await run(
            "ffmpeg",
            ["-v", "error", "-i", service.url("/a/index.m3u8", token: token), "-t", "1", "-f", "null", "-"],
            within: 60)
        #expect(played.status == 0, "\(played)")
        let viewer = try await service.watch("/a/stream.mp4", token: token)
        try FileManager.default.removeItem(atPath: scratch.file("freshet/coordinator.pem"))
        try await service.reload(members, until: "reloaded")
        try await viewer.process.end()
        #expect(try await service.request("/a/stream.ts", token: token).status == 401)
        #expect(
            try await service.request("/a/stream.ts", token: try await service.token("a"), ["-I"]).status
                == 200)
        try await service.stop()
    }

    @Test func `closing and expiry disconnect HTTP and SRT viewers, and a valid token stays`() async throws {
        let port = Place.local().port
        func members(_ access: String) -> String {
            "publish: { srt: \(port) }, channels: { a: { \(source), \(access) }, b: { \(source), access: 'token' } }"
        }
        let service = try await ClosedService(members(""), in: scratch)
        func read(_ id: String) throws -> ClosedService.Viewer {
            try service.start([
                "srt-live-transmit", "-q", "-a:no", "srt://127.0.0.1:\(port)?streamid=\(id)", "file://con",
            ])
        }
        let token = try await service.token("a")
        let anonymous = [try read("read:a"), try await service.watch("/a/stream.ts")]
        let invited = [try read("read:a:\(token)"), try await service.watch("/a/stream.ts", token: token)]
        for viewer in anonymous + invited { try await viewer.grows() }
        try await service.reload(members("access: 'token'"), until: "[a] viewers need a token now")
        for viewer in anonymous { try await viewer.process.end() }
        try await log(of: service, has: "was disconnected: it gave no token")

        let brief = try await service.token("a", "--expires", "5s")
        let expiring = [
            try read("#!::r=a,s=\(brief)"), try await service.watch("/a/stream.ts", token: brief),
        ]
        for viewer in expiring { try await viewer.process.end() }
        try await log(of: service, has: "was disconnected: its token has expired")
        for id in ["read:a", "read:a:\(brief)", "read:b:\(token)", "read:\(token)", token] {
            let refused = try await run("ffprobe", ["-v", "error", "srt://127.0.0.1:\(port)?streamid=\(id)"])
            #expect(refused.status != 0, "\(refused)")
        }
        try await log(of: service, has: "its token is wrong, or for another channel")
        for viewer in invited {
            try await viewer.grows()
            try await viewer.process.stop()
        }
        try await service.stop()
    }

    @Test func `the API closes a channel, and opens it only when it is asked to`() async throws {
        let place = Place.local()
        let service = try await ClosedService("channels: {}", in: scratch)
        let sender = try Freshet.start("send", TestMedia.clip("clip.ts"), "--loop", "--to", place.url())
        func isClosed() async throws -> Bool { try await service.request("/api/channels/a").status == 401 }
        #expect(try await service.change("PUT", "a", "'\(place.url())'") == 201)
        let viewer = try await service.watch("/a/stream.ts")
        #expect(try await service.change("PATCH", "a", "{ access: 'token' }") == 200)
        try await viewer.process.end()
        try await service.watch("/a/stream.ts", token: try await service.token("a")).process.stop()
        for method in ["PUT", "PATCH"] {
            #expect(try await service.change(method, "a", "'\(place.url())'") == 200)
            #expect(try await isClosed(), "\(method)")
        }
        #expect(try await service.change("PATCH", "a", "{ access: 'open' }") == 200)
        #expect(try await !isClosed())
        try await service.reload("access: 'token'", until: "reloaded")
        #expect(try await service.request("/a/stream.ts").status == 401)
        #expect(try await service.change("PATCH", "a", "{ access: 'open' }") == 400)
        try await sender.stop()
        try await service.stop()
    }

    @Test func `closing a service ends its tree for members without the channel's token`() async throws {
        let port = Place.local().port
        let channels =
            "channels: { a: { \(source), tree: 'b', listen: '127.0.0.1:\(port)' }, b: 'missing.ts' }"
        let service = try await ClosedService(channels, in: scratch)
        let url = try await service.served.process.joinURLs()[0]
        let anonymous = try service.start([Freshet.path, "watch", url, "--stay"])
        try await anonymous.grows()
        try await service.reload("access: 'token', " + channels, until: "reloaded")
        try await wait(for: "the tree: \(service.served.process.errors)", within: 30) {
            service.served.process.errors.components(separatedBy: "join with").count > 2
        }
        let invited = try service.start([
            Freshet.path, "watch", "\(url)&token=\(try await service.token("a"))",
        ])
        try await invited.grows()
        try await wait(for: "a refusal: \(anonymous.process.errors)", within: 30) {
            anonymous.process.errors.contains("token")
        }
        // It may play what it had received, and then gets nothing more.
        let goal = invited.byteCount + 100_000
        try await wait(for: "the stream", within: 30) { invited.byteCount >= goal }
        let byteCount = anonymous.byteCount
        for query in ["", "&token=\(try await service.token("b"))"] {
            let refused = try await Freshet.run("watch", url + query)
            #expect(
                refused.status == 1 && refused.output.isEmpty && refused.errors.contains("token"),
                "\(refused)")
        }
        for path in ["/streams", "/streams/b"] {
            let page = try await run(
                "curl", ["-sk", "-w", "%{http_code}", "https://127.0.0.1:\(port)\(path)"])
            #expect(page.output.hasSuffix("403"), "\(page.output)")
        }
        try await invited.grows()
        #expect(anonymous.byteCount == byteCount)
        _ = try await (anonymous.process.stop(), invited.process.stop())
        try await service.stop()
    }
}
