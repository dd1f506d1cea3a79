import Foundation
import TestSupport
import Testing

/// The checks of ETSI TR 101 290 on what real muxers write, and where their results show.
@Suite(.timeLimit(.minutes(10)))
struct HealthTests {
    private static let ffmpeg =
        "ffmpeg -nostdin -v error -f lavfi -i testsrc2=s=320x182:r=25:d=6 -f lavfi -i sine=d=6"

    /// The last line of the statistics at `path`: its errors that are not 0, and its tracks.
    private func health(_ path: String) throws -> (errors: [String: Int]?, tracks: [String]) {
        let line = try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n").last ?? ""
        let object = try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any]
        let tracks = (object?["programs"] as? [[String: Any]])?.first?["tracks"] as? [[String: Any]] ?? []
        return (
            (object?["health"] as? [String: Int])?.filter { $1 > 0 },
            tracks.map { track in
                ["codec", "width", "height"].compactMap { track[$0].map { "\($0)" } }.joined(separator: " ")
            }.sorted()
        )
    }

    @Test(arguments: [
        (ffmpeg + " -c:v libx264 -preset veryfast -c:a aac", ["aac", "h264 320 182"]),
        (ffmpeg + " -c:v mpeg2video -muxrate 3M", ["mp2", "mpeg2video 320 182"]),
        (
            ffmpeg + " -r 5 -c:v libx265 -preset ultrafast -x265-params log-level=error -c:a ac3",
            ["ac3", "hevc 320 182"]
        ),
        (
            ffmpeg
                + " -c:v libx264 -preset veryfast -an -f h264 -"
                + " | gst-launch-1.0 -q fdsrc ! h264parse ! mpegtsmux ! fdsink >",
            ["h264 320 182"]
        ),
    ])
    func `clean output raises nothing, and its tracks are listed`(command: String, tracks: [String])
        async throws
    {
        try await Turnstile.shared.pass {
            let scratch = try Scratch()
            let (input, stats) = (scratch.file("in.ts"), scratch.file("stats"))
            let made = try await run("sh", ["-c", "\(command) '\(input)'"], within: 120)
            try #require(made.status == 0, "\(made)")
            try await Freshet.run(
                "send", input, "--pace", "off", "--to", Place.local().url("udp"), "--stats", stats)
            let found = try health(stats)
            #expect(found.errors == [:] && found.tracks == tracks)
        }
    }

    @Test func `a damaged source shows in the statistics, the doctor, the tree and a channel`() async throws {
        try await Turnstile.shared.pass {
            let (scratch, group) = (try Scratch(), Place.group())
            var bytes = try Data(contentsOf: URL(fileURLWithPath: TestMedia.clip("clip.ts")))
            for start in stride(from: 50 * 188, to: bytes.count, by: 50 * 188) { bytes[start + 1] |= 0x80 }
            try bytes.write(to: URL(fileURLWithPath: scratch.file("in.ts")))
            let keys = try await Freshet.run("keys", scratch.file("show"))
            try #require(keys.status == 0, "\(keys)")
            let source = try await TreeSource(
                scratch.file("in.ts"),
                [
                    "--loop", "--sign", scratch.file("show.key"), "--to", group.url(), "--stats",
                    scratch.file("sent"),
                ])
            let served = try await Served("channels: { a: '\(source.url)' }", in: scratch)
            let doctor = try await Freshet.run("doctor", group.url(), "--for", "2s")
            #expect(doctor.output.contains("the transport stream is damaged"), "\(doctor.output)")
            #expect(doctor.output.contains("program 1: h264"), "\(doctor.output)")
            var table = ""
            for _ in 0..<100 where !table.contains("1 damaged, first at the source") {
                try await Task.sleep(for: .milliseconds(200))
                table = try await Freshet.run("top", source.url, "--once").output
            }
            #expect(
                table.contains("1 damaged, first at the source") && table.contains("damaged*"), "\(table)")
            let channel = try await served.channel("a") {
                ($0["trouble"] as? String)?.isEmpty == false
                    && ($0["health"] as? [String: Int])?["transport"] ?? 0 > 0
            }
            #expect(
                (channel["health"] as? [String: Int])?["transport"] ?? 0 > 0 && channel["programs"] != nil)
            let metrics = try await served.request("/metrics").body
            let metric = #"freshet_ts_errors_total{channel="a",indicator="#
            #expect(
                metrics.contains(metric + #""transport"} "#) && !metrics.contains(metric + #""transport"} 0"#)
            )
            #expect(metrics.contains(metric + #""pcr_repetition"} 0"#))
            try await source.process.stop()
            #expect(try health(scratch.file("sent")).errors?["transport"] ?? 0 > 0)
        }
    }
}
