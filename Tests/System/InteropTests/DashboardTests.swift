import Foundation
import TestSupport
import Testing

/// The dashboard and the player page in a real Chromium, at a phone's width.
@Suite(.timeLimit(.minutes(10)))
struct DashboardTests {
    private static let title = "<img src=x onerror=alert(1)> & news"
    private static let status = "document.getElementById('word').textContent"
    private static let members = "document.querySelectorAll('#drawing rect').length"

    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    private func look(_ steps: [String], in network: Namespace) throws -> Running {
        try network.start(
            "python3", [Repository.path("Tests/System/Browser/look.py"), "--size", "390x844"] + steps)
    }

    private func start(_ words: [String], in network: Namespace, until told: String) async throws -> Running {
        let running = try network.start("env", ["XDG_STATE_HOME=\(scratch.path)", Freshet.path] + words)
        try await wait(for: "'\(told)': \(running.errors)", within: 30) { running.errors.contains(told) }
        return running
    }

    @Test("The dashboard lists channels, plays one, draws a tree, and says when a source is away")
    func service() async throws {
        try await Turnstile.shared.pass {
            let network = try await Namespace()
            let (clip, old) = (TestMedia.clip("clip.ts"), scratch.file("old.ts"))
            let encoding = ["-i", clip, "-t", "2", "-s", "160x90", "-c:v", "mpeg2video", "-c:a", "copy", old]
            try #require(try await run("ffmpeg", ["-nostdin"] + encoding).status == 0)
            try """
            { listen: "127.0.0.1:8080", channels: {
              news: { title: "\(DashboardTests.title)", source: "rtp://239.77.1.1:5004" },
              old: { source: "\(old)", loop: true, name: "old", listen: "127.0.0.1:7400" },
            } }
            """.write(toFile: scratch.file("service.json5"), atomically: true, encoding: .utf8)
            let service = try await start(
                ["serve", scratch.file("service.json5")], in: network, until: "freshet://")
            let url = try #require(service.errors.firstMatch(of: /freshet:\/\/\S+/)).output
            let viewer = try network.start(
                Freshet.path, ["watch", String(url), "--out", "http://127.0.0.1:8081"])
            let sender = try network.start(
                Freshet.path, ["send", clip, "--loop", "--to", "rtp://239.77.1.1:5004"])
            let browser = try look(
                [
                    "http://127.0.0.1:8080/",
                    "document.querySelectorAll('#list [data-state=running]').length == 2",
                    "document.getElementById('title').textContent == '\(DashboardTests.title)'",
                    "(video => video.played.length && video.videoWidth == 640)(document.querySelector('video'))",
                    "document.querySelector('#plots .rate .line').getTotalLength() > 0",
                    "!document.images.length && document.documentElement.scrollWidth <= 390",
                    "\(DashboardTests.status).includes('has paused or ended')",
                    "(location.hash = 'old') && \(DashboardTests.members) == 2",
                    "document.querySelector('video').videoWidth == 160",
                    "performance.getEntriesByType('resource').every(entry => entry.name.startsWith(origin))",
                    "http://127.0.0.1:8081/",
                    "origin.endsWith('8081') && document.querySelector('video').videoWidth == 160",
                ], in: network)
            try await wait(for: "the player", within: 120) {
                browser.hasEnded || browser.output.contains("true 6")
            }
            _ = try await sender.stop(SIGKILL)
            let seen = try await browser.end(within: 180)
            #expect(seen.status == 0, "\(seen.output) \(seen) \(service.errors)")
            #expect(try await viewer.stop().status == 0)
            #expect(try await service.stop().status == 0)
        }
    }

    /// `Tests/System/Browser/dashboard.py` describes the steps.
    @Test("Among 1,000 channels the dashboard shows trouble first, and its changes survive SIGKILL")
    func thousandChannels() async throws {
        try await Turnstile.shared.pass {
            let script = Repository.path("Tests/System/Browser/dashboard.py")
            let checked = try await run("unshare", ["-Urn", "python3", script, Freshet.path], within: 300)
            #expect(checked.status == 0, "\(checked.output) \(checked.errors)")
        }
    }

    @Test("A coordinator serves the same page and its metrics, to those who have its token")
    func coordinator() async throws {
        try await Turnstile.shared.pass {
            let network = try await Namespace()
            let name = "a \"<b>\" show"
            let coordinator = try await start(
                ["coordinate", "--listen", "127.0.0.1:7400", "--http", "127.0.0.1:8080", "--stream", name]
                    + ["--token", "sésame"], in: network, until: "coordinating")
            let urls = coordinator.output.split(separator: "\n").map(String.init)
            let source = try network.start(
                Freshet.path, ["send", TestMedia.clip("clip.ts"), "--loop", "--to", urls[1]])
            let relay = try network.start(Freshet.path, ["relay", urls[0]])
            let seen = try await look(
                [
                    "http://127.0.0.1:8080/",
                    "document.getElementById('trouble').textContent.includes('?token=')",
                    "http://127.0.0.1:8080/?token=s%C3%A9same", "\(DashboardTests.members) == 2",
                    "document.getElementById('metrics').href.endsWith('/metrics?token=s%C3%A9same')",
                    "document.getElementById('title').textContent == '\(name)'",
                    "/Viewers1/.test(document.getElementById('facts').textContent)",
                ], in: network
            ).end(within: 180)
            #expect(seen.status == 0, "\(seen.output) \(seen)")

            let get = ["-s", "--noproxy", "*", "http://127.0.0.1:8080/metrics"]
            #expect(try await network.start("curl", get).end().output.contains("the token is wrong"))
            let linked = try await network.start("curl", get + ["-G", "-d", "token=s%C3%A9same"]).end()
            #expect(linked.output.contains("freshet_stream_members"))
            let metrics = try network.start("curl", get + ["-H", "Authorization: Bearer sésame"])
            #expect(
                try await metrics.end().output.contains(#"freshet_stream_members{stream="a \"<b>\" show"}"#))
            let checked = try await Running("promtool", ["check", "metrics"], input: metrics.outputPath).end()
            #expect(checked.status == 0, "\(checked)")
            for process in [relay, source, coordinator] { #expect(try await process.stop().status == 0) }
        }
    }
}
