import Foundation
import TestSupport
import Testing

/// `freshet serve` as a process: its file, its API and its playlist.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct ServeTests {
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
            scratch.bytes("a.ts").starts(with: "earlier".utf8)
                && fileSize(scratch.file("a.ts")) == fileSize(clip) + 7)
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
        #expect(
            described?.keys.sorted()
                == (channel.keys + ["gaps", "publish", "renditions", "switches"]).sorted())
        #expect(try await change("DELETE", "") == 204)
        #expect(try await served.request("/a/stream.ts").status == 404)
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

    @Test(arguments: [("event", "publish-key"), ("event-site", "token-signer")])
    func `check reads the examples for an event, and names the key that is to be filled in`(
        name: String, key: String
    ) async throws {
        let script = """
            openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -keyout key.pem \
            -addext subjectAltName=DNS:localhost \
            -out fullchain.pem 2>/dev/null && echo a | tee api-token >tree-token \
            && sed s/live.example.com/localhost/ "$1" >a.json5
            """
        let words = [Freshet.path, Repository.path("docs/examples/\(name).json5"), scratch.path]
        let checked = try await run(
            "sh", ["-c", "cd \"$2\" && \(script) && XDG_STATE_HOME=\"$2\" exec \"$0\" check a.json5"] + words)
        #expect(
            checked.status == 0 && checked.output.contains("show: "), "\(checked)")
        #expect(checked.errors.split(separator: "\n").map { $0.contains(key) } == [true], "\(checked)")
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

    @Test func `only a reader with the token sees more than scheme and host`() async throws {
        let port = Place.local().port
        let served = try await Served(
            """
            api: { token: "api-token" }, channels: {
              a: { source: "http://127.0.0.1:\(port)/ann/HIDE1/a.ts?x=HIDE2",
                to: "rtmp://127.0.0.1:\(port)/HIDE3/k3y-k3y" } }
            """, in: scratch)
        let channel = try await served.channel("a", is: "failed")
        #expect(
            channel["source"] as? String == "http://127.0.0.1"
                && channel["to"] as? [String] == ["rtmp://127.0.0.1"])
        #expect((channel["error"] as? String)?.contains("refused") == true)
        for path in ["/api/channels", "/api/channels/a", "/metrics", "/channels.m3u"] {
            #expect(
                try await !served.request(path, "-H", "Authorization: Bearer wrong").body.contains("HIDE"))
        }
        let whole = try await served.request("/api/channels", "-H", "Authorization: Bearer api-token").body
        #expect(whole.contains("/ann/HIDE1/a.ts") && !whole.contains("k3y-k3y"))
        #expect(try await served.process.stop().status == 0)
    }

    @Test func `the playlist follows a proxy once a reload trusts it`() async throws {
        let channels = "channels: { tv: '\(Place.local().url())' }"
        let served = try await Served(channels, in: scratch)
        func playlist() async throws -> String {
            try await served.request(
                "/channels.m3u", "-H", "Host: tv.example", "-H", "X-Forwarded-Proto: https"
            ).body
        }
        #expect(try await playlist().contains("\nhttp://tv.example/tv/stream.ts"))
        try await served.reload("'trusted-proxies': ['127.0.0.0/8'], " + channels, until: "reloaded")
        #expect(try await playlist().contains("\nhttps://tv.example/tv/stream.ts"))
    }
}
