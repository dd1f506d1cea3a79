import Foundation
import TestSupport
import Testing

/// FFmpeg and GStreamer publish by RTMP.
@Suite(.timeLimit(.minutes(5)))
struct RTMPPublisherTests {
    private let scratch: Scratch
    private let port = Place.local().port
    private let clip: String
    private let key = "open-sesame"

    init() async throws {
        scratch = try Scratch()
        clip = try await TestMedia.generated("h264-aac.mp4")
    }

    private func url(_ path: String) -> String { "rtmp://127.0.0.1:\(port)/\(path)" }

    /// FFmpeg publishes the clip once, or for ever with `isLooped`.
    private func ffmpeg(_ url: String, _ options: [String] = [], isLooped: Bool = false) throws -> Running {
        let input = (isLooped ? ["-re", "-stream_loop", "-1"] : []) + ["-i", clip]
        return try Running(
            "ffmpeg", ["-nostdin", "-v", "error"] + input + ["-c", "copy"] + options + ["-f", "flv", url])
    }

    private func gstreamer(_ sink: String, _ url: String) throws -> Running {
        let words =
            "qtdemux name=d d.video_0 ! queue ! h264parse ! flvmux name=m streamable=true ! \(sink) location=\(url) "
            + "d.audio_0 ! queue ! aacparse ! m."
        return try Running(
            "gst-launch-1.0",
            ["-q", "filesrc", "location=\(clip)", "!"] + words.split(separator: " ").map(String.init))
    }

    /// A service file's members, with a channel that records for each of `names`.
    private func members(_ names: [String], key: String? = nil, more: String = "") -> String {
        let source = "source: 'publish', 'publish-key': '\(key ?? self.key)'"
        let channels = names.map { "\($0): { \(source), record: '\(scratch.file($0 + ".ts"))', \(more) }," }
        return "publish: { rtmp: \(port) }, api: { token: 'api-token' }, channels: { \(channels.joined()) }"
    }

    private func log(of process: Running, has text: String, times: Int = 1) async throws {
        try await wait(for: "'\(text)' in: \(process.errors)", within: 60) {
            process.errors.ranges(of: text).count >= times
        }
    }

    /// The hashes of the pictures, and of the audio frames, in the file at `path`.
    private func frames(_ path: String) async throws -> [[String]] {
        try await [Frames.decodedVideo(of: path), Frames.codedAudio(of: path)].map { $0.flatMap(\.hashes) }
    }

    /// Waits until the channel `name` has played all that it has received, which it then reports by its state.
    private func played(_ name: String, by served: Served, publisherCount: Int = 1) async throws {
        try await served.channel(name) { channel in
            let publish = channel["publish"] as? [String: Any] ?? [:]
            return publish["admitted"] as? Int == publisherCount && publish["connected"] as? Bool == false
                && channel["state"] as? String == "running"
        }
        try await served.channel(name, is: "waiting")
    }

