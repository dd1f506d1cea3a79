import Foundation
import TestSupport
import Testing

/// Options are honoured or refused, and a slip is answered with what was meant.
@Suite(.timeLimit(.minutes(10)), .judgedUndisturbed)
struct OptionTests {
    private static let refusals = [
        ("sned a.ts", "did you mean send?"), ("play URL", "did you mean watch?"),
        ("send a.ts URL", "did you mean --to rtp://127.0.0.1:9?"),
        ("relay URL URL", "did you mean --to rtp://"),
        ("send a.ts -o URL", "did you mean --to?"), ("watch URL -o a.ts", "did you mean --out?"),
        ("watch URL a.ts", "did you mean --out a.ts?"),
        ("record URL -o a.ts", "OUTPUT is given without an option"),
        ("send -i a.ts --to URL", "INPUT is given without an option"),
        ("send a.ts -loop", "did you mean --loop?"),
        ("watch URL --latancy 1", "did you mean --latency?"),
        ("watch URL --segment 1", "an option of record"),
        ("watch URL --interface lo", "multicast group"),
        ("send a.ts --to URL --pace of", "did you mean off?"),
        ("watch 127.0.0.1:9", "no scheme"), ("record URL", "needs OUTPUT"),
        ("send a.ts --to URL --sdp --loop", "--sdp needs a value"),
        ("watch URL --quiet=perhaps", "true or false"),
        ("send a.ts --name x --sdp a.sdp", "--sdp needs"),
        ("send a.ts --name x --token=", "--token is empty"),
        ("coordinate --token=", "--token is empty"), ("coordinate --strpes 2", "did you mean --stripes?"),
        ("top freshet://127.0.0.1:9/a --once --every 2", "--every cannot be used with --once"),
        ("simulate speed --node 2", "did you mean --nodes?"), ("stages pace jitter", "'jitter'"),
        ("send a.ts --to URL --renditions 360p:1M", "--renditions needs"),
        ("send a.ts --name x --renditions 360p", "a height and a bit rate"),
        ("send a.ts --name x --renditions 360p:1M,720p:1M", "lower bit rate"),
        ("send a.ts --name x --renditions 360p:2M,360p:1M", "given twice"),
        ("send a.ts --name x --size 360p", "--size needs"),
        ("watch freshet://127.0.0.1:9/a --quality best", "auto, source or"),
        ("watch freshet://127.0.0.1:9/a --quality 360p --from -5s", "only the source's stream"),
        ("completions ksh", "bash, zsh, fish"), ("run --quiet a.json5", "the pipeline first"),
    ]

