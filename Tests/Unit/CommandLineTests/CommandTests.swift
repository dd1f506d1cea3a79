import Foundation
import TestSupport
import Testing

/// The command line as a person meets it.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct CommandTests {
    @Test(
        "Every command has a page that shows how to use it",
        arguments: [
            "send", "watch", "record", "relay", "run", "check", "stages", "coordinate", "top", "doctor",
            "emulate",
        ])
    func help(command: String) async throws {
        for words in [[command, "--help"], ["help", command]] {
            let shown = try await Running(Freshet.path, words).end()
            #expect(shown.status == 0, "\(shown)")
            #expect(shown.output.contains("freshet \(command)"), "\(shown)")
            #expect(shown.errors.isEmpty, "\(shown)")
        }
        let overview = try await Freshet.run("--help")
        #expect(overview.status == 0)
        #expect(overview.output.contains("  \(command)"))
    }

    @Test("A browser scenario still runs, and warns that it is deprecated")
    func deprecatedScenario() async throws {
        let ran = try await Freshet.run("simulate", "browsers", "--nodes", "20", "--duration", "5", "--json")
        #expect(ran.status == 0 && ran.output.contains(#""viewers":20"#), "\(ran)")
        #expect(ran.errors.contains("browser scenarios are deprecated"), "\(ran)")
    }

    @Test("Every ready-made pipeline passes its check and is what its command shows")
    func pipelines() async throws {
        let definitions = #/^Pipelines/(parts/|options/|conditions)/#
        for path in Repository.files(below: "Pipelines", named: ".json5") where !path.contains(definitions) {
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

    @Test("Figures that nobody reads hold up neither a run nor its end", arguments: [false, true])
    func unreadFigures(isFull: Bool) async throws {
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
        let ended = try await relay.stop(within: 30)
        #expect(ended.status == 0, "\(ended)")
        var bytes = [UInt8](repeating: 0, count: 1 << 17)
        let count = read(reader, &bytes, bytes.count)
        let text = String(decoding: bytes.prefix(max(0, count)), as: UTF8.self)
        #expect(text.contains("\"final\":true") == !isFull && text.hasSuffix("\n"))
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
        try await wait(for: "the emulator", within: 30) { emulator.errors.contains("emulating") }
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
        let ended = try await shell.end()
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
        try await wait(for: "the statistics", within: 30) {
            FileManager.default.fileExists(atPath: scratch.file("stats"))
        }
        let ended = try await sender.stop(signal, within: 30)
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
            let checked = try await Running("sh", ["-c", line, Freshet.path]).end()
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
}
