import Foundation
import TestSupport
import Testing

/// `freshet coordinate` and `freshet top` as a person starts them.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct CoordinateTests {
    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    /// A coordinator with a state folder of its own, and the join URL that it printed.
    private func start(_ words: String...) async throws -> (Running, url: String) {
        let running = try Running(
            Freshet.path, ["coordinate", "--listen", "127.0.0.1:0"] + words,
            environment: ["XDG_STATE_HOME": scratch.path])
        var url = ""
        try await wait(for: "the join URL", within: 30) {
            url = running.output.split(separator: "\n").first.map { String($0) } ?? ""
            return running.output.contains("\n") && running.errors.contains("coordinating")
        }
        return (running, url)
    }

    @Test("A coordinator prints its join URL, shows its streams and ends cleanly")
    func ends() async throws {
        let (coordinator, url) = try await start("--stream", "show")
        #expect(url.hasPrefix("freshet://127.0.0.1:"))
        #expect(url.contains("/show?pin="))
        let source = try #require(coordinator.output.split(separator: "\n").dropFirst().first)
        #expect(source.hasPrefix(url + "&source="), "\(coordinator.output)")
        let shown = try await Freshet.run("top", url, "--once")
        #expect(shown.status == 1, "\(shown)")
        #expect(shown.errors.contains("there is no stream 'show' here"), "\(shown)")
        let end = try await coordinator.stop(SIGTERM)
        #expect(end.status == 0, "\(end)")
        // The key is kept: the URL is good after a restart too.
        let (again, second) = try await start("--stream", "show")
        #expect(second.split(separator: "?").last == url.split(separator: "?").last)
        _ = try await again.stop()
    }

    @Test("top draws a chain, a relay that was killed, and the source's end")
    func drawsTree() async throws {
        let words = "--loop --name show --listen 127.0.0.1:0 --children 1".split(separator: " ").map(
            String.init)
        let source = try Running(
            Freshet.path, ["send", Repository.root.path + "/media/clip.mp4"] + words,
            environment: ["XDG_STATE_HOME": scratch.path])
        var url = ""
        try await wait(for: "the join URL", within: 30) {
            url =
                source.errors.split(whereSeparator: \.isWhitespace).first { $0.hasPrefix("freshet://") }.map(
                    String.init) ?? ""
            return source.errors.contains(url + "\n") && !url.isEmpty
        }
        var viewers: [Running] = []
        for branch in ["\n└─", "\n  └─"] {
            viewers.append(try Freshet.start("watch", url, "--out", "/dev/null"))
            try await waitForOutput(of: Freshet.start("top", url, "--once"), within: 60) {
                $0.contains(branch)
            }
        }
        _ = try await viewers[0].stop(SIGKILL)
        var table = ""
        try await waitForOutput(of: Freshet.start("top", url, "--once"), within: 60) {
            table = $0
            return $0.contains(" failed  ") && $0.contains("2 members")
        }
        #expect(table.contains("1 failed member") && table.contains("\nsource "), "\(table)")
        #expect(table.contains(#/\n\d{4,6} +- +failed/#), "\(table)")
        let top = try Freshet.start("top", url, "--every", "100ms")
        try await wait(for: "a table", within: 30) { top.output.contains("show: live") }
        _ = try await source.stop()
        try await wait(for: "the end", within: 30) { top.errors.contains("the source has ended") }
        for running in [top, viewers[1]] { _ = try await running.stop() }
    }

    @Test("With --stay, --timeout still ends a wait for the first stream")
    func stayTimeout() async throws {
        let (coordinator, url) = try await start("--stream", "show")
        let end = try await Freshet.run("record", url, scratch.file("none.ts"), "--stay", "--timeout", "2")
        #expect(end.status == 1 && end.errors.contains("no stream came within"), "\(end)")
        _ = try await coordinator.stop()
    }

    @Test("The pages are served as JSON over the same port")
    func pages() async throws {
        let (coordinator, url) = try await start("--stream", "show", "--token", "sesame")
        let unknown = try await Freshet.run(
            "top", url.replacingOccurrences(of: "sesame", with: "rhubarb"), "--once")
        #expect(unknown.status == 1 && unknown.errors.contains("the token is wrong"), "\(unknown)")
        let place = try #require(url.dropFirst("freshet://".count).split(separator: "/").first)
        let list = try await run("curl", ["-sk", "https://\(place)/streams?token=sesame"])
        #expect(list.output == "{\"streams\":[]}", "\(list)")
        let refused = try await run("curl", ["-sk", "-w", "%{http_code}", "https://\(place)/streams"])
        #expect(refused.output.hasSuffix("403"), "\(refused)")
        let missing = try await run(
            "curl", ["-sk", "-w", "%{http_code}", "https://\(place)/streams/late?token=sesame"])
        #expect(missing.output.hasSuffix("404"), "\(missing)")
        _ = try await coordinator.stop()
    }

    @Test("What is wrong with the words is reported in one sentence")
    func usage() async throws {
        for (words, told) in [
            (["coordinate", "--depth", "99"], "1 to 15"),
            (["coordinate", "--certificate", "a.pem"], "go together"),
            (["coordinate", "--listen", "127.0.0.1:port"], "port must be a number"),
            (["coordinate", "now"], "does not know what to do with 'now'"),
            (["watch", "freshet://a/b", "--fallback", "freshet://a/c", "--from", "start"], "another stream"),
            (["top", "http://a/b"], "begins with freshet://"),
            (["top", "freshet://a:1/b?pin=short"], "not copied whole"),
        ] {
            let shown = try await Running(Freshet.path, words, environment: ["XDG_STATE_HOME": scratch.path])
                .end()
            #expect(shown.status == 2, "\(shown)")
            #expect(shown.errors.contains(told), "\(shown)")
            #expect(shown.errors.split(separator: "\n").count == 1, "\(shown)")
        }
    }

    @Test("A certificate that does not match the pin is refused")
    func wrongPin() async throws {
        let (coordinator, url) = try await start("--stream", "show")
        let wrong = String(repeating: "A", count: 43)
        let base = try #require(url.split(separator: "=").first)
        let shown = try await Freshet.run("top", "\(base)=\(wrong)", "--once")
        #expect(shown.status == 1, "\(shown)")
        #expect(shown.errors.contains("is not the one that the URL pins"), "\(shown)")
        _ = try await coordinator.stop()
    }
}
