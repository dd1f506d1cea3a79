import Foundation
import TestSupport
import Testing

/// The command line as a person meets it.
@Suite(.timeLimit(.minutes(15)), .judgedUndisturbed)
struct CommandTests {
    @Test(
        "Every command has a page that shows how to use it",
        arguments: [
            "send", "watch", "record", "relay", "run", "check", "stages", "coordinate", "top", "doctor",
            "emulate",
        ])
    func help(command: String) async throws {
        for words in [[command, "--help"], ["help", command]] {
            let shown = try await Running(Freshet.path, words).end(within: 10)
            #expect(shown.status == 0, "\(shown)")
            #expect(shown.output.contains("freshet \(command)"), "\(shown)")
            #expect(shown.errors.isEmpty, "\(shown)")
        }
        let overview = try await Freshet.run("--help")
        #expect(overview.status == 0)
        #expect(overview.output.contains("  \(command)"))
    }

    @Test("Every ready-made pipeline passes its check and is what its command shows")
    func pipelines() async throws {
        for path in Repository.files(below: "Pipelines", named: ".json5") where !path.contains("/parts/") {
            let checked = try await Freshet.run("check", Repository.path(path))
            #expect(checked.status == 0, "\(checked)")
            // The pipeline of `seed` is that one stage.
            #expect(["!", "→", "seed"].contains(where: checked.output.contains), "\(checked)")
        }
        for command in ["send", "watch", "record", "relay"] {
            let shown = try await Freshet.run(command, "--show-pipeline")
            #expect(shown.status == 0, "\(shown)")
            #expect(
                shown.output.trimmingCharacters(in: .whitespacesAndNewlines)
                    == (try Repository.text("Pipelines/\(command).json5")).trimmingCharacters(
                        in: .whitespacesAndNewlines))
        }
    }

    @Test("The figures of a sender tell what has been sent, not what was read ahead")
    func senderFigures() async throws {
        try await Turnstile.shared.pass {
            let (input, scratch) = (try await TestMedia.generated("single.ts"), try Scratch())
            let sent = try await Freshet.run(
                "send", input, "--to", Place.group().url(), "--stats", scratch.file("stats"))
            #expect(sent.status == 0, "\(sent)")
            let text = try String(contentsOfFile: scratch.file("stats"), encoding: .utf8)
            let lines = try text.split(separator: "\n").map { line in
                let object = try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any]
                return (object?["bytes"] as? NSNumber)?.intValue ?? -1
            }
            // Three seconds of media: after one of them about a third has gone.
            #expect(lines.count >= 3 && lines[0] > 0 && lines[0] * 2 < lines[lines.count - 1], "\(lines)")
            #expect(lines.last == fileSize(input), "\(lines)")
        }
    }

    @Test("Figures that nobody reads hold up neither a run nor its end", arguments: [false, true])
    func unreadFigures(isFull: Bool) async throws {
        try await Turnstile.shared.pass {
            let (place, scratch) = (Place.local(), try Scratch())
            let pipe = scratch.file("stats")
            try #require(mkfifo(pipe, 0o600) == 0)
            // Full, it has a reader that takes nothing; empty, one that comes when the run has begun.
            var reader = isFull ? Glibc.open(pipe, O_RDWR | O_NONBLOCK) : -1
            if isFull { while write(reader, "\n", 1) == 1 {} }
            let relay = try await Freshet.startReceiver(
                "relay", place.url(), "--to", Place.local().url(), "--stats", pipe, listeningOn: place)
            if !isFull { reader = Glibc.open(pipe, O_RDONLY | O_NONBLOCK) }
            defer { close(reader) }
            let ended = try await relay.stop(within: 5)
            #expect(ended.status == 0, "\(ended)")
            var bytes = [UInt8](repeating: 0, count: 1 << 17)
            let count = read(reader, &bytes, bytes.count)
            let text = String(decoding: bytes.prefix(max(0, count)), as: UTF8.self)
            #expect(text.contains("\"final\":true") == !isFull && text.hasSuffix("\n"))
        }
    }

    @Test("Who reads an emulator's figures may go before it")
    func abandonedFigures() async throws {
        let (entrance, exit, scratch) = (Place.local(), Place.local(), try Scratch())
        let pipe = scratch.file("stats")
        try #require(mkfifo(pipe, 0o600) == 0)
        let reader = Glibc.open(pipe, O_RDONLY | O_NONBLOCK)
        let emulator = try Freshet.start(
            "emulate", "--listen", "\(entrance.host):\(entrance.port)", "--to", "\(exit.host):\(exit.port)",
            "--stats", pipe)
        try await wait(for: "the emulator") { emulator.errors.contains("emulating") }
        close(reader)
        let ended = try await emulator.stop()
        #expect(ended.status == 0, "\(ended)")
    }

    @Test(
        "Without a standard input or output a command says so where it needs one",
        arguments: [("watch \"$1\" >&-", "standard output"), ("send - --to \"$2\" <&-", "standard input")])
    func closedStreams(words: String, stream: String) async throws {
        let places = [TestMedia.clip("clip.ts"), Place.local().url()]
        let shell = try Running("sh", ["-c", "exec \"$0\" \(words)", Freshet.path] + places)
        let ended = try await shell.end(within: 10)
        #expect(ended.status == 1 && ended.errors.contains(stream), "\(ended)")
    }

    @Test("On one thread, too, a signal ends what waits inside a stage", arguments: [SIGINT, SIGTERM])
    func waitingInline(signal: Int32) async throws {
        let scratch = try Scratch()
        let pipe = scratch.file("pipe")
        try #require(mkfifo(pipe, 0o600) == 0)
        // A writer that is there and says nothing.
        let writer = Glibc.open(pipe, O_RDWR)
        defer { close(writer) }
        let sender = try Freshet.start(
            "send", "-", "--to", Place.local().url(), "--threads", "inline", "--stats", scratch.file("stats"),
            input: pipe)
        // Signals are taken before that file is made.
        try await wait(for: "the statistics") {
            FileManager.default.fileExists(atPath: scratch.file("stats"))
        }
        let ended = try await sender.stop(signal, within: 5)
        #expect(ended.status == 0, "\(ended)")
    }

    @Test("Every stage is listed, has a page, and its example passes the check")
    func stages() async throws {
        let listed = try await Freshet.run("stages")
        #expect(listed.status == 0, "\(listed)")
        let names = [
            "demux", "packetize", "pace", "multicast-send", "udp-send", "multicast-receive", "udp-receive",
            "reorder",
            "jitter", "depacketize", "remux", "record", "file", "stdout", "impair", "stats", "tee", "exec",
        ]
        for name in names {
            #expect(listed.output.contains(name), "\(name) is not listed")
            let page = try await Freshet.run("stages", name)
            #expect(page.status == 0, "\(page)")
            let example = try #require(
                page.output.split(separator: "\n").last { $0.contains(" ! ") }, "\(page.output)")
            // As a shell reads it: what is printed is meant to be copied.
            let line = example.replacingOccurrences(of: "freshet run ", with: "\"$0\" check ")
            let checked = try await Running("sh", ["-c", line, Freshet.path]).end(within: 15)
            #expect(checked.status == 0, "\(checked)")
        }
    }

    @Test("The commands in the README and in CONTRIBUTING are commands")
    func pages() async throws {
        let known = [
            "send", "watch", "record", "relay", "coordinate", "top", "doctor", "emulate", "simulate", "run",
            "check", "serve", "stages", "help", "--help", "--version",
        ]
        for page in ["README.md", "CONTRIBUTING.md"] {
            for line in try Repository.text(page).split(separator: "\n")
            where line.hasPrefix("freshet ") || line.hasPrefix("    freshet ") {
                let words = line.split(separator: " ")
                #expect(words.count > 1 && known.contains(String(words[1])), "\(page): \(line)")
            }
        }
    }

    @Test("A pipeline written as text does what the command does")
    func textPipeline() async throws {
        try await Turnstile.shared.pass {
            let input = try await TestMedia.generated("single.ts")
            let place = Place.group()
            let scratch = try Scratch()
            let recorder = try await Freshet.startReceiver(
                "run",
                "multicast-receive group=\(place.address):\(place.port) interface=lo ! reorder latency=200ms ! "
                    + "depacketize ! record output=\(scratch.file("out.ts"))", listeningOn: place)
            let sent = try await Freshet.run(
                "run",
                "demux input=\(input) ! packetize ! pace ! multicast-send group=\(place.address):\(place.port) interface=lo"
            )
            #expect(sent.status == 0, "\(sent)")
            let ended = try await recorder.end(within: 10)
            #expect(ended.status == 0, "\(ended)")
            #expect(difference(input, scratch.file("out.ts")) == nil)
        }
    }

    @Test("A description written by the sender opens in FFmpeg")
    func description() async throws {
        try await Turnstile.shared.pass {
            let input = try await TestMedia.generated("single.ts")
            let place = Place.group()
            let scratch = try Scratch()
            let sender = try Freshet.start(
                "send", input, "--loop", "--to", place.url(), "--sdp", scratch.file("show.sdp"))
            try await wait(for: "the description") { !scratch.bytes("show.sdp").isEmpty }
            let text = scratch.text("show.sdp")
            #expect(text.hasPrefix("v=0\r\n") || text.hasPrefix("v=0\n"))
            #expect(text.contains("m=video \(place.port) RTP/AVP 33"))
            #expect(text.contains("a=rtpmap:33 MP2T/90000"))
            #expect(text.contains("c=IN IP4 \(place.address)"))
            let recorded = try await Freshet.run(
                "record", scratch.file("show.sdp"), scratch.file("out.mkv"), "--duration", "1")
            #expect(recorded.status == 0, "\(recorded)")
            #expect(scratch.bytes("out.mkv").count > 10_000)
            try await sender.stop()
        }
    }

    @Test("Engine threads change nothing in what is delivered", arguments: ["inline", "shared", "split"])
    func threads(mode: String) async throws {
        try await Turnstile.shared.pass {
            let input = try await TestMedia.generated("single.ts")
            let place = Place.group()
            let delivery = try await Delivery.run(
                input, to: place.url(), at: place, options: ["--threads", mode])
            delivery.expectExact(input)
        }
    }
}
