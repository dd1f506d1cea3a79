import Foundation
import TestSupport
import Testing

/// Viewers that pause, wait, lose UDP or come back, with real processes.
@Suite(.timeLimit(.minutes(5)))
struct RejoinTests {
    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    /// A source at 10.9.0.1 and fd00:9::1, and a viewer at the other end of a wire.
    private func wire() async throws -> HostNetwork {
        try await HostNetwork(
            """
            hosts source viewer
            wire source v0 10.9.0.1/24 viewer v1 10.9.0.2/24
            device source v0 fd00:9::1/64; device viewer v1 fd00:9::2/64
            """)
    }

    private func start(_ network: HostNetwork, _ host: String, _ words: String...) throws -> Running {
        try network.start(host, program: ["env", "XDG_STATE_HOME=\(scratch.path)", Freshet.path] + words)
    }

    private func hear(_ words: String, from process: Running) async throws {
        try await wait(for: "'\(words)' in: \(process.errors)", within: 60) { process.errors.contains(words) }
    }

    private func grow(_ name: String, by count: Int = 50_000) async throws {
        let former = scratch.bytes(name).count
        try await wait(for: "more of \(name)", within: 60) { scratch.bytes(name).count > former + count }
    }

    private func bytes(_ path: String) throws -> Data { try Data(contentsOf: URL(fileURLWithPath: path)) }

    @Test(
        "A viewer comes back from a pause with a token that has expired, and counts exactly what it has missed"
    )
    func pause() async throws {
        let (network, input) = (try await wire(), try await TestMedia.generated("cbr-0.8.ts"))
        let source = try start(
            network, "source", "send", input, "--name", "show", "--listen", "10.9.0.1:7400",
            "--require-token", "--loop",
            "--wait-viewers", "1", "--cache", scratch.file("cache"), "--stats", scratch.file("source"))
        let url = try await source.joinURLs()[0]
        let made = try await start(network, "source", "token", "--stream", "show", "--expires", "10s").end()
        let token = made.output.trimmingCharacters(in: .newlines)
        let viewer = try start(
            network, "viewer", "record", "\(url)&token=\(token)", scratch.file("v.ts"), "--latency", "800",
            "--stats",
            scratch.file("viewer"))
        try await grow("v.ts")
        try await network.change("on source tc qdisc add dev v0 root tbf rate 450kbit burst 4k latency 100ms")
        try await hear("pausing for 10 s", from: viewer)
        try await network.change("on source tc qdisc del dev v0 root")
        // More than was under way when the pause began.
        try await grow("v.ts", by: 300_000)
        try await source.stop()
        let ended = try await viewer.end(within: 30)
        let (sent, received) = (
            try Statistics(scratch.file("source")), try Statistics(scratch.file("viewer"))
        )
        let recorded = received["received"] - received["duplicates"] - received["late"]
        #expect(ended.status == 3 && received["lost"] > 500, "\(ended)")
        #expect(recorded + received["lost"] == sent["cached"], "\(ended)")
    }

    @Test(
        "A viewer of an IPv6 tree goes to TCP while UDP is blocked in mid-stream, returns, and misses nothing"
    )
    func blocked() async throws {
        let (network, input) = (try await wire(), try await TestMedia.generated("cbr-0.8.ts"))
        let source = try start(
            network, "source", "send", input, "--name", "show", "--listen", "[fd00:9::1]:7400", "--serve",
            ":7410", "--loop",
            "--wait-viewers", "1")
        let viewer = try start(
            network, "viewer", "record", try await source.joinURLs()[0], scratch.file("v.ts"), "--latency",
            "1500", "--stats",
            scratch.file("viewer"))
        try await grow("v.ts")
        try await network.change("drop viewer input 'meta l4proto udp'")
        try await hear("no UDP arrives: following a peer's cache over TCP", from: viewer)
        try await grow("v.ts")
        try await network.change("on viewer nft delete table inet test")
        try await hear("the tree delivers again", from: viewer)
        try await grow("v.ts")
        try await source.stop()
        let ended = try await viewer.end(within: 30)
        let statistics = try Statistics(scratch.file("viewer"))
        #expect(ended.status == 0 && statistics["lost"] == 0 && statistics["fetched"] > 0, "\(ended)")
        #expect(statistics["sourceChanges"] == 1)
        let (recorded, sent) = (scratch.bytes("v.ts"), try bytes(input))
        #expect(recorded.prefix(sent.count) == sent.prefix(recorded.count))
    }

    @Test("Viewers that stay get the next programme whole, although they had every slot of the last")
    func nextProgramme() async throws {
        let (network, input) = (try await wire(), TestMedia.clip("clip.ts"))
        let coordinator = try start(
            network, "source", "coordinate", "--listen", "10.9.0.1:7400", "--stream", "show")
        let urls = try await coordinator.joinURLs(count: 2)
        let viewers = try (0..<4).map {
            try start(
                network, "viewer", "record", urls[0], scratch.file("\($0).ts"), "--stay", "--latency", "1500")
        }
        for viewer in viewers { try await hear("no source yet", from: viewer) }
        for _ in 0..<2 {
            let sent = try await start(network, "source", "send", input, "--to", urls[1], "--speed", "3").end(
                within: 60)
            #expect(sent.status == 0, "\(sent)")
        }
        let both = try bytes(input) + bytes(input)
        for (index, viewer) in viewers.enumerated() {
            try await wait(for: "the second end") {
                viewer.errors.components(separatedBy: "waiting for the next").count > 2
            }
            let ended = try await viewer.stop()
            expectOnlyLoss(both, scratch.bytes("\(index).ts"))
            #expect(ended.status == 0 && scratch.bytes("\(index).ts") == both, "\(ended)")
        }
    }

    @Test("A recorder says how much of the beginning a holder behind a firewall has kept from it")
    func missingBeginning() async throws {
        let (network, input) = (try await wire(), try await TestMedia.generated("cbr-0.8.ts"))
        try await network.change("drop source input 'tcp dport 7410'")
        let source = try start(
            network, "source", "send", input, "--name", "show", "--listen", "10.9.0.1:7400", "--serve",
            ":7410", "--loop",
            "--stats", scratch.file("source"))
        let url = try await source.joinURLs()[0]
        try await wait(for: "a past", within: 60) {
            (try? Statistics(scratch.file("source")))?["cached"] ?? 0 > 400
        }
        let viewers = try ["start", "-4s"].map {
            try start(network, "viewer", "record", url, scratch.file("\($0).ts"), "--from", $0)
        }
        try await hear("packets of the stream are missing: no peer has served them", from: viewers[0])
        try await hear("the past is missing", from: viewers[1])
        for viewer in viewers { #expect(try await viewer.stop().status == 0) }
        #expect(scratch.bytes("start.ts").count > 0 && scratch.bytes("-4s.ts").count > 0)
    }
}
