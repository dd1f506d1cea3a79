import Foundation
import TestSupport
import Testing

/// The program on hosts that name its libraries differently, or that limit its processors and files.
@Suite(.timeLimit(.minutes(5)))
struct InstallationTests {
    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    /// Gives the installed library `name` the soname `other` instead. The loader stops at the empty file.
    private func rename(_ name: String, to other: String?) async throws {
        let found = try await run("cc", ["-print-file-name=\(name)"]).output
        let installed = URL(fileURLWithPath: String(found.dropLast())).resolvingSymlinksInPath()
        try Data().write(to: URL(fileURLWithPath: scratch.file(name)))
        guard let other else { return }
        try FileManager.default.copyItem(atPath: installed.path, toPath: scratch.file(other))
    }

    private func start(_ words: String...) throws -> Running {
        try Running(Freshet.path, words, environment: ["LD_LIBRARY_PATH": scratch.path])
    }

    /// What a coordinator says until it runs or ends.
    private func coordinate() async throws -> String {
        let running = try start("coordinate", "--listen", "127.0.0.1:0", "--stream", "show")
        try await wait(for: "the coordinator", within: 30) {
            running.hasEnded || running.errors.contains("coordinating")
        }
        return running.errors
    }

    @Test(arguments: [("libwslay.so.1", "libwslay.so.0"), ("libhttp_parser.so.2.9", "libhttp_parser.so.2")])
    func `a server starts with a library under its other name`(name: String, other: String) async throws {
        try await rename(name, to: other)
        let said = try await coordinate()
        #expect(said.contains("coordinating"), "\(said)")
    }

    @Test func `keys are made with the next release of libsodium`() async throws {
        try await rename("libsodium.so.23", to: "libsodium.so.26")
        let ended = try await start("keys", scratch.file("show")).end()
        #expect(ended.status == 0 && ended.output.contains("signer="), "\(ended)")
    }

    @Test func `a library that has neither name is reported with its package`() async throws {
        try await rename("libwslay.so.1", to: nil)
        let said = try await coordinate()
        #expect(said.contains("libwslay.so.1") && said.contains("install Debian's libwslay1"), "\(said)")
    }

    @Test func `another minor version of http-parser is refused under Red Hat's name`() async throws {
        try await rename("libhttp_parser.so.2.9", to: nil)
        let names = "parser_init parser_execute method_str should_keep_alive parser_pause errno_description"
        let stubs = names.split(separator: " ").map { "void http_\($0)(void) {}\n" }.joined()
        try (stubs + "unsigned long http_parser_version(void) { return 0x020800; }\n")
            .write(toFile: scratch.file("old.c"), atomically: false, encoding: .utf8)
        let library = scratch.file("libhttp_parser.so.2")
        try #require(
            try await run("cc", ["-shared", "-fPIC", "-o", library, scratch.file("old.c")]).status == 0)
        let hasLLHTTP = try await run("pkg-config", ["--exists", "libllhttp"]).status == 0
        let said = try await coordinate()
        #expect(said.contains(hasLLHTTP ? "coordinating" : "install the version that"), "\(said)")
    }

    @Test(arguments: [
        "coordinate --stream show --listen 127.0.0.1:PORT",
        "watch rtp://127.0.0.1:PORT --out http://127.0.0.1:PORT",
        "send CLIP --loop --name show --listen 127.0.0.1:PORT",
        "send rtmp://127.0.0.1:PORT/live/key?listen=1 --to rtp://127.0.0.1:PORT",
    ])
    func `every server raises its soft limit of open files`(command: String) async throws {
        let words = command.replacing("PORT", with: "\(Place.local().port)").split(separator: " ").map {
            $0 == "CLIP" ? TestMedia.clip("clip.ts") : String($0)
        }
        let server = try Running("prlimit", ["--nofile=1024:3000", Freshet.path] + words)
        try await wait(for: "a soft limit of 3000: \(server.errors)", within: 30) {
            let limits = try String(contentsOfFile: "/proc/\(server.identifier)/limits", encoding: .utf8)
            return limits.contains(/Max open files +3000 +3000/)
        }
    }

    @Test func `a service that may use one processor runs its channels on one thread`() async throws {
        let status = try String(contentsOfFile: "/proc/self/status", encoding: .utf8)
        let processor = try #require(status.firstMatch(of: /Cpus_allowed_list:\s+(\d+)/)).1
        // A thread takes eight channels before another is started.
        let names = (1...10).map { "c\($0)" }
        let channels = names.map { "\($0): 'rtp://127.0.0.1:\(Place.local().port)'" }.joined(separator: ", ")
        let served = try await Served(
            "channels: { \(channels) }", in: scratch, launcher: ["taskset", "-c", String(processor)])
        for name in names { try await served.channel(name, is: "waiting") }
        let tasks = "/proc/\(served.process.identifier)/task"
        let threads = try FileManager.default.contentsOfDirectory(atPath: tasks).compactMap {
            try? String(contentsOfFile: "\(tasks)/\($0)/comm", encoding: .utf8)
        }
        #expect(threads.filter { $0.hasPrefix("freshet-net-") } == ["freshet-net-0\n"])
    }
}
