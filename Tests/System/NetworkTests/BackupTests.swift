import Foundation
import TestSupport
import Testing

/// A backup source that plays while the first is away. The sources differ in their pictures' widths.
@Suite(.timeLimit(.minutes(10)))
struct BackupTests {
    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    /// Two seconds of H.264 with a keyframe each half second, and AAC at `rate`.
    private func clip(_ name: String, width: Int, rate: Int = 48000) async throws -> String {
        let made = try await run(
            "ffmpeg",
            ["-v", "error", "-f", "lavfi", "-i", "testsrc2=s=\(width)x96:r=10:d=2", "-f", "lavfi"]
                + [
                    "-i", "sine=r=\(rate):d=2", "-c:v", "libx264", "-preset", "veryfast", "-g", "5", "-c:a",
                    "aac",
                ]
                + [scratch.file(name)])
        try #require(made.status == 0, "\(made)")
        return scratch.file(name)
    }

    private func encoder(_ clip: String, format: String, to url: String) throws -> Running {
        try Running(
            "ffmpeg",
            ["-v", "error", "-re", "-stream_loop", "100", "-i", clip, "-c", "copy", "-f", format, url])
    }

    /// Starts ffprobe, which prints the width of each picture of `file`.
    private func probeWidths(of file: String) throws -> Running {
        try Running(
            "ffprobe",
            [
                "-v", "quiet", "-select_streams", "v", "-show_entries", "frame=width", "-of",
                "default=nw=1:nk=1",
            ]
                + [scratch.file(file)])
    }

    /// The widths of the pictures of `file`, without repetitions.
    private func widths(of file: String) async throws -> [Int] {
        let probed = try await probeWidths(of: file).end()
        return probed.output.split(separator: "\n").compactMap { Int($0) }
            .reduce(into: []) { if $0.last != $1 { $0.append($1) } }
    }

    private func waitForWidths(_ expected: [Int], in files: [String], _ process: Running) async throws {
        for file in files {
            var seen: [Int] = []
            for _ in 0..<120 where seen.suffix(expected.count) != expected[...] {
                try await Task.sleep(for: .milliseconds(500))
                seen = try await widths(of: file)
            }
            try #require(seen.suffix(expected.count) == expected[...], "\(file): \(process.errors)")
        }
    }

    private func expectClean(_ file: String) async throws {
        for times in try await Frames.decodingTimes(of: scratch.file(file)) {
            #expect(zip(times, times.dropFirst()).allSatisfy { $0 < $1 }, "\(file): \(times)")
        }
        let shown = try #require(try await Frames.decodedVideo(of: scratch.file(file)).first).times
        #expect(zip(shown, shown.dropFirst()).allSatisfy { $1 - $0 > 0.098 }, "\(file): \(shown)")
        // By default FFmpeg rounds times to a frame rate that it guesses. Gaps can make it guess too low a rate, and it
        // then reports two pictures at one time.
        let output = ["-enc_time_base:v", "1/90000", "-f", "null", "-"]
        let decoded = try await run("ffmpeg", ["-v", "error", "-i", scratch.file(file)] + output)
        #expect(decoded.errors == "", "\(file)")
    }

