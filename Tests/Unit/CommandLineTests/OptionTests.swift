import Foundation
import TestSupport
import Testing

/// Options are honoured or refused, and a slip is answered with what was meant.
@Suite(.serialized, .timeLimit(.minutes(10)))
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
        ("send a.ts --to URL URL", "'rtp://127.0.0.1:9' would be an input"),
        ("send --to URL srt://127.0.0.1:9 a.ts", "would be an input"),
        ("send a.ts --to URL --loop rtmp://127.0.0.1:9/a", "would be an input"),
        ("send a.ts --bitrate 1M", "did you mean --transcode all --video-rate?"),
        ("relay URL --reconnect", "did you mean --stay?"), ("send URL --stay", "did you mean --reconnect?"),
        ("relay a.ts --to URL --fec on", "--fec on needs an rtp://"),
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
        ("watch URL --fullscreen", "--play"), ("watch URL --play --tile 2x2:5", "1 (top left) to 4"),
        ("watch URL --player cat --tile 2x2:1", "need --player mpv, vlc or ffplay"),
        ("watch a.ts --delay 1s", "--delay needs"), ("watch URL --delay 2min", "60s at most"),
        ("watch freshet://127.0.0.1:9/a --delay 1s --from -5s", "--delay cannot be used with"),
        ("watch URL --play mpv", "did you mean --player mpv?"),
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

    @Test("What is overridden or has no effect is reported")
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

    @Test("Wrong options for etcd are one sentence each")
    func etcd() async throws {
        for (words, told) in [
            (["--advertise", "a:7400"], "--advertise needs --etcd"),
            (["--etcd", "ftp://a"], "write http://HOST:PORT"),
            (["--etcd", "http://me@a"], "needs a password"),
            (["--etcd", "http://a", "--etcd-password", "sesame"], "needs a user"),
            (["--etcd", "http://me:sesame@a", "--etcd-user", "you"], "two different users"),
            (["--etcd", "http://me:sesame@a", "--etcd-password", "other"], "two different values"),
            (["--etcd", "http://me:sesame,open@a"], "escape a password's commas"),
            (["--etcd", "http://a", "--advertise", "0.0.0.0:7400"], "by which viewers reach"),
            (["--etcd", "https://a", "--etcd-key", "k"], "go together"),
            (["--etcd", "http://a", "--etcd-ca", "c"], "must begin with https://"),
        ] {
            let shown = try await Running(Freshet.path, ["coordinate"] + words).end()
            #expect(
                shown.status == 2 && shown.errorLines.count == 1 && shown.errors.contains(told), "\(shown)")
            #expect(!shown.errors.contains("sesame"))
        }
    }

    @Test(arguments: [
        ("missing.mp4", 1, "cannot open missing.mp4"),
        ("freshet://127.0.0.1:9/a", 2, "must be a file or a URL"),
    ])
    func `a backup that cannot be used is refused at the start`(backup: String, status: Int32, text: String)
        async throws
    {
        let ended = try await Freshet.run(
            "send", "http://127.0.0.1:\(Place.local().port)/", "--backup", backup, "--to", Place.local().url()
        )
        #expect(ended.status == status && ended.errors.contains(text), "\(ended)")
    }

    @Test(arguments: [
        "demux input=URL ! packetize ! udp-send to=udp://127.0.0.1:9", "demux input=a.ts ! push to=URL",
    ])
    func `a misspelt option is a usage error that does not show its value`(pipeline: String) async throws {
        let url = "srt://127.0.0.1:9?pasphrase=hunter-hunter"
        let checked = try await Freshet.run("run", pipeline.replacing("URL", with: url))
        #expect(checked.status == 2 && checked.errors.contains("did you mean passphrase?"), "\(checked)")
        #expect(!(checked.output + checked.errors).contains("hunter"))
    }

    @Test(
        "Groups that viewers cannot use are refused",
        arguments: [
            ("rtp://192.0.2.7:5004", "must be a multicast group"), ("udp://239.255.7.7:5004", "rtp://"),
            ("rtp://224.0.0.9:5004", "reserved"), ("rtp://232.1.1.1:5004", "source-specific"),
            ("rtp://239.77.1.1:5006", "must differ"), ("rtp://239.255.7.7:5004?ttl=4", "no options"),
        ])
    func islands(island: String, reason: String) async throws {
        let refused = try await Freshet.run(
            "send", TestMedia.clip("clip.ts"), "--name", "show", "--listen", "127.0.0.1:0", "--to",
            "rtp://239.77.1.1:5004?interface=lo", "--island", island)
        #expect(refused.status == 2 && refused.errors.contains(reason), "\(refused)")
    }

    @Test("A fallback that cannot work is refused")
    func fallbacks() async throws {
        for words in [
            ["rtp://127.0.0.1:5004", "--fallback", "low.ts"],
            ["udp://127.0.0.1:5004", "--fallback", "rtp://127.0.0.1:5006"],
            ["rtp://127.0.0.1:5004", "--fallback", "rtp://127.0.0.1:5006", "--congestion", "off"],
        ] {
            let ended = try await run(Freshet.path, ["watch"] + words)
            #expect(ended.status == 2 && ended.errors.contains("fallback"), "\(ended)")
        }
    }
}
