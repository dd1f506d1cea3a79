import Foundation
import TestSupport
import Testing

/// HLS, played by Chromium and FFmpeg.
@Suite(.timeLimit(.minutes(10)))
struct HLSTests {
    /// A reverse proxy from the first port to the second, which holds each request until the server answers. FFmpeg
    /// gives up at the first refused connection.
    private static let proxy = """
        import http.client, http.server, sys, time
        class Proxy(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                while True:
                    try:
                        server = http.client.HTTPConnection("127.0.0.1", int(sys.argv[2]))
                        server.request("GET", self.path)
                        answer = server.getresponse()
                        body = answer.read()
                        break
                    except (OSError, http.client.HTTPException):
                        time.sleep(0.1)
                self.send_response(answer.status)
                self.end_headers()
                self.wfile.write(body)
        proxy = http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Proxy)
        print("ready", flush=True)
        proxy.serve_forever()
        """

    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    /// Makes a clip of H.264 and AAC with 25 frames and one keyframe a second.
    private func clip(seconds: Int, _ more: String = "") async throws -> String {
        let words = """
            -nostdin -v error -y -f lavfi -i testsrc2=s=160x90:r=25:d=\(seconds) -f lavfi -i sine=r=48000:d=\(seconds) \
            -c:v libx264 -preset ultrafast -bf 2 -g 25 -c:a aac \(more)
            """
        let path = scratch.file("clip.ts")
        try #require(
            try await run("ffmpeg", words.split(separator: " ").map(String.init) + [path]).status == 0)
        return path
    }

    /// FFmpeg, which prints a line for each frame that it decodes from `url`.
    private func play(_ url: String) throws -> Running {
        let output = ["-vsync", "passthrough", "-flush_packets", "1", "-f", "framecrc", "-"]
        return try Running("ffmpeg", ["-nostdin", "-v", "warning", "-i", url] + output)
    }

    private func videoCount(_ player: Running) -> Int {
        player.output.split(separator: "\n").count { $0.hasPrefix("0,") }
    }

    @Test func `Chromium plays video and audio as the first viewer of a channel with LATM and long GOPs`()
        async throws
    {
        try await Turnstile.shared.pass {
            let clip = try await clip(seconds: 30, "-g 100 -mpegts_flags latm")
            let served = try await Served(
                "channels: { tv: { source: '\(clip)', loop: true, 'on-demand': true } }", in: scratch)
            // It has loaded all segments when it starts to play.
            let start = """
                location.port == \(served.port) && document.readyState == 'complete' && (window.video ??= Object.assign(
                    document.body.appendChild(document.createElement('video')),
                    { src: '/tv/index.m3u8', preload: 'auto', oncanplay: () => setTimeout(() => video.play(), 300) }))
                """
            let plays = """
                video.currentTime > 7 && video.webkitAudioDecodedByteCount > 0
                    && video.getVideoPlaybackQuality().totalVideoFrames > 100
                """
            let look = [
                Repository.path("Tests/System/Browser/look.py"), served.url("/healthz"), start, plays,
            ]
            let seen = try await run("python3", look, within: 180)
            #expect(seen.status == 0, "\(seen.output) \(seen) \(served.process.errors)")
            #expect(try await served.process.stop().status == 0)
        }
    }

    @Test func `FFmpeg plays on through a restart of the channel and one of the service`() async throws {
        try await Turnstile.shared.pass {
            let clip = try await clip(seconds: 60)
            let channels = { (speed: Double) in "channels: { tv: { source: '\(clip)', speed: \(speed) } }"
            }
            let served = try await Served(channels(1), in: scratch)
            let port = Place.local().port
            let proxy = try Running("python3", ["-c", HLSTests.proxy, "\(port)", "\(served.port)"])
            try await wait(for: "the proxy: \(proxy.errors)", within: 30) { proxy.output.contains("ready") }
            let player = try play("http://127.0.0.1:\(port)/tv/index.m3u8")

            /// Waits until the player has decoded a segment after those that `playlist` lists.
            func playsOn(after playlist: String) async throws {
                let newest = playlist.matches(of: /segment-(\d+)/).compactMap { Int($0.1) }.max() ?? 0
                try await wait(for: "segments after \(newest): \(player.errors) \(proxy.errors)", within: 60)
                {
                    proxy.errors.matches(of: /segment-(\d+)\S* HTTP\S+ 200/).contains {
                        Int($0.1) ?? 0 > newest + 2
                    }
                }
                let count = videoCount(player)
                try await wait(for: "frames: \(player.errors)", within: 60) { videoCount(player) > count }
            }
            try await wait(for: "the first frames: \(player.errors)", within: 60) { videoCount(player) > 0 }
            try await served.reload(channels(1.01), until: "stopped")
            try await playsOn(after: served.request("/tv/index.m3u8").body)
            #expect(!player.errors.contains("skipping"), "\(player.errors)")

            let last = try await served.request("/tv/index.m3u8").body
            #expect(try await served.process.stop().status == 0)
            let again = try Running(
                Freshet.path, ["serve", scratch.file("service.json5")],
                environment: ["XDG_STATE_HOME": scratch.path])
            try await playsOn(after: last)
            #expect(try await again.stop().status == 0)
        }
    }

    @Test func `FFmpeg plays a channel's file to its end, and the last playlist stays`() async throws {
        try await Turnstile.shared.pass {
            let clip = try await clip(seconds: 4)
            let served = try await Served(
                "channels: { film: { source: '\(clip)', 'on-demand': true, restart: 'never' } }", in: scratch)
            let player = try play(served.url("/film/index.m3u8"))
            let played = try await player.end(within: 60)
            #expect(played.status == 0 && videoCount(player) >= 75, "\(played)")
            try await served.channel("film", is: "ended")
            let lines = try await served.request("/film/index.m3u8").body.split(separator: "\n")
            #expect(lines.last == "#EXT-X-ENDLIST")
            for name in lines where !name.hasPrefix("#") {
                #expect(try await served.request("/film/\(name)", "-o", "/dev/null").status == 200)
            }
            #expect(try await served.request("/film/stream.ts").status == 503)
            #expect(try await served.process.stop().status == 0)
        }
    }

    @Test func `watch serves the end of a stream to HLS players before it exits`() async throws {
        try await Turnstile.shared.pass {
            let (clip, stream, site) = (
                try await clip(seconds: 4), Place.local(), "http://127.0.0.1:\(Place.local().port)"
            )
            let watch = try await Freshet.startReceiver(
                "watch", stream.url(), "--latency", "1000", "--out", site, listeningOn: stream)
            try await wait(for: "the server", within: 30) { watch.errors.contains("watch at") }
            let sender = try Freshet.start("send", clip, "--to", stream.url())
            let get = ["-sf", "--retry", "30", "--retry-delay", "1", site + "/index.m3u8"]
            #expect(try await run("curl", get, within: 60).output.hasSuffix("#EXT-X-ENDLIST\n"))
            #expect(try await sender.end().status == 0)
            let player = try play(site + "/index.m3u8")
            let played = try await player.end(within: 60)
            #expect(played.status == 0 && videoCount(player) >= 25, "\(played)")
            #expect(try await watch.end(within: 60).status == 0)
        }
    }
}
