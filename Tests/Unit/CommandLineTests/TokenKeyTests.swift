import Foundation
import TestSupport
import Testing

/// Which key `freshet token` uses, in the shell of the systemd unit's user.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct TokenKeyTests {
    private let scratch: Scratch
    private var home: String { scratch.file("freshet") }
    private var file: String { scratch.file("service.json5") }

    init() throws { scratch = try Scratch() }

    private func token(_ words: String...) async throws -> Outcome {
        try await run("env", ["-u", "XDG_STATE_HOME", "HOME=" + home, Freshet.path, "token"] + words)
    }

    @Test("The service's key is found, also beside another, and its tokens admit a viewer")
    func service() async throws {
        let settings =
            "loop: true, tree: true, listen: '127.0.0.1:\(Place.local().port)', 'require-token': true"
        let served = try await Served(
            "channels: { show: { source: '\(TestMedia.clip("clip.ts"))', \(settings) } }", in: scratch)
        let url = try await served.process.joinURLs()[0]
        let plain = try await token("--stream", "show")
        #expect(plain.errors.contains("using the service's in \(home)"), "\(plain)")
        try await run(
            "env", ["XDG_STATE_HOME=\(home)/.local/state", Freshet.path, "token", "--stream", "show"])
        let named = try await token("--service", file, "--stream", "show")
        #expect(named.errors.contains("not the one in \(home)/.local/state/freshet"), "\(named)")
        for (index, made) in [plain, named].enumerated() {
            let source = "\(url)&token=\(made.output.trimmingCharacters(in: .newlines))"
            let end = try await Freshet.run(
                "record", source, scratch.file("\(index).ts"), "--duration", "0.3s")
            #expect(end.status == 0, "\(end)")
        }
        let other = try await token("--service", file, "--stream", "shows")
        #expect(other.errors.contains("has a tree called 'shows'"), "\(other)")
        try await served.process.stop()
    }

    @Test("Without a key, --service says where it looked, and a plain call says that it made one")
    func noKey() async throws {
        try Data("{ channels: {} }".utf8).write(to: URL(fileURLWithPath: file))
        let refused = try await token("--service", file, "--stream", "show")
        #expect(
            refused.status == 1 && refused.errors.contains("no key in \(home) or \(home)/.local"),
            "\(refused)")
        #expect(!FileManager.default.fileExists(atPath: home))
        let first = try await token("--stream", "show")
        #expect(first.status == 0 && first.errors.contains("coordinator.pem was made"), "\(first)")
        let second = try await token("--stream", "show")
        #expect(second.status == 0 && second.errors.isEmpty, "\(second)")
    }
}
