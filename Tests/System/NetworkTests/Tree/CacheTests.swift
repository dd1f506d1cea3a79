import Foundation
import TestSupport
import Testing

/// Peers as a cache, with real processes.
@Suite(.timeLimit(.minutes(5)))
struct CacheTests {
    private let input = TestMedia.clip("clip.ts")

    /// Waits until the running totals in `path` have at least `count` of `key`.
    private func reach(_ count: Double, of key: String, in path: String) async throws {
        try await wait(for: "\(count) \(key) in \(path)", within: 60) {
            (try? Statistics(path))?[key] ?? 0 >= count
        }
    }

    /// Waits until the coordinator lists a holder beside the source. Before that, a viewer fetches all from the source.
    private func waitForHolder(at url: String) async throws {
        try await waitForOutput(of: Freshet.start("top", url, "--once", "--json")) {
            $0.ranges(of: #""serves":true"#).count == 2
        }
    }

    @discardableResult
    private func expectExact(_ recorder: Running, _ file: String) async throws -> Outcome {
        let ended = try await recorder.end(within: 90)
        let found = difference(input, file)
        #expect(ended.status == 0 && found == nil, "\(found ?? "")\n\(ended)")
        return ended
    }

    @Test("Recorders that are cut off for 10 s heal from a peer, and a viewer without UDP records by TCP")
    func outage() async throws {
        let scratch = try Scratch()
        let network = try await EmulatedNetwork(hosts: 4) { _, _ in .init() }
        func nft(_ host: Int, _ commands: String) async throws {
            let script = "PATH=$PATH:/usr/sbin:/sbin; nft '\(commands)'"
            let ended = try await network.start(host, "sh", ["-c", script]).end()
            try #require(ended.status == 0, "\(ended)")
        }
        func drop(_ match: String, at host: Int) async throws {
            let chains = ["input", "output"].map {
                "add chain ip cut \($0) { type filter hook \($0) priority 0; }; add rule ip cut \($0) \(match) drop"
            }
            try await nft(host, (["add table ip cut"] + chains).joined(separator: "; "))
        }
        try await drop("ip protocol udp", at: 3)
        let serving = ["--serve", ":7410", "--linger", "5min", "--stats"]
        let source = try await TreeSource(
            input, ["--wait-viewers", "4", "--speed", "0.7"] + serving + [scratch.file("source")],
            host: EmulatedNetwork.address(0)
        ) { try network.start(0, Freshet.path, $0) }
        let holder = try network.start(
            1, Freshet.path,
            ["relay", source.url, "--cache", scratch.file("cache")] + serving + [scratch.file("holder")])
        let healers = try ["healed.ts", "healed.mkv"].map { name in
            try network.start(
                2, "record", source.url, scratch.file(name), "--heal", "--no-forward", "--latency", "1500",
                "--stats",
                scratch.file(name + ".stats"))
        }
        let blocked = try network.start(3, "record", source.url, scratch.file("tcp.ts"), "--no-forward")
        for name in ["healed.ts", "healed.mkv"] {
            try await reach(50, of: "received", in: scratch.file(name + ".stats"))
        }
        try await drop("", at: 2)
        try await Task.sleep(for: .seconds(10))
        try await nft(2, "delete table ip cut")

        try await expectExact(healers[0], scratch.file("healed.ts"))
        let statistics = try Statistics(scratch.file("healed.ts.stats"))
        #expect(statistics["healed"] >= 100 && statistics["lost"] == 0)
        #expect(try await healers[1].end(within: 60).status == 0)
        let frames = try await Frames.codedAudio(of: scratch.file("healed.mkv")).map(\.hashes.count)
        #expect(frames == (try await Frames.codedAudio(of: input).map(\.hashes.count)))
        let said = try await expectExact(blocked, scratch.file("tcp.ts"))
        #expect(said.errors.contains("no UDP arrives: following a peer's cache over TCP"), "\(said)")

        let table = try await network.start(0, "top", source.url, "--once").end()
        #expect(table.output.contains(" CACHE ") && table.output.contains(" SERVED "), "\(table.output)")
        for process in [holder, source.process] { #expect(try await process.stop().status == 0) }
        #expect(try Statistics(scratch.file("source"))["served"] == 0)
        #expect(try Statistics(scratch.file("holder"))["served"] >= 900)
    }

    @Test(
        "A late viewer gets a signed stream from its start: past a holder that is killed, one that lies, and the end",
        .rerunAfterStall
    )
    func past() async throws {
        let scratch = try Scratch()
        for name in ["show", "other"] { try await Freshet.run("keys", scratch.file(name)) }
        func signing(_ name: String) -> [String] {
            [
                "--seed", "7", "--sign", scratch.file(name + ".key"), "--encrypt",
                scratch.file(name + ".secret"),
            ]
        }
        let source = try await TreeSource(
            input,
            signing("show") + [
                "--wait-viewers", "1", "--speed", "1.5", "--serve", "127.0.0.1:0", "--linger", "5min",
            ])
        let holder = try source.start([
            "relay", "URL", "--cache", scratch.file("killed"), "--serve", "127.0.0.1:0", "--serve-rate",
            "400k", "--linger", "5min", "--stats", scratch.file("holder"),
        ])
        func record(_ name: String, _ options: String...) throws -> Running {
            try source.start(
                [
                    "record", "URL", scratch.file(name + ".ts"), "--from", "start", "--secret",
                    scratch.file("show.secret"),
                ]
                    + ["--stats", scratch.file(name)] + options)
        }
        try await reach(300, of: "cached", in: scratch.file("holder"))
        try await waitForHolder(at: source.url)
        let late = try record("late", "--cache", scratch.file("own"))
        try await reach(1, of: "served", in: scratch.file("holder"))
        try await holder.stop(SIGKILL)
        let rewound = try source.start(
            [
                "watch", "URL", "--from", "-2s", "--secret", scratch.file("show.secret"), "--out",
                scratch.file("rewound.ts"),
            ])
        let said = try await expectExact(late, scratch.file("late.ts"))
        #expect(said.errors.contains("the holder at 127.0.0.1:"), "\(said)")

        // The same seed makes the same epoch and numbers, under another key.
        let forger = [
            "send", input, "--to", Place.local().url(), "--speed", "50", "--cache", scratch.file("forged"),
        ]
        try await run(Freshet.path, forger + signing("other"))
        let liar = try source.start(["seed", scratch.file("forged"), "URL", "--serve", "127.0.0.1:0"])
        try await waitForOutput(of: Freshet.start("top", source.url, "--once")) { $0.contains(" cache ") }
        let after = try await expectExact(try record("after"), scratch.file("after.ts"))
        #expect(try Statistics(scratch.file("after"))["forged"] >= 1, "\(after)")
        try await liar.stop()
        // What a recorder's own cache holds is not fetched again.
        try await expectExact(try record("again", "--cache", scratch.file("own")), scratch.file("again.ts"))
        #expect(try Statistics(scratch.file("again"))["fetched"] == 0)

        let ended = try await rewound.end(within: 60)
        let (sent, played) = (try Data(contentsOf: URL(fileURLWithPath: input)), scratch.bytes("rewound.ts"))
        expectOnlyLoss(sent, played)
        #expect(ended.status == 0, "\(ended)")
        timing { #expect(sent.suffix(played.count) == played, "\(ended)") }
        #expect(played.count > sent.count / 8 && played.count < sent.count)
        try await source.process.stop()
        try await expectOnlyGoodPackets(
            in: scratch.file("killed"), of: sent, secret: scratch.file("show.secret"))
    }

    /// Damages one slot of a killed holder's cache and cuts its last file short; then seeds it, and records that.
    private func expectOnlyGoodPackets(in cache: String, of sent: Data, secret: String) async throws {
        let names = try FileManager.default.subpathsOfDirectory(atPath: cache).filter {
            $0.hasSuffix(".chunk")
        }
        let files = names.sorted().map { URL(fileURLWithPath: cache + "/" + $0) }
        let payload = 6 * 188
        let slots = try files.flatMap { file in
            let bytes = try Data(contentsOf: file)
            return (0..<1024).filter { bytes.dropFirst(16 * $0).first ?? 0 != 0 }.map {
                (file, 16384 + 1536 * $0)
            }
        }
        var bytes = try Data(contentsOf: slots[100].0)
        bytes[slots[100].1 + 500] ^= 1
        try bytes.write(to: slots[100].0)
        let (file, offset) = slots[slots.count - 1]
        try Data(contentsOf: file).prefix(offset + 700).write(to: file)

        let seed = try Freshet.start("seed", cache, "--listen", "127.0.0.1:0", "--serve", "127.0.0.1:0")
        try await wait(for: "the seed's URL", within: 20) {
            seed.errors.contains("pin=") && seed.errors.hasSuffix("\n")
        }
        let url = try #require(
            seed.errors.split(whereSeparator: \.isWhitespace).first { $0.hasPrefix("freshet://") })
        let ended = try await Freshet.run(
            "record", String(url), cache + ".ts", "--from", "start", "--heal", "--heal-for", "1", "--secret",
            secret)
        #expect(ended.status == 3 && ended.errors.contains("1 packets are lost"), "\(ended)")
        #expect(!ended.errors.contains("no source yet"), "\(ended)")
        let expected =
            sent.prefix(100 * payload) + sent.prefix((slots.count - 1) * payload).dropFirst(101 * payload)
        #expect(FileManager.default.contents(atPath: cache + ".ts") == expected)
        #expect(try await seed.stop().errors.contains("has damaged packets"))
    }

    @Test("Without a holder, --from fails and says why; and a full disk costs only cached packets")
    func fullDisk() async throws {
        let scratch = try Scratch()
        let source = try await TreeSource(input, ["--wait-viewers", "1"])
        let (folder, file) = (scratch.file("small"), scratch.file("show.ts"))
        let script = #"mkdir "$0" && mount -t tmpfs -o size=200k none "$0" && exec "$@""#
        let recorder = try Running(
            "unshare",
            [
                "-Urm", "sh", "-c", script, folder, Freshet.path, "record", source.url, file, "--heal",
                "--cache", folder,
            ]
                + ["--latency", "1500", "--stats", scratch.file("stats")])
        // Until the second keyframe, the tree itself gives a newcomer the start.
        try await reach(160, of: "received", in: scratch.file("stats"))
        let refused = try await source.start(["record", "URL", scratch.file("past.ts"), "--from", "start"])
            .end()
        #expect(refused.status == 1 && refused.errors.contains("no peer serves this stream"), "\(refused)")
        let ended = try await expectExact(recorder, file)
        #expect(ended.errors.contains("No space left on device; the stream goes on"), "\(ended)")
        let statistics = try Statistics(scratch.file("stats"))
        #expect(statistics["cached"] > 0 && statistics["cacheDrops"] > 400)
    }
}