    @Test
    func `a slate plays while the publisher is away, and viewers stay connected`() async throws {
        let (show, slate) = (
            try await clip("show.flv", width: 160), try await clip("slate.mp4", width: 128, rate: 44100)
        )
        let (port, keys) = (Place.local().port, try await StreamKeys())
        let served = try await Served(
            """
            publish: { rtmp: '127.0.0.1:\(port)' },
            channels: { a: { source: 'publish', 'publish-key': 'open-sesame', backup: '\(slate)', tree: true,
              listen: '127.0.0.1:0', sign: '\(keys.key)', record: '\(scratch.file("a.ts"))' } }
            """, in: scratch)
        let join = try await served.channel("a") { $0["join"] != nil }["join"] as? String ?? ""
        let member = try Freshet.start("record", join, scratch.file("tree.ts"))
        let viewer = try Running(
            "curl", ["-sN", "-m", "300", served.url("/a/stream.ts"), "-o", scratch.file("http.ts")])
        let files = ["http.ts", "tree.ts"]
        try await waitForWidths([128], in: files, served.process)
        let url = "rtmp://127.0.0.1:\(port)/a/open-sesame"
        let first = try encoder(show, format: "flv", to: url)
        try await waitForWidths([128, 160], in: files, served.process)
        try await served.channel("a", is: "running")
        first.signal(SIGKILL)
        try await waitForWidths([128, 160, 128], in: files, served.process)
        // With the second before the failover, the publisher is away for five seconds.
        try await waitForOutput(of: probeWidths(of: "http.ts"), within: 60) {
            $0.split(separator: "\n").reversed().prefix { $0 == "128" }.count >= 40
        }
        let away = try await served.channel("a", is: "degraded")["statistics"] as? [String: Any]
        #expect(away?["onBackup"] as? Bool == true && away?["failovers"] as? Int ?? 0 >= 2)
        let second = try encoder(show, format: "flv", to: url)
        try await waitForWidths([160, 128, 160], in: files, served.process)
        #expect(try await served.channel("a", is: "running")["restarts"] as? Int == 0)
        #expect(!member.hasEnded && !viewer.hasEnded && !second.hasEnded)
        #expect(try await served.process.stop(SIGTERM, within: 30).status == 0)
        try await expectClean("a.ts")
    }

