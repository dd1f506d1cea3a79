import Foundation
import TestSupport
import Testing

/// The scripts: each explains itself, and refuses what it does not know.
struct ScriptTests {
    static let scripts = (Repository.files(below: "scripts") + Repository.files(below: ".ci")).filter {
        FileManager.default.isExecutableFile(atPath: Repository.path($0))
    }

    @Test("The scripts that people are told of are there")
    func present() {
        let names = [
            "setup", "demo", "test", "check", "bench", "make-media", "make-test-media", "fuzz", "build",
            "install",
            "package", "lint", "test-ffmpeg",
        ]
        for name in names {
            #expect(ScriptTests.scripts.contains("scripts/" + name), "\(name)")
        }
        #expect(ScriptTests.scripts.contains(".ci/run"))
    }

    @Test("Every script says with --help what it does", arguments: scripts)
    func help(script: String) async throws {
        let shown = try await run(Repository.path(script), ["--help"], within: 20)
        let name = script.split(separator: "/").last.map(String.init) ?? script
        #expect(shown.status == 0, "\(shown)")
        #expect(shown.output.contains(name), "\(script) --help does not name itself")
        #expect(shown.output.split(separator: "\n").count >= 3, "\(script) --help is too short")
        #expect(shown.errors.isEmpty)
    }

    @Test("Every script refuses an unknown option with one sentence and status 2", arguments: scripts)
    func unknownOption(script: String) async throws {
        let shown = try await run(Repository.path(script), ["--no-such-option"], within: 20)
        #expect(shown.status == 2, "\(shown)")
        #expect(shown.errorLines.count == 1, "\(shown)")
    }

    @Test(
        "The demo refuses a second or unusable directory before it builds",
        arguments: [(["one", "two"], Int32(2)), (["/dev/null/demo"], Int32(1))])
    func demoDirectory(words: [String], status: Int32) async throws {
        let shown = try await run(Repository.path("scripts/demo"), words)
        #expect(shown.status == status, "\(shown)")
        #expect(shown.errorLines.count == 1, "\(shown)")
    }

    @Test(arguments: [
        (
            "◇ Test run started.\n◇ Test a() started.\n◇ Test case passing 1 started.",
            "tests done: 0 of 1 started"
        ),
        (
            "◇ Test a() started.\n◇ Test b() started.\n✔ Test a() passed after 1 s.",
            "tests done: 1 of 2 started"
        ),
        ("[2/9] Compiling Wire A.swift", "modules compiled: 1, the latest is Wire"),
        ("build: compiling\n   build, 20 s: modules compiled: 3", "modules compiled: 3"),
    ])
    func `progress is counted from the first test or module`(log: String, progress: String) async throws {
        let scratch = try Scratch()
        try Data((log + "\n").utf8).write(to: URL(filePath: scratch.file("log")))
        let script = "source \"$0\" && describe_progress \"$1\""
        let shown = try await run(
            "bash", ["-c", script, Repository.path("scripts/progress.sh"), scratch.file("log")])
        #expect(shown.output == progress + "\n", "\(shown)")
    }

    @Test("Ctrl-C reaches the programs that tests start")
    func processGroup() throws {
        let child = try Running("sleep", ["600"])
        withExtendedLifetime(child) { #expect(getpgid(child.identifier) == getpgrp()) }
    }

    @Test(
        "A warning is an error for the tests, but not for a package that depends on this one",
        arguments: ["", "1"])
    func warnings(strict: String) async throws {
        let scratch = try Scratch()
        let words = [
            "package", "--package-path", Repository.root.path, "--scratch-path", scratch.path, "dump-package",
        ]
        let dumped = try await Running("swift", words, environment: ["FRESHET_STRICT": strict]).end(
            within: 120)
        #expect(dumped.status == 0, "\(dumped)")
        #expect(dumped.output.contains("treatAllWarnings") == (strict == "1"))
    }

    @Test("Every bash script stops at its first mistake")
    func strict() throws {
        for script in ScriptTests.scripts {
            let text = try Repository.text(script)
            guard text.hasPrefix("#!/usr/bin/env bash") else { continue }
            #expect(
                text.contains("\nset -euo pipefail\n") || text.contains("\nset -uo pipefail\n"), "\(script)")
        }
    }
}
