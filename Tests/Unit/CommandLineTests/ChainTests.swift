import Foundation
import TestSupport
import Testing

/// `--dry-run`, and chains that are written by hand.
struct ChainTests {
    private let clip = TestMedia.clip("clip.ts")

    private func dryRun(_ line: String) async throws -> Outcome {
        try await run(Freshet.path, line.components(separatedBy: " ") + ["--dry-run"], within: 60)
    }

    @Test(arguments: [
        "send --require-token missing.mp4 --to rtp://nowhere.invalid:5004 --sdp DIR/a.sdp --name a --renditions 360p:600k",
        "send rtp://232.1.1.1:5004?source=192.0.2.1&interface=none --name a --sign DIR/a.key --duration 5",
        "relay rtp://239.77.1.1:5004 --to udp://127.0.0.1:9 --to rtp://127.0.0.1:8 --cache DIR/cache",
        "watch freshet://127.0.0.1:9/a --play --out DIR/it's-$HOME-\"\\.ts --filter stats",
        "record udp://127.0.0.1:9 DIR/new/%05d.ts --segment 1 --index DIR/a.csv --no-overwrite --stats DIR/s",
        "seed DIR/cache",
    ])
    func `a dry run opens nothing, and prints one line that run resolves to the same`(line: String)
        async throws
    {
        let scratch = try Scratch()
        let first = try await dryRun(line.replacing("DIR", with: scratch.path))
        try #require(first.status == 0 && first.errors.isEmpty, "\(first)")
        #expect(first.output.count(where: \.isNewline) == 1)
        let second = try await Freshet.run("run", first.output, "--dry-run")
        #expect(second.output == first.output, "\(second)")
        #expect(try FileManager.default.contentsOfDirectory(atPath: scratch.path).isEmpty)
    }

    @Test func `a terminal gets the drawing too`() async throws {
        let script = "import pty, sys; pty.spawn(sys.argv[1:])"
        let outcome = try await run(
            "python3", ["-c", script, Freshet.path, "record", "rtp://239.77.1.1:5004", "a.ts", "--dry-run"],
            within: 60)
        #expect(
            outcome.output.contains(" ! reorder ") && outcome.output.contains("│ transportStream"),
            "\(outcome)")
    }

    @Test func `a dry run masks a token, and the mask is not taken for one`() async throws {
        let shown = try await dryRun(
            "send \(clip) --name a --listen 127.0.0.1:0 --token sesame --to rtmp://127.0.0.1:9/live/sesame2")
        #expect(!shown.output.contains("sesame") && shown.errors.contains("masked"), "\(shown)")
        let refused = try await Freshet.run("run", shown.output)
        #expect(refused.status == 2 && refused.errors.contains("stands for a secret"), "\(refused)")
    }

    @Test(arguments: [
        ("send rtp://239.77.1.1:5004?interfce=lo --name a", "did you mean interface"),
        ("send rtp://239.77.1.1:5004 --name a --loop", "is live"),
        ("send rtp://239.77.1.1:5004 --name a --header A:b", "a header needs an HTTP URL"),
        ("send freshet://127.0.0.1:9/a --name a --user-agent a", "a User-Agent needs an HTTP or RTSP URL"),
        ("send a.ts freshet://127.0.0.1:9/a --name a", "must be the only input"),
        ("send a.mp4 --to b.ts --duration 1", "; add your other options to: freshet record a.mp4 b.ts"),
        (
            "send a.mp4 --to b.ts --duration 1 --loop",
            "; record takes it, but not --loop: freshet record a.mp4"
        ),
        (
            "send a.mp4 --to b.ts --to udp://127.0.0.1:9",
            "; record takes it, but not --to: freshet record a.mp4"
        ),
        ("run demux --input a.ts ! stdout", "--input must come after the last stage"),
        ("run --quiet demux input=a.ts ! stdout", "--quiet must come after the last stage"),
        ("watch sap:News", "does not listen"),
        ("send a.mp4 --to b.ts", "; use: freshet record a.mp4 b.ts"),
        ("record a;b.ts RTP://239.77.1.1:5004", "; use: freshet relay 'a;b.ts' --to RTP://239.77.1.1:5004"),
        ("run demuxx input=a.ts ! stdout", "did you mean demux?"),
    ])
    func `a dry run refuses what a run would`(line: String, expected: String) async throws {
        let outcome = try await dryRun(line)
        #expect(outcome.status == 2 && outcome.errors.contains(expected), "\(outcome)")
    }

    @Test(arguments: [
        ("rtp://239.77.1.1:5004?localaddr=127.0.0.1&fifo_size=9000", "multicast-receive"),
        ("rtp://239.77.1.1:5004,rtp://239.77.1.2:5004", "multicast-receive"),
        ("freshet://127.0.0.1:9/a", "tree-receive"), ("udp://127.0.0.1:5004 --format h264", "demux"),
        ("udp://127.0.0.1:5004 --input-options probesize=9000", "demux"),
        ("udp://127.0.0.1:5004 a.ts", "demux"),
        ("udp://232.1.1.1:5004?sources=192.0.2.1,192.0.2.2", "demux"), ("rist://@0.0.0.0:5005", "demux"),
    ])
    func `send leaves to FFmpeg only what its own receiver refuses`(input: String, stage: String) async throws
    {
        let outcome = try await dryRun("send \(input) --name a")
        #expect(outcome.output.hasPrefix(stage + " "), "\(outcome)")
    }

    @Test func `run takes unquoted words, whose values are literal`() async throws {
        let scratch = try Scratch()
        let name = "it's ! $a \\ \"b\".ts"
        let outcome = try await Freshet.run(
            "run", "demux", "input=\(clip)", "!", "tee", "policy=wait", "[", "file",
            "path=\(scratch.file(name))", "]",
            "[ health ! file path=\(scratch.file("b.ts")) ]", "--quiet")
        try #require(outcome.status == 0, "\(outcome)")
        for name in [name, "b.ts"] {
            #expect(scratch.bytes(name) == FileManager.default.contents(atPath: clip))
        }
    }

    @Test(arguments: [
        ("run demux input=a.ts ! packetize ! tree-send name=a", true),
        ("run demux input=a.ts ! push to=srt://127.0.0.1:9", true),
        ("check demux input=a.ts ! packetize ! udp-send to=rtp://127.0.0.1:9", true),
        (
            "run demux input=a.ts ! packetize ! tee [ pace ! tree-send name=a ] [ udp-send to=rtp://127.0.0.1:9 ]",
            true
        ),
        ("run demux input=a.ts ! packetize ! pace ! tree-send name=a", false),
        ("run demux input=srt://127.0.0.1:9 ! packetize ! tree-send name=a", false),
        ("run demux input=a.ts ! record output=b.ts", false), ("send a.ts --name a --pace off", false),
    ])
    func `a file that reaches the network without pace gets a warning`(line: String, warns: Bool) async throws
    {
        let outcome = try await dryRun(line)
        #expect(
            outcome.status == 0 && outcome.errors.contains("as fast as it can be read") == warns, "\(outcome)"
        )
    }
}