    @Test func `a live backup replaces a received stream`() async throws {
        let (main, other, out) = (Place.local(), Place.local(), Place.local())
        let (show, spare) = (try await clip("show.ts", width: 160), try await clip("spare.ts", width: 128))
        let recorder = try await Freshet.startReceiver(
            "record", out.url(), scratch.file("a.ts"), listeningOn: out)
        let relay = try await Freshet.startReceiver(
            "relay", main.url("udp"), "--backup", other.url("udp"), "--to", out.url(), listeningOn: main)
        let first = try Freshet.start("send", show, "--loop", "--to", main.url("udp"))
        try await waitForWidths([160], in: ["a.ts"], relay)
        let backup = try Freshet.start("send", spare, "--loop", "--to", other.url("udp"))
        first.signal(SIGSTOP)
        try await waitForWidths([160, 128], in: ["a.ts"], relay)
        first.signal(SIGCONT)
        try await waitForWidths([160, 128, 160], in: ["a.ts"], relay)
        let ended = try await relay.stop(within: 30)
        #expect(
            ended.status == 0 && ended.errors.contains("the backup plays") && !backup.hasEnded, "\(ended)")
        _ = try await recorder.stop()
    }

    @Test func `a second encoder publishes to the backup`() async throws {
        let (port, out) = (Place.local().port, Place.local())
        let spare = try await clip("spare.flv", width: 128)
        let recorder = try await Freshet.startReceiver(
            "record", out.url(), scratch.file("a.ts"), listeningOn: out)
        let sender = try Freshet.start(
            "send", "srt://127.0.0.1:\(Place.local().port)?mode=listener", "--to", out.url(), "--backup",
            "rtmp://127.0.0.1:\(port)/live/open-sesame?listen=1")
        try await wait(for: "the listener: \(sender.errors)", within: 30) {
            sender.errors.contains("waiting for a publisher")
        }
        let second = try encoder(spare, format: "flv", to: "rtmp://127.0.0.1:\(port)/live/open-sesame")
        try await waitForWidths([128], in: ["a.ts"], sender)
        #expect(!second.hasEnded)
        let ended = try await sender.stop(within: 30)
        #expect(ended.status == 0 && !ended.errors.contains("open-sesame"), "\(ended)")
        _ = try await recorder.stop()
    }

    @Test func `a source that cannot be demuxed does not end the backup`() async throws {
        let (main, out) = (Place.local(), Place.local())
        var scrambled = Array(try Data(contentsOf: URL(filePath: try await clip("show.ts", width: 160))))
        for start in stride(from: 0, to: scrambled.count, by: 188) where scrambled[start + 1] & 0x1F == 1 {
            scrambled[start + 3] |= 0x80
            let payload = scrambled[start + 3] & 0x20 == 0 ? 4 : 5 + Int(scrambled[start + 4])
            for index in start + payload..<start + 188 { scrambled[index] = 0x55 }
        }
        try Data(scrambled).write(to: URL(filePath: scratch.file("show.ts")))
        let recorder = try await Freshet.startReceiver(
            "record", out.url(), scratch.file("a.ts"), listeningOn: out)
        let slate = try await clip("slate.mp4", width: 128)
        let relay = try await Freshet.startReceiver(
            "relay", main.url("udp"), "--backup", slate, "--to", out.url(), listeningOn: main)
        let sender = try Freshet.start(
            "send", scratch.file("show.ts"), "--loop", "--speed", "100", "--to", main.url("udp"))
        try await wait(for: "the notice: \(relay.errors)", within: 90) {
            relay.errors.contains("cannot play the source")
        }
        try await waitForWidths([128], in: ["a.ts"], relay)
        _ = try await sender.stop()
        #expect(try await relay.stop(within: 30).status == 0)
        _ = try await recorder.stop()
    }

    @Test func `a still picture is a slate, and a source that is not there yet is awaited`() async throws {
        _ = try await run(
            "ffmpeg",
            [
                "-v", "error", "-f", "lavfi", "-i", "testsrc2=s=128x96", "-frames:v", "1",
                scratch.file("a.png"),
            ])
        let out = Place.local()
        let recorder = try await Freshet.startReceiver(
            "record", out.url(), scratch.file("a.ts"), listeningOn: out)
        let sender = try Freshet.start(
            "send", "http://127.0.0.1:\(Place.local().port)/", "--backup", scratch.file("a.png"), "--to",
            out.url())
        try await waitForWidths([128], in: ["a.ts"], sender)
        let ended = try await sender.stop(within: 30)
        #expect(ended.status == 0 && ended.errorLines.count < 10, "\(ended)")
        _ = try await recorder.stop()
    }

    @Test(arguments: [0, 2])
    func `a still picture has the audio tracks of the programme, and its renditions`(audioCount: Int)
        async throws
    {
        let show = scratch.file("show.ts")
        let maps = (0..<audioCount).flatMap {
            ["-map", "1", "-metadata:s:a:\($0)", "language=\($0 == 0 ? "deu" : "fra")"]
        }
        let input = ["-v", "error", "-f", "lavfi", "-i"]
        _ = try await run(
            "ffmpeg",
            input + ["testsrc2=s=160x96:r=10:d=2", "-f", "lavfi", "-i", "sine=d=2", "-map", "0"] + maps + [
                "-c:v", "libx264", "-g", "5", show,
            ])
        _ = try await run("ffmpeg", input + ["color=s=128x96", "-frames:v", "1", scratch.file("a.png")])
        let source = Place.local()
        let served = try await Served(
            "channels: { a: { source: '\(source.url())', backup: '\(scratch.file("a.png"))', renditions: '48p:20k' } }",
            in: scratch)
        func tracks() async throws -> Set<Substring> {
            let entries = "stream=codec_name,id,channels:stream_tags=language"
            return Set(
                try await run(
                    "ffprobe",
                    [
                        "-v", "quiet", "-analyzeduration", "1M", "-show_entries", entries, "-of", "csv=p=0",
                        served.url("/a/stream.ts"),
                    ]
                ).output.split(separator: "\n"))
        }
        #expect(try await served.request("/a/master.m3u8").body.contains("48p/"))
        #expect(try await tracks().contains { $0.hasPrefix("aac,2") })
        let sender = try Freshet.start("send", show, "--loop", "--to", source.url())
        try await served.channel("a", is: "running")
        let viewer = try Running(
            "curl", ["-sN", "-m", "300", served.url("/a/stream.ts"), "-o", scratch.file("http.ts")])
        try await waitForWidths([160], in: ["http.ts"], served.process)
        let programme = try await tracks()
        try await sender.stop()
        try await waitForWidths([160, 128], in: ["http.ts"], served.process)
        #expect(
            try await tracks() == programme && programme.contains { $0.contains("fra") } == (audioCount > 0))
        for process in [viewer, served.process] { try await process.stop(within: 30) }
    }
}
