import Foundation
import TestSupport
import Testing

/// The API of `freshet serve` as an operator uses it: trouble, restarts, viewers, and the alert rules.
@Suite struct ServeAPITests {
    private static let api = "api: { token: 'sesame' },"
    private let clip = TestMedia.clip("clip.ts")
    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    /// Requests `path` below `/api` with the token.
    @discardableResult
    private func call(
        _ served: Served, _ method: String, _ path: String, _ body: String = "", header: String = "A: b"
    )
        async throws -> (status: Int, object: [String: Any])
    {
        let (status, text) = try await served.request(
            "/api/" + path, "-X", method, "-H", "Authorization: Bearer sesame", "-H", header, "-d", body)
        return (status, (try? JSONSerialization.jsonObject(with: Data(text.utf8))) as? [String: Any] ?? [:])
    }

    private func titles(_ served: Served) async throws -> [String] {
        let rows = try await call(served, "GET", "overview").object["channels"] as? [[String: Any]]
        return rows?.compactMap { $0["title"] as? String } ?? []
    }

    @Test func `loss, a lost source and a failure are trouble, and a first wait is none`() async throws {
        let place = Place.local()
        let stages = "udp-receive url=\(place.url()) ! impair loss=4% ! reorder ! depacketize ! channel-serve"
        let served = try await Served(
            """
            publish: { rtmp: \(Place.local().port) }, channels: { new: { source: 'publish', 'publish-key': 'a-key' },
              lossy: { pipeline: '\(stages)' }, broken: '\(scratch.file("missing.ts"))' }
            """, in: scratch)
        let sender = try Freshet.start("send", clip, "--loop", "--speed", "4", "--to", place.url())
        let lossy = try await served.channel("lossy") {
            ($0["trouble"] as? String)?.contains("% of the packets") == true
        }
        #expect(lossy["state"] as? String == "running" && lossy["loss"] as? Double ?? 0 > 0)
        try await sender.stop()
        try await served.channel("lossy") { $0["trouble"] as? String == "the source is lost" }
        #expect(try await served.channel("new", is: "waiting")["trouble"] as? String == "")
        #expect(try await titles(served) == ["broken", "lossy", "new"])
        let log = try await served.request("/api/channels/broken/log").body
        #expect(log.contains("cannot open missing.ts") && !log.contains(scratch.path), "\(log)")
        #expect(try await call(served, "GET", "channels/lossy/viewers").status == 403)
        #expect(try await served.process.stop().status == 0)
    }

    @Test func `viewers of every kind stay through a restart, and are disconnected one by one`() async throws
    {
        let srt = Place.local().port
        let served = try await Served(
            "\(Self.api) publish: { srt: \(srt) }, channels: { a: { source: '\(clip)', loop: true } }",
            in: scratch)
        func viewers() async throws -> [[String: Any]] {
            try await call(served, "GET", "channels/a/viewers").object["viewers"] as? [[String: Any]] ?? []
        }
        try await served.channel("a", is: "running")
        let upgrade = [
            "Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13",
            "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
        ].flatMap { ["-H", $0] }
        let curl = ["curl", "-sN", "-o", "/dev/null"]
        let commands = [
            "ts": curl + [served.url("/a/stream.ts")], "mp4": curl + [served.url("/a/stream.mp4")],
            "page": curl + upgrade + [served.url("/a/live")],
            "srt": [
                "srt-live-transmit", "-q", "-a:no", "srt://127.0.0.1:\(srt)?streamid=read:a", "file://con",
            ],
        ]
        let clients = try commands.mapValues {
            try Running("sh", ["-c", "exec \"$@\" >/dev/null", "sh"] + $0)
        }
        try await served.channel("a") { $0["clients"] as? Int == 4 }
        let stalled = try StalledClient(port: served.port, path: "/a/stream.ts")
        try await served.channel("a") { $0["clients"] as? Int == 5 }
        let ids = try await viewers().map { $0["id"] as? Int }

        #expect(try await served.request("/api/channels/a/restart?token=sesame", "-X", "POST").status == 401)
        #expect(try await call(served, "GET", "channels/a/restart").status == 405)
        #expect(try await call(served, "POST", "channels/b/restart").status == 404)
        #expect(try await call(served, "POST", "channels/a/restart").status == 200)
        try await served.channel("a", is: "running")
        #expect(served.process.errors.ranges(of: "[a] started").count == 2)
        let listed = try await viewers()
        #expect(listed.map { $0["id"] as? Int } == ids)
        #expect(listed.compactMap { $0["kind"] as? String }.sorted() == ["mp4", "page", "srt", "ts", "ts"])
        #expect(
            listed.allSatisfy { $0["address"] as? String == "127.0.0.1" } && listed[4]["bytes"] as? Int != 0)
        for (index, viewer) in listed.enumerated() {
            let path = "channels/a/viewers/\(viewer["id"] as? Int ?? 0)"
            #expect(try await call(served, "DELETE", path).status == 204)
            #expect(try await call(served, "DELETE", path).status == 404)
            try await served.channel("a") { $0["clients"] as? Int == 4 - index }
        }
        for client in clients.values { try await client.end() }
        withExtendedLifetime(stalled) {}
        #expect(try await served.process.stop().status == 0)
    }

    @Test func `the alert rules pass their tests, and use only metrics and labels that the service has`()
        async throws
    {
        let rules = "docs/examples/alerts.yml"
        for words in [
            ["check", "rules", rules], ["test", "rules", "Tests/Support/Fixtures/alerts-test.yml"],
        ] {
            let outcome = try await run("promtool", words.dropLast() + [Repository.path(words[2])])
            #expect(outcome.status == 0, "\(outcome) \(outcome.output)")
        }
        let served = try await Served(
            "channels: { a: { source: '\(Place.local().url())', peers: true } }", in: scratch)
        try await served.channel("a") { $0["health"] != nil }
        // A site has metrics from its first page on.
        let page = #"""
            exec 3<>/dev/tcp/127.0.0.1/$0
            printf '%s\r\n' 'GET /a/live HTTP/1.1' 'Host: a' 'Connection: Upgrade' 'Upgrade: websocket' \
                'Sec-WebSocket-Version: 13' 'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==' '' >&3
            read -r <&3
            printf '\x81\xa1\0\0\0\0{"type":"share","mode":"forward"}' >&3
            until curl -s "$1" | grep -q '^freshet_site_viewers'; do sleep 0.1; done
            """#
        let visit = try await run("bash", ["-c", page, "\(served.port)", served.url("/metrics")], within: 30)
        #expect(visit.status == 0)
        let metrics = try await served.request("/metrics").body.split(separator: "\n")
        let (text, tests) = (
            try Repository.text(rules), try Repository.text("Tests/Support/Fixtures/alerts-test.yml")
        )
        let uses = text.matches(of: #/(freshet_\w+)(?:\{(\w+)=)?/#)
        #expect(uses.count > 8)
        for use in uses {
            let label = use.2.map { $0 + "=" } ?? ""
            #expect(
                metrics.contains {
                    $0.prefix { !"{ ".contains($0) } == use.1 && (label.isEmpty || $0.contains(label))
                },
                "\(use.0)")
        }
        for alert in text.matches(of: #/alert: (\w+)/#) { #expect(tests.contains("alertname: \(alert.1)\n")) }
        #expect(try await served.process.stop().status == 0)
    }
}
