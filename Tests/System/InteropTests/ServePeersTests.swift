import Foundation
import TestSupport
import Testing

/// The service's outputs and metrics, read by FFmpeg and Prometheus.
@Suite struct ServePeersTests {
    private let clip = TestMedia.clip("clip.ts")
    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    /// FFmpeg decodes video and audio from `input` without an error. The video starts a little after the audio.
    private func plays(_ input: String...) async throws {
        let words =
            ["-v", "error", "-xerror"] + input + [
                "-map", "0:v", "-map", "0:a", "-t", "2", "-f", "framecrc", "-",
            ]
        let played = try await run("ffmpeg", words, within: 90)
        let frames = played.output.split(separator: "\n")
        #expect(played.status == 0, "\(played)")
        #expect(
            frames.count { $0.hasPrefix("0,") } >= 20 && frames.count { $0.hasPrefix("1,") } >= 20,
            "\(played)")
    }

    @Test func `Prometheus scrapes the service while FFmpeg plays its HLS, SRT and RTMP`() async throws {
        let (listener, caller, rtmp) = (
            Place.local().url("srt"), Place.local().url("srt"), Place.local().url("rtmp") + "/a/key"
        )
        let served = try await Served(
            """
            channels: { news: { source: "\(clip)", loop: true, to: ["\(listener)?mode=listener", "\(caller)", "\(rtmp)"] } }
            """, in: scratch)
        let settings = """
            global: { scrape_interval: 1s }
            scrape_configs: [{ job_name: freshet, static_configs: [{ targets: ["127.0.0.1:\(served.port)"] }] }]
            """
        try settings.write(toFile: scratch.file("prometheus.yml"), atomically: true, encoding: .utf8)
        let address = "127.0.0.1:\(Place.local().port)"
        let prometheus = try Running(
            "prometheus",
            [
                "--config.file", scratch.file("prometheus.yml"), "--storage.tsdb.path", scratch.file("data"),
                "--web.listen-address", address,
            ])
        try await served.channel("news", is: "degraded")
        // The peers come late, so the service has to connect again.
        async let hls: Void = plays("-i", served.url("/news/index.m3u8"))
        async let called: Void = plays("-analyzeduration", "500000", "-i", caller + "?mode=listener")
        async let published: Void = plays("-analyzeduration", "500000", "-listen", "1", "-i", rtmp)
        for _ in 0..<2 {
            try await plays("-analyzeduration", "500000", "-i", listener + "?connect_timeout=60000")
        }
        _ = try await (hls, called, published)

        try await served.request("/metrics").body.write(
            toFile: scratch.file("metrics"), atomically: true, encoding: .utf8)
        let checked = try await run("promtool", ["check", "metrics"], input: scratch.file("metrics"))
        #expect(checked.status == 0, "\(checked)")
        for series in [
            #"dropped_packets_total{channel="news",cause="late"}"#, #"path="tree""#,
            "continuity_errors_total{",
        ] {
            #expect(scratch.text("metrics").contains(series))
        }
        let query = [
            "-s", "http://\(address)/api/v1/query", "--data-urlencode",
            "query=freshet_stream_bytes_total > 0",
        ]
        let deadline = ContinuousClock.now + .seconds(60)
        while try await !run("curl", query).output.contains(#""channel":"news""#) {
            try #require(ContinuousClock.now < deadline, "\(prometheus.errors)")
            try await Task.sleep(for: .milliseconds(300))
        }
        #expect(try await served.request("/healthz").status == 200)
        #expect(try await served.process.stop(within: 30).status == 0)
    }

    @Test func `send gives an SRT listener the stream bit for bit, and fails when there is none`()
        async throws
    {
        let place = Place.local()
        try Data(contentsOf: URL(fileURLWithPath: clip)).prefix(188 * 700).write(
            to: URL(fileURLWithPath: scratch.file("a.ts")))
        let receiver = try await Freshet.startReceiver(
            "record", place.url("srt", "mode=listener&latency=500000"), scratch.file("b.ts"),
            listeningOn: place)
        async let alone = Freshet.run(
            "send", scratch.file("a.ts"), "--speed", "4", "--to", Place.local().url("rtmp") + "/a/b")
        let sent = try await Freshet.run("send", scratch.file("a.ts"), "--to", place.url("srt"))
        #expect(sent.status == 0, "\(sent)")
        #expect(try await receiver.end().status == 0)
        #expect(difference(scratch.file("a.ts"), scratch.file("b.ts")) == nil)
        let failed = try await alone
        #expect(failed.status == 1 && failed.errors.contains("nothing was sent"), "\(failed)")
    }
}
