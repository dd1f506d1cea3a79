import Foundation
import TestSupport
import Testing

/// A service that imports a provider's list.
@Suite(.timeLimit(.minutes(5)))
struct ServeImportTests {
    /// Serves a folder to one User-Agent.
    private static let provider = """
        import functools, http.server, sys
        class Handler(http.server.SimpleHTTPRequestHandler):
            def do_GET(self):
                super().do_GET() if self.headers['User-Agent'] == 'Box 1&2' else self.send_error(403)
        handler = functools.partial(Handler, directory=sys.argv[1])
        server = http.server.ThreadingHTTPServer(('127.0.0.1', int(sys.argv[2])), handler)
        print('ready', flush=True)
        server.serve_forever()
        """

    @Test func `entries play on demand, keep their credentials and their folder, and outlast a reload`()
        async throws
    {
        let (scratch, port) = (try Scratch(), Place.local().port)
        func write(_ text: String, to name: String) throws {
            try text.write(toFile: scratch.file(name), atomically: true, encoding: .utf8)
        }
        try FileManager.default.createDirectory(
            atPath: scratch.file("bob/hunter2"), withIntermediateDirectories: true)
        try FileManager.default.copyItem(
            atPath: TestMedia.clip("clip.ts"), toPath: scratch.file("bob/hunter2/1.ts"))
        let server = try Running("python3", ["-c", Self.provider, scratch.path, "\(port)"])
        try await wait(for: "the server", within: 30) { !server.output.isEmpty }
        let url = "http://127.0.0.1:\(port)/bob/hunter2/1.ts"
        let info =
            "#EXTINF:-1 tvg-id=\"n.uk\" tvg-logo=\"http://logo.test/n.png\" tvg-chno=\"1\" group-title=\"UK, HD\",News\n"
        let list =
            "#EXTM3U url-tvg=\"http://guide.test/g.xml\"\n#EXTINF:-1,Denied\n\(url)\n#EXTINF:-1,Nested\ninner.m3u\n"
            + (0..<200).map { "#EXTINF:-1,Other \($0)\n\(url)\n" }.joined()
            + info + "#EXTVLCOPT:http-user-agent=Box 1&2\n\(url)\n"
        try write(list, to: "tv.m3u")
        try write(TestMedia.clip("clip.ts"), to: "inner.m3u")
        let members = """
            api: { token: 'sesame' }, import: { file: 'tv.m3u', 'on-demand': '1s' },
            channels: { own: { source: '\(url)', 'on-demand': true, logo: 'o.png', group: 'Mine', number: 9 } }
            """
        let served = try await Served(members, in: scratch)
        let playlist = try await served.request("/channels.m3u").body
        #expect(
            playlist.hasPrefix(
                "#EXTM3U url-tvg=\"http://guide.test/g.xml\"\n"
                    + "#EXTINF:-1 tvg-id=\"own\" tvg-logo=\"o.png\" tvg-chno=\"9\" group-title=\"Mine\",own\n"
            ))
        #expect(playlist.hasSuffix(info + served.url("/news/stream.ts\n")))
        #expect(try await served.channel("news", is: "idle")["origin"] as? String == "import")
        let token = "Authorization: Bearer sesame"
        #expect(try await served.request("/api/channels/news", "-X", "DELETE", "-H", token).status == 409)

        let clients = try ["news", "denied", "nested"].map {
            try Running("curl", ["-sN", "-o", scratch.file($0), served.url("/\($0)/stream.ts")])
        }
        try await wait(for: "the stream and two failures: \(served.process.errors)", within: 30) {
            scratch.bytes("news").count > 10_000 && served.process.errors.contains("403")
                && served.process.errors.contains("leads out of the list's folder")
        }
        let denied = try await served.request("/api/channels/denied", "-H", token).body
        try write(list.replacing("Other 7\n", with: "Seven\n"), to: "tv.m3u")
        try await served.reload(members, until: "1 added, 0 changed, 1 removed")
        #expect(!clients[0].hasEnded && !served.process.errors.contains("[news] stopped"))
        #expect(try await served.request("/other-7/stream.ts").status == 404)
        for client in clients { try await client.stop(SIGTERM) }
        try await served.channel("news", is: "idle")
        #expect(try await served.request("/api/channels").body.contains("\"unlisted\":3"))
        #expect(!(playlist + denied + served.process.errors).contains("hunter"), "\(served.process.errors)")
        try await served.process.stop(SIGTERM)
        try await server.stop(SIGTERM)
    }
}
