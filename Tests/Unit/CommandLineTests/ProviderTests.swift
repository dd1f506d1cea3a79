import Foundation
import TestSupport
import Testing

/// Servers that want certain headers, and that redirect.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct ProviderTests {
    /// Serves a folder to requests with the right headers. `/moved` redirects to `/tv/list.m3u`.
    private static let provider = """
        import functools, http.server, sys
        class Handler(http.server.SimpleHTTPRequestHandler):
            def do_GET(self):
                if (self.headers['User-Agent'], self.headers['Referer']) != ('Box/1.0 (a, b)', 'http://a/?b,c=d'):
                    return self.send_error(403)
                if self.path != '/moved': return super().do_GET()
                self.send_response(302)
                self.send_header('Location', '/tv/list.m3u')
                self.end_headers()
        handler = functools.partial(Handler, directory=sys.argv[1])
        server = http.server.ThreadingHTTPServer(('127.0.0.1', int(sys.argv[2])), handler)
        print('ready', flush=True)
        server.serve_forever()
        """

    @Test func `headers from options, URLs and lists reach redirects, members and segments`() async throws {
        let (scratch, port) = (try Scratch(), Place.local().port)
        let (site, agent, referer) = ("http://127.0.0.1:\(port)", "Box/1.0 (a, b)", "http://a/?b,c=d")
        let suffix = "|User-Agent=Box/1.0%20(a, b)&Referer=\(referer)"
        try FileManager.default.createDirectory(atPath: scratch.file("tv"), withIntermediateDirectories: true)
        try FileManager.default.copyItem(atPath: TestMedia.clip("clip.ts"), toPath: scratch.file("tv/a.ts"))
        let hls = "#EXTM3U\n#EXT-X-TARGETDURATION:9\n#EXTINF:9,\n\(site)/tv/a.ts\n#EXT-X-ENDLIST\n"
        let files = [
            "tv/list.m3u": "#EXTM3U\na.ts\(suffix)\n", "hls.m3u8": hls,
            "kodi.m3u": "\(site)/tv/a.ts\(suffix)\n",
            "vlc.m3u": "#EXTM3U\n#EXTVLCOPT:http-user-agent=\(agent)\n#EXTVLCOPT:http-referrer=\(referer)\n"
                + "#EXTINF:-1,TV\n\(site)/hls.m3u8\n",
        ]
        for (name, text) in files {
            try text.write(toFile: scratch.file(name), atomically: true, encoding: .utf8)
        }
        let server = try Running("python3", ["-c", Self.provider, scratch.path, "\(port)"])
        try await wait(for: "the server", within: 30) { !server.output.isEmpty }
        let options = ["--user-agent", agent, "--header", "Referer: \(referer)"]
        let lines = [
            [site + "/moved"] + options, [scratch.file("hls.m3u8")] + options, [site + "/tv/a.ts" + suffix],
            [site + "/hls.m3u8", "--header", "user-agent:\(agent)", "--header", "Referer: \(referer)"],
            [scratch.file("kodi.m3u")], [scratch.file("vlc.m3u"), "--user-agent", "Other"],
            [site + "/tv/a.ts", "--header", "Referer: \(referer)", "--input-options", "user_agent=\(agent)"],
        ]
        for (index, line) in lines.enumerated() {
            let ended = try await run(Freshet.path, ["record"] + line + [scratch.file("\(index).ts")])
            #expect(ended.status == 0 && ended.complaints.isEmpty, "\(ended)")
            #expect(scratch.bytes("\(index).ts").count > 100_000, "\(ended)")
        }
        let refused = try await Freshet.run("record", site + "/tv/a.ts", scratch.file("none.ts"))
        #expect(refused.status == 1 && refused.errors.contains("403"), "\(refused)")
        try await server.stop(SIGTERM)
    }

    @Test(arguments: [
        (["http://127.0.0.1:9/", "--header", "HIDE"], "'Name: value'"),
        (["http://127.0.0.1:9/", "--header", "A: HIDE\r\nB: c"], "line break"),
        (["http://127.0.0.1:9/|User-Agent=HIDE%0AB: c"], "line break"),
        (["http://127.0.0.1:9/", "--header", "User-Agent: HIDE", "--user-agent", "b"], "given twice"),
        (["rtsp://127.0.0.1:9/", "--header", "A: HIDE"], "needs an HTTP URL"),
        (["srt://127.0.0.1:9", "--user-agent", "a"], "needs an HTTP or RTSP URL"),
        (["rtp://127.0.0.1:9", "--user-agent", "a"], "no effect"),
    ])
    func `a header that cannot be sent is refused without its value`(words: [String], hint: String)
        async throws
    {
        let scratch = try Scratch()
        let ended = try await run(Freshet.path, ["record"] + words + [scratch.file("a.ts")])
        #expect(ended.status == 2 && ended.errorLines.count == 1 && ended.errors.contains(hint), "\(ended)")
        #expect(!ended.errors.contains("HIDE"), "\(ended)")
    }

    @Test func `an option that FFmpeg does not take is reported`() async throws {
        let scratch = try Scratch()
        let ended = try await Freshet.run(
            "record", TestMedia.clip("clip.mp4"), scratch.file("a.ts"), "--input-options",
            "probesize=900000,probsize=1")
        #expect(ended.status == 0 && ended.errors.contains("FFmpeg has no option probsize for"), "\(ended)")
    }
}