    @Test func `every frame of several publishers is recorded, whatever other clients do`() async throws {
        let names = ["plain", "late", "video", "audio", "gst", "librtmp"]
        let served = try await Served(members(names + ["stalled"]), in: scratch)
        let stalled = try ffmpeg(url("stalled/\(key)"), isLooped: true)
        try await log(of: served.process, has: "has connected")
        stalled.signal(SIGSTOP)
        // More idle connections than the server keeps, and then a handshake that garbage follows.
        let connect = "/dev/tcp/127.0.0.1/\(port)"
        let flood = try Running(
            "bash",
            [
                "-c",
                "for _ in {1..300}; do exec {fd}<>\(connect); done; exec 3<>\(connect); printf '\\3' >&3; "
                    + "head -c 20000 \"$0\" >&3; exec sleep 200", clip,
            ])
        try await log(of: served.process, has: "too many connections")
        let browser = try StalledClient(port: port, path: "/")
        let publishers = try [
            ffmpeg(url("plain/\(key)")),
            // Its timestamps outgrow 24 bits.
            ffmpeg(url("live/late/\(key)"), ["-output_ts_offset", "16776"]),
            ffmpeg(url("video/\(key)"), ["-an"]), ffmpeg(url("audio/\(key)"), ["-vn"]),
            gstreamer("rtmp2sink", url("gst/\(key)")), gstreamer("rtmpsink", url("librtmp/\(key)")),
        ]
        let wrong = try ffmpeg(url("plain/wrong-guess"))
        try await withThrowingDiscardingTaskGroup { group in
            for name in names { group.addTask { try await played(name, by: served) } }
        }
        for publisher in publishers { #expect(try await publisher.end().status == 0, "\(publisher.errors)") }
        #expect(try await wrong.end().errors.contains("the stream key is wrong"))
        let metrics = try await served.request("/metrics").body
        #expect(metrics.contains("freshet_publisher_refused_total{channel=\"plain\"} 1\n"))
        try await log(of: served.process, has: "was disconnected: nothing came for")
        let outcome = try await served.process.stop()
        withExtendedLifetime((flood, browser)) { #expect(outcome.status == 0) }
        #expect(outcome.errors.contains("the key is wrong"))
        #expect(!outcome.errors.contains(key) && !outcome.errors.contains("wrong-guess"))
        let sent = try await frames(clip)
        for name in names {
            let got = try await frames(scratch.file(name + ".ts"))
            let expected = [name == "audio" ? [] : sent[0], name == "video" ? [] : sent[1]]
            let isWhole = got == expected
            #expect(isWhole, "\(name): \(got.map(\.count)) of \(expected.map(\.count))")
        }
    }

    @Test func `publishers that are so many that they are read in batches lose nothing`() async throws {
        let names = (1...14).map { "c\($0)" }
        let served = try await Served(members(names), in: scratch)
        let outputs = names.flatMap { ["-c", "copy", "-f", "flv", url("\($0)/\(key)")] }
        let publisher = try Running("ffmpeg", ["-nostdin", "-v", "error", "-re", "-i", clip] + outputs)
        #expect(try await publisher.end(within: 120).status == 0, "\(publisher.errors)")
        try await log(of: served.process, has: "has left", times: names.count)
        for name in names { try await served.channel(name, is: "waiting") }
        #expect(try await served.process.stop().status == 0)
        let sent = try await frames(clip)
        for name in ["c1", "c14"] {
            let isWhole = try await frames(scratch.file(name + ".ts")) == sent
            #expect(isWhole, "\(name)")
        }
    }

    @Test func `a second publisher is refused, a dead one is replaced, and a new key disconnects`()
        async throws
    {
        let served = try await Served(members(["show"]), in: scratch)
        let first = try ffmpeg(url("show/\(key)"), isLooped: true)
        let publish = try await served.channel("show", is: "running")["publish"] as? [String: Any]
        #expect(
            publish?["protocol"] as? String == "rtmp" && publish?["since"] != nil
                && publish?["address"] == nil)
        let shown = try await served.request("/api/channels/show", "-H", "Authorization: Bearer api-token")
            .body
        #expect(shown.contains("\"address\":\"127.0.0.1:") && !shown.contains(key))
        #expect(try await ffmpeg(url("show/\(key)")).end().errors.contains("has another publisher"))
        #expect(
            try await run("ffprobe", ["-v", "error", url("show/\(key)")]).errors.contains(
                "only accepts publishers"))

        first.signal(SIGSTOP)
        try await served.channel("show", is: "waiting")
        let second = try ffmpeg(url("show/\(key)"), isLooped: true)
        try await served.channel("show", is: "running")
        first.signal(SIGCONT)
        #expect(try await first.end().status != 0)

        try await served.reload(members(["show"], key: "another-key"), until: "the key has changed")
        #expect(try await second.end().status != 0)
        #expect(try await ffmpeg(url("show/another-key")).end().status == 0)
        #expect(try await served.channel("show")["restarts"] as? Int == 0)
        #expect(try await served.process.stop().status == 0)
    }

