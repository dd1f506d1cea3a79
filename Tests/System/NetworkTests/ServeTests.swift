import Foundation
import TestSupport
import Testing

/// `freshet serve` with live streams: reloads, failures, and channels on demand.
@Suite struct ServeTests {
    private let clip = TestMedia.clip("clip.ts")
    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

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
}
