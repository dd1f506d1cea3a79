import Foundation
import TestSupport
import Testing

/// Tokens come from options, files and the environment; no secret and no control character reaches a log.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct SecretTests {
    private let scratch: Scratch

    init() throws {
        scratch = try Scratch()
        try #require(symlink(TestMedia.clip("clip.ts"), scratch.file("in.ts")) == 0)
        for (name, text) in ["token": "\u{FEFF}open sesame\r\n", "blank": "\n", "two": "a\nb\n"] {
            try Data(text.utf8).write(to: URL(filePath: scratch.file(name)))
        }
    }

    /// Starts the program in the folder, with `words` as a shell reads them.
    private func start(_ words: String, token: String? = nil) throws -> Running {
        var environment = ["XDG_STATE_HOME": scratch.path]
        environment["FRESHET_TOKEN"] = token
        return try Running(
            "sh", ["-c", "cd \"$1\" && exec \"$0\" \(words)", Freshet.path, scratch.path],
            environment: environment)
    }

    private static let source = "send in.ts --name a --listen 127.0.0.1:0"
    private static let stages =
        "demux input=in.ts ! packetize ! pace ! tree-send name=a listen=127.0.0.1:0 pass=false"

    @Test(
        "An empty or broken token is wrong usage",
        arguments: [
            ("\(source) --token ''", nil), ("\(source) --token=' '", nil), (source, ""),
            ("run '\(stages) token='", nil), ("run '\(stages) token-file=blank'", nil),
            ("run '\(stages) token-file=two'", nil), ("run '\(stages) token-file=token token=other'", nil),
            ("record 'freshet://127.0.0.1:9/a?token=' out.ts", nil),
            ("record freshet://127.0.0.1:9/a out.ts", ""),
            ("send in.ts --to 'freshet://127.0.0.1:9/a?source='", nil),
            ("top freshet://127.0.0.1:9/a --once", ""),
            ("coordinate --listen 127.0.0.1:0 --token ''", nil), ("coordinate --listen 127.0.0.1:0", " "),
            ("coordinate --listen 127.0.0.1:0 --source-token ''", nil),
            ("coordinate --listen 127.0.0.1:0 --token-file blank", nil),
        ] as [(String, String?)])
    func refused(words: String, token: String?) async throws {
        let ended = try await start(words, token: token).end()
        #expect(ended.status == 2 && ended.errorLines.count == 1, "\(ended)")
        #expect(ended.errors.lowercased().contains("token"), "\(ended)")
    }

    @Test(
        "A token from a file or from the environment closes a stream, and lets in", arguments: [true, false])
    func admitted(isFromFile: Bool) async throws {
        let words = SecretTests.source + " --loop"
        let source =
            try isFromFile ? start(words + " --token-file token") : start(words, token: "open sesame")
        try await wait(for: "the join URL", within: 30) { source.errors.contains("&token=open%20sesame\n") }
        let url = try #require(
            source.errors.split(whereSeparator: { " &".contains($0) }).first { $0.hasPrefix("freshet://") })
        #expect(try await start("top '\(url)' --once").end().status == 1)
        #expect(try await start("top '\(url)' --once --token-file token").end().status == 0)
        let record = "record '\(url)' out.ts --duration 0.2"
        let viewer = try await
            (isFromFile ? start(record, token: "open sesame") : start(record + " --token-file token")).end()
        #expect(viewer.status == 0 && !scratch.bytes("out.ts").isEmpty, "\(viewer)")
    }

    @Test(
        "Secrets are masked",
        arguments: [
            "record 'http://me:hunter 2@127.0.0.1:9/a.ts?token=hunter' out.ts",
            "record 'freshet://127.0.0.1:9/a?source=hunter&token=my hunter&wrong=1' out.ts",
            "record 'freshet://me:hunter2@127.0.0.1/a' out.ts",
            "record in.ts 'srt://127.0.0.1:9?passphrase=hunter'",
            "check 'demux input=srt://127.0.0.1:9?passphrase=hunter ! packetize ! "
                + "tree-send token=\"my hunter\" pass=false'",
        ])
    func masked(words: String) async throws {
        let ended = try await start(words).end()
        let said = ended.output + ended.errors
        #expect(said.contains("***") && !said.contains("hunter"), "\(said)")
    }

    @Test func `the stream key of an RTMP source is masked`() async throws {
        let port = Place.local().port
        let script = """
            import socket
            server = socket.create_server(('127.0.0.1', \(port)))
            print('ready', flush=True)
            server.accept()[0].close()
            """
        let server = try Running("python3", ["-c", script])
        try await wait(for: "the server", within: 30) { !server.output.isEmpty }
        let ended = try await start("record rtmp://127.0.0.1:\(port)/live/hunter2 out.ts").end()
        #expect(ended.errors.contains("/live/***") && !ended.errors.contains("hunter"), "\(ended)")
    }

    @Test(
        "Masking leaves the program's own texts as they are",
        arguments: ["manual", "stages", "completions bash", "completions zsh", "completions fish"]
            + ["send", "watch", "record", "relay"].flatMap { ["\($0) --help", "\($0) --show-pipeline"] })
    func untouched(words: String) async throws {
        let ended = try await start(words).end()
        #expect(
            ended.status == 0 && !ended.output.contains("***") && !ended.output.contains("\\u00"), "\(ended)")
    }

    @Test("Control characters in a name are escaped, in errors and in notices")
    func escaped() async throws {
        let name = "a\u{1B}]0;b\u{7}\n\u{9B}\u{202E}.ts"
        try Data("old".utf8).write(to: URL(filePath: scratch.file(name)))
        for words in ["record 'no\(name)' out.ts", "record in.ts '\(name)'"] {
            let ended = try await start(words).end()
            #expect(ended.errors.contains("a\\u001B]0;b\\u0007\\u000A\\u009B\\u202E.ts"), "\(ended)")
            #expect(ended.errorLines.allSatisfy { $0.hasPrefix("freshet: ") })
            #expect(ended.errorLines.joined().utf8.allSatisfy { (0x20..<0x7F).contains($0) })
        }
    }
}