    @Test func `viewers and the recording go on across a reconnection`() async throws {
        let keys = try await StreamKeys()
        let tree = "tree: true, listen: '127.0.0.1:\(Place.local().port)', sign: '\(keys.key)'"
        let served = try await Served(members(["show"], more: tree), in: scratch)
        let join = try #require(try await served.channel("show") { $0["join"] != nil }["join"] as? String)
        let member = try Freshet.start("record", join, scratch.file("tree.ts"))
        let first = try ffmpeg(url("show/\(key)"), isLooped: true)
        let viewer = try Running(
            "curl", ["-sfN", "--retry", "5", served.url("/show/stream.ts")], output: scratch.file("http.ts"))
        try await wait(for: "the viewers: \(member.errors)", within: 60) {
            !scratch.bytes("tree.ts").isEmpty && !scratch.bytes("http.ts").isEmpty
        }
        try await first.stop(SIGKILL)
        try await served.channel("show", is: "waiting")
        let second = try ffmpeg(url("show/\(key)"))
        try await played("show", by: served, publisherCount: 2)
        #expect(try await second.end().status == 0 && !member.hasEnded && !viewer.hasEnded)
        #expect(try await served.channel("show")["restarts"] as? Int == 0)
        #expect(try await served.process.stop().status == 0)
        try await member.stop()
        try await viewer.end()
        let sent = try await frames(clip)[0]
        for name in ["show.ts", "tree.ts", "http.ts"] {
            let got = try await frames(scratch.file(name))[0]
            #expect(got.count > sent.count && got.suffix(sent.count) == sent[...], "\(name): \(got.count)")
        }
    }

    @Test func `a listener URL takes one publisher, checks the path and hides the key`() async throws {
        let listener = try Freshet.start("record", url("live/k3y?listen=1"), scratch.file("one.ts"))
        try await log(of: listener, has: "waiting for a publisher")
        let taken = try await Freshet.run(
            "record", url("live/k3y?mode=listener"), scratch.file("none.ts"))
        #expect(taken.status == 1 && taken.errors.contains("another program has port \(port)"), "\(taken)")
        #expect(try await ffmpeg(url("live/other")).end().status != 0)
        try await log(of: listener, has: "the key is wrong")
        #expect(try await ffmpeg(url("live/k3y")).end().status == 0)
        let outcome = try await listener.end()
        #expect(outcome.status == 0 && !(outcome.errors + taken.errors).contains("k3y"), "\(outcome)")
        #expect(try await frames(scratch.file("one.ts")) == frames(clip))
    }

    @Test func `a listener whose publisher freezes fails, and keeps what has come`() async throws {
        let listener = try Freshet.start(
            "record", url("live/k3y?listen=1"), "--timeout", "5", scratch.file("cut.ts"))
        try await log(of: listener, has: "waiting for a publisher")
        let publisher = try ffmpeg(url("live/k3y"), isLooped: true)
        try await wait(for: "a recording", within: 60) {
            FileManager.default.contents(atPath: scratch.file("cut.ts"))?.count ?? 0 > 10_000
        }
        publisher.signal(SIGSTOP)
        let outcome = try await listener.end(within: 60)
        #expect(
            outcome.status == 3 && outcome.errors.contains("broke off") && !outcome.errors.contains("k3y"),
            "\(outcome)")
        #expect(try await !frames(scratch.file("cut.ts"))[0].isEmpty)
        _ = try await publisher.stop(SIGKILL)
    }

    @Test func `a listener that stays keeps its port between publishers`() async throws {
        let listener = try Freshet.start(
            "record", url("live/k3y?listen=1"), "--stay", scratch.file("two.ts"))
        try await log(of: listener, has: "waiting for a publisher")
        for count in 1...2 {
            #expect(try await ffmpeg(url("live/k3y")).end().status == 0)
            try await log(of: listener, has: "has ended", times: count)
        }
        #expect(try await listener.stop().status == 0)
        let sent = try await frames(clip)
        #expect(try await frames(scratch.file("two.ts")) == sent.map { $0 + $0 })
    }
}
