import Foundation
import TestSupport
import Testing

/// Help, the man page and the shell completions.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct HelpTests {
    private static let commands = [
        "send", "watch", "record", "relay", "coordinate", "top", "doctor", "run", "check", "stages",
        "emulate",
        "simulate",
        "list", "chat", "help", "manual", "completions", "version",
    ]

    private func output(_ words: [String], columns: Int = 80) async throws -> String {
        let shown = try await Running("env", ["COLUMNS=\(columns)", Freshet.path] + words).end(within: 30)
        #expect(shown.status == 0 && shown.errors.isEmpty, "\(shown)")
        return shown.output
    }

    /// The options that a command's help lists.
    private func options(of command: String) async throws -> [String] {
        try await output([command, "--help"]).split(separator: "\n").filter { $0.hasPrefix("  --") }
            .map { String($0.dropFirst(2).prefix { $0 != " " }) }
    }

    @Test func `help lists every released option`() async throws {
        let lines = try Repository.text("Tests/Support/Snapshots/options.txt").split(separator: "\n")
            .dropFirst()
        #expect(lines.count == 5)
        for words in lines.map({ $0.split(separator: " ").map(String.init) }) {
            #expect(Set(words.dropFirst()).subtracting(try await options(of: words[0])) == [], "\(words[0])")
        }
    }

    @Test("Help fits the terminal", arguments: [64, 80, 110])
    func width(columns: Int) async throws {
        var widest = 0
        for words in [["--help"], ["stages"]] + HelpTests.commands.map({ [$0, "--help"] }) {
            for line in try await output(words, columns: columns).split(separator: "\n") {
                #expect(line.count <= columns, "\(words): \(line)")
                widest = max(widest, line.count)
            }
        }
        #expect(widest > columns - 5)
    }

    @Test("Help has groups, value names, URL options and the field's words")
    func content() async throws {
        let text = try await output(["watch", "--help"], columns: 120)
        let parts = [
            "Loss repair:", "--latency DURATION", "--children N", "--uplink RATE", "interface=NAME",
            "pkt_size", "NACK",
            "retransmission", "FEC", "jitter buffer",
        ]
        for part in parts { #expect(text.contains(part), "\(part)") }
        #expect(try await output(["--version"]).hasPrefix("freshet 0."))
    }

    @Test("A wrapped example is still the same command to a shell")
    func examples() async throws {
        func words(columns: Int) async throws -> String {
            let text = try await output(["send", "--help"], columns: columns)
            let examples = try #require(text.components(separatedBy: "Examples:\n").last)
            let script = "freshet() { printf '%s\\n' \"$@\"; }; ffmpeg() { :; }\n" + examples
            return try await Running("sh", ["-c", script]).end().output
        }
        let narrow = try await words(columns: 40)
        #expect(try await narrow == words(columns: 120) && narrow.contains("--to\nrist://"))
    }

    @Test("The man page and the completions have every command and option")
    func generated() async throws {
        let manual = try await output(["manual"])
        #expect(manual.hasPrefix(".TH FRESHET 1") && manual.allSatisfy(\.isASCII))
        let page = manual.replacingOccurrences(of: "\\-", with: "-")
        let (zsh, fish) = (
            try await output(["completions", "zsh"]), try await output(["completions", "fish"])
        )
        for command in HelpTests.commands {
            #expect(page.contains(".SH \"FRESHET \(command.uppercased())\""))
            for option in try await options(of: command) {
                #expect(page.contains("\\fB\(option)") && zsh.contains(option), "\(command) \(option)")
                #expect(fish.contains("\(command)' -l \(option.dropFirst(2)) "), "\(command) \(option)")
            }
        }
    }

    @Test("bash completes commands, options, choices and files")
    func bash() async throws {
        let scratch = try Scratch()
        try await output(["completions", "bash"]).write(
            toFile: scratch.file("my script"), atomically: true, encoding: .utf8)
        let cases = [
            (["re"], "record,relay,reload"), (["send", "--tt"], "--ttl"),
            (["send", "--pace", ""], "pcr,off"),
            (["send", "--pace", "=", "o"], "off"), (["send", "my"], "my script"),
            (["send", "--ttl", "my"], ""),
            (["stages", "jit"], "jitter"), (["completions", "z"], "zsh"),
        ]
        let script = """
            cd "$0" && . './my script' && COMP_WORDS=(freshet "$@") COMP_CWORD=$# && _freshet
            IFS=,; printf %s "${COMPREPLY[*]}"
            """
        for (words, offered) in cases {
            let shown = try await Running("bash", ["-c", script, scratch.path] + words).end()
            #expect(shown.output == offered && shown.errors.isEmpty, "\(shown)")
        }
    }

    @Test func `short help is one screen, with the common options and an example`() async throws {
        for command in [[]] + (HelpTests.commands + ["serve", "seed", "keys", "token"]).map({ [$0] }) {
            let text = try await output(command + ["-h"])
            #expect(text.count(where: \.isNewline) <= 23, "\(text)")
            #expect(text.contains("Example") || command == ["version"], "\(text)")
        }
        let send = try await output(["send", "-h"])
        for part in ["--to URL", "--loop", "--ttl N", "--interface", "send --help"] {
            #expect(send.contains(part))
        }
        let serve = try await output(["serve", "--help"])
        for part in ["dashboard", "viewers", "publish"] { #expect(serve.contains(part)) }
    }

    @Test(arguments: ["send", "watch", "record", "relay", "seed", "coordinate"])
    func `every number, time and rate has its default in the help`(command: String) async throws {
        let rows = try await output([command, "--help"]).replacing(#/\n {4,}/#, with: " ").split(
            separator: "\n"
        )
        .filter { $0.contains(#/^  --\S+ (N|DURATION|RATE|SIZE) /#) }
        #expect(!rows.isEmpty && rows.filter { !$0.contains("default") } == [])
    }
}
