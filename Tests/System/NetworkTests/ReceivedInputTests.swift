import Foundation
import TestSupport
import Testing

/// `send` with a stream URL as its input, and `relay` as the source of a tree.
@Suite(.timeLimit(.minutes(10))) struct ReceivedInputTests {
    private let scratch: Scratch
    private let clip: String
    private let recording: String
    private let output = Place.local()
    private let tree = ["--name", "show", "--listen", "127.0.0.1:0"]
    private static let video = "-f lavfi -i testsrc2=s=160x120:r=25:d=4"
    private static let audio = "-f lavfi -i sine=d=4"
    private static let h264 = "-c:v libx264 -preset ultrafast -g 25"

    init() async throws {
        scratch = try Scratch()
        clip = scratch.file("in.ts")
        recording = scratch.file("out.ts")
        try await succeed(try ffmpeg("\(Self.video) \(Self.audio) \(Self.h264) -b:v 600k \(clip)"))
    }

    private func ffmpeg(_ words: String) throws -> Running {
        try Running("ffmpeg", ["-v", "error", "-nostdin"] + words.components(separatedBy: " "))
    }

    private func succeed(_ processes: Running...) async throws {
        for process in processes {
            let outcome = try await process.end(within: 60)
            try #require(outcome.status == 0, "\(outcome)")
        }
    }

    /// Starts a recorder, and a `send` from `url` to it.
    private func start(_ url: String, at input: Place?, _ options: [String] = []) async throws -> (
        send: Running, recorder: Running
    ) {
        let recorder = try await Freshet.startReceiver("record", output.url(), recording, listeningOn: output)
        let send = try Running(Freshet.path, ["send", url, "--to", output.url()] + options)
        try await input?.isHeard(by: send)
        return (send, recorder)
    }

    private func waitForViewer(_ top: @autoclosure () throws -> Running) async throws {
        try await waitForOutput(of: try top(), within: 60) { $0.contains(#""role":"viewer""#) }
    }

    @Test(arguments: ["send", "relay"], ["rtp://239.77.1.1:5004?interface=e0&", "rist://10.60.0.2:5004?"])
    func `a stream with loss reaches a tree bit for bit`(command: String, address: String) async throws {
        let network = try await FilteredNetwork(hosts: 2)
        try await network.filter([1], "udp dport 5004 udp length > 1000 numgen inc mod 15 7 counter drop")
        let url = address + "latency=2s"
        let middle = try network.start(1, Freshet.path, [command, url] + tree)
        let joinURL = try await middle.joinURLs()[0]
        let viewer = try network.start(1, Freshet.path, ["record", joinURL, recording, "--latency", "2s"])
        try await waitForViewer(try network.start(1, Freshet.path, ["top", joinURL, "--once", "--json"]))
        try await succeed(try network.start(0, Freshet.path, ["send", clip, "--to", url]), middle, viewer)
        #expect(try await network.counted(1).packets > 3)
        #expect(scratch.bytes("out.ts") == scratch.bytes("in.ts"), "\(middle.errors) \(viewer.errors)")
    }

    @Test(arguments: ["rtp", "udp", "rist"])
    func `send passes a stream on bit for bit`(scheme: String) async throws {
        let input = Place.local()
        let (send, recorder) = try await start(input.url(scheme), at: input)
        try await succeed(try Freshet.start("send", clip, "--to", input.url(scheme)), send, recorder)
        #expect(scratch.bytes("out.ts") == scratch.bytes("in.ts"))
    }

    @Test func `send joins a closed tree`() async throws {
        try "sesame".write(toFile: scratch.file("token"), atomically: true, encoding: .utf8)
        let source = try await TreeSource(clip, ["--wait-viewers", "1", "--token", "sesame"])
        let url = source.url.replacing("&token=sesame", with: "")
        let (send, recorder) = try await start(
            url, at: nil, ["--token-file", scratch.file("token"), "--latency", "2s"])
        try await succeed(source.process, send, recorder)
        #expect(scratch.bytes("out.ts") == scratch.bytes("in.ts"))
    }

    @Test func `a relay's tree keeps the signatures and the encryption of its source`() async throws {
        let keys = try await StreamKeys()
        let input = Place.group()
        let relay = try Running(
            Freshet.path, ["relay", input.url("rtp", keys.signer), "--stripes", "2", "--parity"] + tree)
        let url = try await relay.joinURLs()[0]
        #expect(url.contains(keys.signer))
        let viewer = try Freshet.start("record", url, recording, "--secret", keys.secret, "--latency", "2s")
        try await waitForViewer(try Freshet.start("top", url, "--once", "--json"))
        let source = try Freshet.start(
            "send", clip, "--to", input.url(), "--sign", keys.key, "--encrypt", keys.secret)
        try await succeed(source, relay, viewer)
        #expect(scratch.bytes("out.ts") == scratch.bytes("in.ts"))
    }

    @Test(.rerunAfterStall) func `a relay's tree has the beginning of a restarted source`() async throws {
        let input = Place.group()
        let relay = try Running(Freshet.path, ["relay", input.url(), "--stay"] + tree)
        let url = try await relay.joinURLs()[0]
        let viewer = try Freshet.start("record", url, recording, "--latency", "1s")
        try await waitForViewer(try Freshet.start("top", url, "--once", "--json"))
        for _ in 1...2 { try await succeed(try Freshet.start("send", clip, "--to", input.url())) }
        relay.signal(SIGINT)
        try await succeed(relay, viewer)
        let sent = scratch.bytes("in.ts")
        timing { #expect(scratch.bytes("out.ts") == sent + sent, "\(viewer.errors)") }
    }

    @Test(arguments: [(false, "without 'p:9'"), (true, "use freshet relay")])
    func `send fails without its program, or with an encrypted stream`(isEncrypted: Bool, expected: String)
        async throws
    {
        let keys = try await StreamKeys()
        let input = Place.local()
        let (send, _) = try await start(input.url(), at: input, ["--streams", "p:9"])
        let options = isEncrypted ? ["--sign", keys.key, "--encrypt", keys.secret] : []
        try await succeed(try Running(Freshet.path, ["send", clip, "--to", input.url()] + options))
        let outcome = try await send.end()
        #expect(outcome.status == 1 && outcome.errors.contains(expected), "\(outcome) \(keys.signer)")
    }

    @Test(arguments: [("v:0", 0), ("p:1", 1), ("all", 1)])
    func `send selects tracks and a duration`(streams: String, audioCount: Int) async throws {
        let input = Place.group()
        let (send, recorder) = try await start(
            input.url(), at: input, ["--streams", streams, "--duration", "2"])
        let source = try Freshet.start("send", clip, "--loop", "--to", input.url())
        try await succeed(send, recorder)
        #expect(!source.hasEnded)
        let sent = try await Frames.decodedVideo(of: clip)[0].hashes
        #expect(try await Frames.decodedVideo(of: recording)[0].hashes == Array(sent.prefix(50)))
        #expect(try await Frames.codecs(of: recording, kind: "a").count == audioCount)
    }

    @Test func `the duration goes on while the source is away`() async throws {
        let input = Place.local()
        let (send, recorder) = try await start(input.url(), at: input, ["--reconnect", "--duration", "8"])
        try await succeed(try Freshet.start("send", clip, "--to", input.url()), send, recorder)
        #expect(scratch.bytes("out.ts") == scratch.bytes("in.ts"))
    }

    @Test func `a timeout fails send, after all that has come`() async throws {
        let input = Place.local()
        let (send, recorder) = try await start(input.url("udp"), at: input, ["--timeout", "5"])
        try await succeed(try Freshet.start("send", clip, "--to", input.url("udp", "control=off")), recorder)
        let outcome = try await send.end()
        #expect(outcome.status == 1 && outcome.errors.contains("broke off"), "\(outcome)")
        #expect(scratch.bytes("out.ts") == scratch.bytes("in.ts"))
    }

    @Test func `with reconnect, send outlasts a timeout and a restart of its source`() async throws {
        let input = Place.local()
        let (send, recorder) = try await start(input.url("rtp", "timeout=1000"), at: input, ["--reconnect"])
        for _ in 1...2 { try await succeed(try Freshet.start("send", clip, "--to", input.url())) }
        try await wait(for: "both passes", within: 60) { fileSize(recording) > fileSize(clip) * 19 / 10 }
        #expect(!send.hasEnded)
        send.signal(SIGINT)
        try await succeed(send, recorder)
        #expect(try await Frames.decodedVideo(of: recording)[0].hashes.count == 200)
    }

    @Test(arguments: ["matroska", "flv", "h264"])
    func `another container by UDP is read from its first byte`(format: String) async throws {
        let input = Place.group()
        let (send, recorder) = try await start(input.url("udp"), at: input, ["--duration", "3"])
        let url = "udp://\(input.host):\(input.port)?localaddr=127.0.0.1"
        let source = try ffmpeg("-re -stream_loop 20 -i \(clip) -an -c copy -f \(format) \(url)")
        try await succeed(send, recorder)
        let sent = try await Frames.decodedVideo(of: clip)[0].hashes
        let pictures = try await Frames.decodedVideo(of: recording)[0].hashes
        #expect(pictures.prefix(50) == sent.prefix(50), "\(send.errors) \(source.errors)")
    }

    @Test(arguments: [
        ("rtp://127.0.0.1:PORT", "-c:a mp2 -f rtp rtp://127.0.0.1:PORT"),
        (
            "rtp://239.77.9.9:PORT?interface=lo",
            "-ar 8000 -c:a pcm_mulaw -f rtp rtp://239.77.9.9:PORT?localaddr=127.0.0.1"
        ),
        ("rist://@127.0.0.1:PORT", "-f mpegts rist://127.0.0.1:PORT"),
        (
            "rist://@127.0.0.1:PORT?secret=sesame&aes-type=128",
            "-f mpegts rist://127.0.0.1:PORT?secret=sesame&aes-type=128"
        ),
        ("rist://127.0.0.1:PORT", "-f mpegts rist://@127.0.0.1:PORT"),
        ("udp://127.0.0.1:PORT?block=127.0.0.9", "-f mpegts udp://127.0.0.1:PORT"),
        ("udp://192.0.2.1:PORT", "-f mpegts udp://127.0.0.1:PORT"),
    ])
    func `what only FFmpeg reads is still sent`(url: String, encoding: String) async throws {
        let input = Place.local()
        let source = try ffmpeg(
            "-re -f lavfi -i sine=d=60 " + encoding.replacing("PORT", with: "\(input.port)"))
        if encoding.contains("@") { try await input.isHeard(by: source) }
        let (send, recorder) = try await start(
            url.replacing("PORT", with: "\(input.port)"), at: nil,
            ["--stats", scratch.file("stats"), "--streams", encoding.contains("mpegts") ? "p:1" : "a:0"])
        try await wait(for: "audio: \(send.errors) \(source.errors)", within: 50) {
            fileSize(recording) > 30_000
        }
        send.signal(SIGINT)
        try await succeed(send, recorder)
        #expect(try await Frames.codedAudio(of: recording)[0].hashes.count > 5)
        #expect(try Statistics(scratch.file("stats"))["bytes"] > 30_000)
    }
}