    @Test("A wrong command line gets one line and status 2")
    func refused() async throws {
        for (line, hint) in OptionTests.refusals {
            let words = line.split(separator: " ").map { $0 == "URL" ? "rtp://127.0.0.1:9" : String($0) }
            let ended = try await Running(Freshet.path, words).end(within: 30)
            #expect(
                ended.status == 2 && ended.errorLines.count == 1 && ended.errors.contains(hint), "\(ended)")
        }
    }

    @Test("What is overridden or has no effect is told")
    func told() async throws {
        let ended = try await Freshet.run(
            "record", "udp://127.0.0.1:\(Place.local().port)?interface=lo", "/dev/null", "--timeout", "1h",
            "--timeout", "0.2")
        for words in [
            "--timeout is given twice; the last value counts", "interface has no effect", "within 200 ms",
        ] {
            #expect(ended.errors.contains(words), "\(ended)")
        }
    }

    @Test("A player and several files all get the stream, whatever the files are called")
    func outputs() async throws {
        let (input, scratch) = (try await TestMedia.generated("single.ts"), try Scratch())
        let names = ["take -", "a,b ! $out *'\".ts"]
        let player = "dd status=none of=\(scratch.file("played"))"
        let ended = try await Running(
            Freshet.path,
            ["watch", input, "--play", "--player", player] + names.flatMap { ["--out", scratch.file($0)] }
        ).end()
        #expect(ended.status == 0 && ended.output.isEmpty, "\(ended)")
        for name in names + ["played"] { #expect(difference(input, scratch.file(name)) == nil, "\(name)") }
    }

    @Test("A coordinator's tree and an address with FFmpeg's options get the same stream")
    func treeAndAddress() async throws {
        try await Turnstile.shared.pass {
            let (input, scratch, place) = (
                try await TestMedia.generated("single.ts"), try Scratch(), Place.local()
            )
            let coordinator = try Running(
                "env",
                [
                    "XDG_STATE_HOME=\(scratch.path)", Freshet.path, "coordinate", "--listen", "127.0.0.1:0",
                    "--stream", "a",
                ])
            try await wait(for: "the URLs") { coordinator.output.split(separator: "\n").count == 2 }
            let urls = coordinator.output.split(separator: "\n").map(String.init)
            let viewer = try Freshet.start("record", urls[0], scratch.file("tree.ts"), "--duration", "1 sec")
            let recorder = try await Freshet.startReceiver(
                "record", "RTP://@127.0.0.1:\(place.port)?overrun_nonfatal=1", scratch.file("direct.ts"),
                listeningOn: place)
            let sender = try Freshet.start(
                "send", input, "--loop", "--to", urls[1], "--to", place.url("rtp", "pkt_size=1316"))
            let viewed = try await viewer.end()
            #expect(viewed.status == 0 && scratch.bytes("tree.ts").count > 10_000, "\(viewed)")
            let sent = try await sender.stop()
            #expect(try await recorder.end().status == 0 && sent.status == 0, "\(sent)")
            let start = scratch.bytes("direct.ts").prefix(10_000)
            let stream = try Data(contentsOf: URL(fileURLWithPath: input))
            #expect(start == stream.prefix(10_000))
            expectOnlyLoss(stream, start)
            try await coordinator.stop()
        }
    }

    @Test("Several inputs are sent in turn, and a comma is part of a name")
    func severalInputs() async throws {
        try await Turnstile.shared.pass {
            let (input, scratch, place) = (
                try await TestMedia.generated("single.ts"), try Scratch(), Place.local()
            )
            try FileManager.default.copyItem(atPath: input, toPath: scratch.file("a,b.ts"))
            let delivery = try await Delivery.run(
                input, to: place.url(), at: place, options: [scratch.file("a,b.ts"), "--speed", "3"])
            #expect(delivery.sender.status == 0, "\(delivery.sender)")
            #expect(fileSize(delivery.recording) > fileSize(input) * 3 / 2)
        }
    }

    @Test("A received stream is re-encoded at a lower rate", arguments: ["watch", "relay"])
    func transcodedOnTheWay(command: String) async throws {
        try await Turnstile.shared.pass {
            let (input, scratch) = (try await TestMedia.generated("single.ts"), try Scratch())
            let (first, second) = (Place.local(), Place.local())
            let recorder = try await Freshet.startReceiver(
                "record", second.url(), scratch.file("out.ts"), listeningOn: second)
            let middle = try await Freshet.startReceiver(
                command, first.url(), command == "watch" ? "--out" : "--to", second.url(), "--transcode",
                "all",
                "--video-rate", "60kbps", "--audio-rate", "32k", listeningOn: first)
            try await Freshet.run("send", input, "--to", first.url())
            let ended = try await middle.end(within: 60)
            #expect(try await recorder.end().status == 0 && ended.status == 0, "\(ended)")
            #expect((10_000..<fileSize(input) / 2).contains(scratch.bytes("out.ts").count), "\(ended)")
        }
    }

    @Test("An interface that a unicast destination does not use is reported", arguments: ["x0", "lo"])
    func unusedInterface(name: String) async throws {
        let (input, network) = (try await TestMedia.generated("single.ts"), try await Namespace())
        let making = "ip link add x0 type veth peer name x1 && ip link set x0 up"
        try #require(try await network.start("sh", ["-c", making]).end().status == 0)
        let words = ["send", input, "--to", Place.local().url("udp"), "--interface", name, "--pace", "off"]
        let sent = try await network.start(Freshet.path, words).end()
        #expect(sent.status == 0 && sent.errors.contains("is not used") == (name == "x0"), "\(sent)")
    }

    @Test("--no-overwrite reaches the stages of any pipeline")
    func noOverwrite() async throws {
        let scratch = try Scratch()
        try "precious".write(toFile: scratch.file("a.ts"), atomically: true, encoding: .utf8)
        let (clip, output) = (TestMedia.clip("clip.ts"), scratch.file("a.ts"))
        let lines = [
            ["record", clip, output], ["watch", clip, "--out", output], ["watch", clip, "--stats", output],
            ["run", "demux input=\(clip) ! file path=\(output)"],
            ["send", clip, "--to", Place.local().url(), "--sdp", output],
        ]
        for words in lines {
            let ended = try await Running(Freshet.path, words + ["--no-overwrite"]).end()
            #expect(
                ended.status != 0 && ended.errors.contains("a.ts") && scratch.text("a.ts") == "precious",
                "\(ended)")
        }
    }

    @Test(
        "A pipeline file is read as editors save it, under any name",
        arguments: [String.Encoding.utf8, .utf16])
    func savedFile(encoding: String.Encoding) async throws {
        let scratch = try Scratch()
        let text = "{ parameters: { to: {} },\r\n stages: 'demux input=é.ts ! udp-send to=$to' }\r\n"
        try text.write(toFile: scratch.file("a=b ! c.json5"), atomically: true, encoding: encoding)
        let checked = try await Freshet.run(
            "check", scratch.file("a=b ! c.json5"), "to=udp://a:1", "--to", "udp://b:2")
        #expect(
            checked.output.hasPrefix("demux input=é.ts ! udp-send to=udp://a:1,udp://b:2\n"), "\(checked)")
    }
}
