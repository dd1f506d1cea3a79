import Foundation
import TestSupport
import Testing

/// A stream through `freshet coordinate`.
@Suite(.timeLimit(.minutes(15)))
struct CoordinateTests {
    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    /// A coordinator with a state folder of its own, and the join URL that it printed.
    private func start(_ words: String...) async throws -> (Running, url: String) {
        let running = try Running(
            Freshet.path, ["coordinate", "--listen", "127.0.0.1:0"] + words,
            environment: ["XDG_STATE_HOME": scratch.path])
        var url = ""
        try await wait(for: "the join URL") {
            url = running.output.split(separator: "\n").first.map { String($0) } ?? ""
            return running.output.contains("\n") && running.errors.contains("coordinating")
        }
        return (running, url)
    }

    @Test(
        "One address leaves descriptors to the others, and the log says so",
        arguments: ["coordinate", "send"])
    func crowdedAddress(command: String) async throws {
        try await Turnstile.shared.pass {
            let source = command == "send" ? [TestMedia.clip("clip.ts"), "--loop", "--name", "show"] : []
            let running = try Running(
                "prlimit", ["--nofile=128", Freshet.path, command, "--listen", "127.0.0.1:0"] + source,
                environment: ["XDG_STATE_HOME": scratch.path])
            let port = try #require(URL(string: try await running.joinURLs()[0])?.port)
            let connect = "for n in {1..150}; do exec {c}<>/dev/tcp/127.0.0.1/\(port); done; exec sleep 60"
            let crowd = try Running("bash", ["-c", connect])
            try await wait(for: "the refusals in the log", within: 30) {
                running.errors.contains("the last was from 127.0.0.1, at one address's share of")
            }
            let page = try await run(
                "curl", ["-sSk", "--interface", "127.0.0.2", "https://127.0.0.1:\(port)/streams"])
            #expect(page.status == 0, "\(page)")
            try await crowd.stop(SIGTERM)
            _ = try await running.stop()
        }
    }

    @Test("A source needs the URL of the source, and then viewers have every byte")
    func sources() async throws {
        try await Turnstile.shared.pass {
            let (coordinator, url) = try await start("--stream", "show")
            let clip = TestMedia.clip("clip.ts")
            let refused = try await Freshet.run("send", clip, "--to", url, within: 20)
            #expect(refused.status == 1, "\(refused)")
            #expect(refused.errors.contains("the source's token is wrong"), "\(refused)")
            #expect(refused.errorLines.count == 1, "\(refused)")
            let file = scratch.file("show.ts")
            let recorder = try Freshet.start("record", url, file, "--latency", "800")
            let mine = try #require(coordinator.output.split(separator: "\n").dropFirst().first)
            let source = try Freshet.start("send", clip, "--to", String(mine), "--speed", "2")
            let sent = try await source.end(within: 40)
            #expect(sent.status == 0, "\(sent)")
            let ended = try await recorder.end(within: 15)
            #expect(ended.status == 0, "\(ended)")
            let size = fileSize(file)
            #expect(size > 0 && size % 188 == 0, "\(size)")
            _ = try await coordinator.stop()
        }
    }
}
