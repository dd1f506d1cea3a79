import Foundation
import TestSupport
import Testing

/// `freshet serve` as a process: reloads, failures, the API, channels on demand.
@Suite struct ServeTests {
    private let clip = TestMedia.clip("clip.ts")
    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    @Test func `a channel's file stage keeps what was written before`() async throws {
        try "earlier".write(toFile: scratch.file("a.ts"), atomically: true, encoding: .utf8)
        let stages = "demux input=\(clip) ! file path=\(scratch.file("a.ts"))"
        let served = try await Served(
            "channels: { a: { pipeline: '\(stages)', restart: 'never' } }", in: scratch)
        _ = try await served.channel("a", is: "ended")
        #expect(try await served.process.stop().status == 0)
        #expect(
            scratch.text("a.ts").hasPrefix("earlier") && fileSize(scratch.file("a.ts")) == fileSize(clip) + 7)
    }

    @Test func `a channel is a member of a tree, and keeps a cache`() async throws {
        let tree = try await TreeSource(clip, ["--loop"])
        let channel = "source: '\(tree.url)', cache: '\(scratch.file("cache"))'"
        let served = try await Served("channels: { a: { \(channel) } }", in: scratch)
        _ = try await served.channel("a") { ($0["statistics"] as? [String: Any])?["cached"] as? Int ?? 0 > 0 }
        #expect(try await served.process.stop().status == 0)
        #expect(try await tree.process.stop().status == 0)
    }

    @Test func `reloads, a failing channel and a stalled client leave a recording and a client bit-exact`()
        async throws
    {
        let group = Place.group()
        try "earlier".write(toFile: scratch.file("news.ts"), atomically: true, encoding: .utf8)
        func file(title: String = "News", _ others: String) -> String {
            """
            log: "json",
            hook: 'echo "$FRESHET_CHANNEL $FRESHET_EVENT $FRESHET_BYTES" >> \(scratch.file("hooks"))', channels: {
              news: { source: "\(group.url())", record: "\(scratch.file("news.ts"))", latency: 1000, title: "\(title)" },
              broken: "\(scratch.file("missing.ts"))",
              \(others) }
            """
        }
        // It waits in a read when it is stopped, which must interrupt no other channel's input.
        #expect(mkfifo(scratch.file("pipe"), 0o600) == 0)
        let files = "other: { source: '\(clip)', loop: true }, "
        let served = try await Served(file(files + "pipe: '\(scratch.file("pipe"))'"), in: scratch)
        try await group.isHeard(by: served.process)
        let stalled = try StalledClient(port: served.port, path: "/news/stream.ts")
        let client = try Running(
            "curl", ["-sN", "--retry", "5", "-o", scratch.file("got.ts"), served.url("/news/stream.ts")])
        let sender = try Freshet.start("send", clip, "--speed", "2", "--to", group.url())
        try await served.channel("news") { $0["clients"] as? Int == 2 }

        try await served.reload(
            file(title: "New", files + "added: '\(group.url())'"), until: "1 added, 0 changed, 1 removed")
        try await served.reload(
            file("other: { source: 'a.ts', lop: true }"), until: "service.json5:6:28: channel other has no")
        try await served.reload(
            file(files + "added: { source: '\(group.url())', latency: 90 }"), until: "0 added, 1 changed")
        #expect(try await sender.end(within: 60).status == 0)
        let sent = try Data(contentsOf: URL(fileURLWithPath: clip))
        try await wait(for: "the client's last bytes", within: 30) {
            scratch.bytes("got.ts").suffix(1880) == sent.suffix(1880)
        }

        let broken = try await served.channel("broken") { $0["restarts"] as? Int ?? 0 >= 2 }
        #expect((broken["error"] as? String)?.contains("missing.ts") == true)
        #expect(try await served.channel("other", is: "running")["restarts"] as? Int == 0)
        #expect(try await served.channel("pipe").isEmpty)
        let outcome = try await served.process.stop(SIGTERM, within: 30)
        #expect(outcome.status == 0, "\(outcome)")
        #expect(try await client.end().status == 0)
        withExtendedLifetime(stalled) {}

        #expect(scratch.text("news.ts") == "earlier")
        #expect(difference(clip, scratch.file("news-2.ts")) == nil)
        // The client starts at a keyframe, perhaps after a copy of the tables.
        let got = scratch.bytes("got.ts").dropFirst(2 * 188)
        #expect(got.count > sent.count / 2 && got == sent.suffix(got.count))
        let hooks = scratch.text("hooks").split(separator: "\n").filter {
            $0.hasPrefix("news") && !$0.contains("source-")
        }
        #expect(hooks == ["news start ", "news segment \(sent.count)", "news stop "])
        let lines = try outcome.errorLines.map {
            try JSONSerialization.jsonObject(with: Data($0.utf8)) as? [String: String]
        }
        #expect(lines.count { $0?["channel"] == "broken" && $0?["level"] == "error" } == 1)
    }

    @Test func `the API adds, changes and removes a channel, whose old segments are deleted`() async throws {
        try FileManager.default.createDirectory(
            atPath: scratch.file("api"), withIntermediateDirectories: true)
        try FileManager.default.copyItem(atPath: clip, toPath: scratch.file("api/clip.ts"))
        let members = "api: { token: 'open sesame', folders: '\(scratch.file("api"))' }"
        let served = try await Served(members, in: scratch)
        func change(_ method: String, _ body: String, token: String = "open sesame") async throws -> Int {
            try await served.request(
                "/api/channels/a", "-X", method, "-H", "Authorization: Bearer \(token)", "-d", body
            ).status
        }
        let settings =
            #"{"source":"clip.ts","speed":8,"record":"r/a.ts","segment":2,"keep-size":"400kB","title":"x\n#y"}"#
        #expect(try await change("PUT", settings, token: "open") == 401)
        #expect(try await change("PUT", "{") == 400)
        #expect(try await change("PUT", String(repeating: " ", count: 65537)) == 413)
        #expect(try await change("PATCH", "{}") == 404)
        #expect(try await change("PUT", settings) == 201)
        try await served.channel("a", is: "ended")
        let kept = try FileManager.default.contentsOfDirectory(atPath: scratch.file("api/r")).sorted()
        #expect(kept == ["a-00005.ts", "a-00006.ts", "a-index.csv"])
        let playlist = "#EXTM3U\n#EXTINF:-1 tvg-id=\"a\",x\\u000A#y\n\(served.url("/a/stream.ts"))\n"
        #expect(try await served.request("/channels.m3u").body == playlist)

        #expect(try await change("PATCH", #"{"record":"../a.ts"}"#) == 400)
        let tree = #""tree":true,"listen":"127.0.0.1:\#(Place.local().port)","token":"for viewers""#
        #expect(
            try await change(
                "PATCH", #"{"record":null,"segment":null,"keep-size":null,"speed":1,"loop":true,\#(tree)}"#)
                == 200)
        try await served.reload(members, until: "0 removed")
        let channel = try await served.channel("a", is: "running")
        #expect((channel["join"] as? String)?.hasSuffix("token=***") == true, "\(channel)")
        #expect(try await served.request("/api/channels/a/tree").status == 401)
        let page = try await served.request("/api/channels/a/tree", "-H", "Authorization: Bearer for viewers")
        #expect(page.body.contains(#""role":"source""#) && !served.process.errors.contains("for%20viewers"))

        // The API's description names exactly the members that a channel has, and those that only some have.
        let text = try await served.request("/api/openapi.json").body
        let described = try ["components", "schemas", "Channel", "properties"].reduce(
            JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any]
        ) { $0?[$1] as? [String: Any] }
        #expect(described?.keys.sorted() == (channel.keys + ["publish", "renditions", "switches"]).sorted())
        #expect(try await change("DELETE", "") == 204)
        #expect(try await served.request("/a/stream.ts").status == 404)
        #expect(try await served.process.stop().status == 0)
    }

    @Test func `channels on demand and udpxy's paths join a group only while they have clients`() async throws
    {
        let group = Place.group()
        let served = try await Served(
            """
            udpxy: { groups: "\(group.address)", interface: "lo" },
            channels: { lazy: { source: "\(group.url())", "on-demand": "1s", clients: 1 } }
            """, in: scratch)
        try await served.channel("lazy", is: "idle")
        #expect(try !group.isJoined(on: "lo", by: served.process))
        #expect(try await served.request("/udp/239.77.255.1:5004").status == 403)
        #expect(try await served.request("/api/channels/lazy", "-X", "DELETE").status == 403)
        let sender = try Freshet.start("send", clip, "--loop", "--to", group.url())
        // As with udpxy, /udp/ also takes a group that carries RTP.
        let clients = try ["/lazy/stream.ts", "/udp/\(group.address):\(group.port)"].enumerated().map {
            try Running("curl", ["-sN", served.url($1)], output: scratch.file("\($0).ts"))
        }
        let sent = try Data(contentsOf: URL(fileURLWithPath: clip))
        for name in ["0.ts", "1.ts"] {
            try await wait(for: "bytes in \(name)", within: 30) { scratch.bytes(name).count > 40 * 188 }
            #expect((sent + sent).range(of: scratch.bytes(name)[(2 * 188)..<(40 * 188)]) != nil)
        }
        #expect(try await served.request("/lazy/stream.ts").status == 503)
        // Clients that leave are noticed also while nothing is written to them.
        try await sender.stop()
        for client in clients { try await client.stop(SIGTERM) }
        try await served.channel("lazy", is: "idle")
        try await wait(for: "the group to be left", within: 30) {
            try !group.isJoined(on: "lo", by: served.process)
        }
        #expect(try await served.process.stop().status == 0)
    }

    @Test func `check warns of what cannot run, and succeeds`() async throws {
        try "{ channels: { a: 'missing.ts' } }".write(
            toFile: scratch.file("a.json5"), atomically: true, encoding: .utf8)
        for words in [[scratch.file("a.json5"), "--quiet"], ["demux input=missing.ts ! stdout"]] {
            let checked = try await run(Freshet.path, ["check"] + words)
            #expect(checked.status == 0 && checked.errors.contains("warning: "), "\(checked)")
            #expect(checked.errorLines.count == 1 && checked.errors.contains("cannot read missing.ts"))
        }
    }

    @Test(arguments: ["event", "event-site"])
    func `check reads the examples for an event`(name: String) async throws {
        let script = """
            openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -keyout key.pem \
            -out fullchain.pem 2>/dev/null && echo a | tee api-token >tree-token \
            && sed s/live.example.com/localhost/ "$1" >a.json5
            """
        let words = [Freshet.path, Repository.path("docs/examples/\(name).json5"), scratch.path]
        let checked = try await run(
            "sh", ["-c", "cd \"$2\" && \(script) && exec \"$0\" check a.json5"] + words)
        #expect(
            checked.status == 0 && checked.output.contains("show: ") && checked.errors.isEmpty, "\(checked)")
    }

    @Test func `check reads the example and refuses a mistake`() async throws {
        let checked = try await Freshet.run("check", Repository.path("docs/examples/service.json5"))
        #expect(checked.status == 0 && checked.output.contains("news: multicast-receive"), "\(checked)")
        try "{ channels: { a: { sourc: 'a.ts' } } }".write(
            toFile: scratch.file("a.json5"), atomically: true, encoding: .utf8)
        for command in ["check", "serve"] {
            let refused = try await Freshet.run(command, scratch.file("a.json5"))
            #expect(refused.status == 2 && refused.errors.contains("a.json5:1:20: "), "\(refused)")
        }
    }
}
