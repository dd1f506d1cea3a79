import Foundation
import TestSupport
import Testing

/// Signed and encrypted streams between real processes.
@Suite(.timeLimit(.minutes(15)), .rerunAfterStall)
struct TrustTests {
    private let keys: StreamKeys
    private let scratch: Scratch
    /// The first seconds of the clip.
    private let input: String

    init() async throws {
        keys = try await StreamKeys()
        scratch = keys.scratch
        input = scratch.file("input.ts")
        try Data(contentsOf: URL(fileURLWithPath: TestMedia.clip("clip.ts"))).prefix(2_000 * 188)
            .write(to: URL(fileURLWithPath: input))
    }

    private func expectExact(_ recorder: Running, _ name: String) async throws {
        let ended = try await recorder.end()
        let found = difference(input, scratch.file(name))
        #expect(ended.status == 0, "\(ended)")
        timing { #expect(found == nil, "\(found ?? "")\n\(ended)") }
    }

    private func expectFailure(_ outcome: Outcome, status: Int32, saying text: String) {
        #expect(outcome.status == status && outcome.errorLines.count == 1, "\(outcome)")
        #expect(outcome.errors.contains(text), "\(outcome)")
    }

    @Test("In a group with a stranger, an encrypted stream reaches those with the secret, and nobody else")
    func group() async throws {
        try await Turnstile.shared.pass {
            let (group, equipment, other) = (Place.group(), Place.local(), try await StreamKeys())
            let url = group.url("rtp", keys.signer)
            func start(_ words: String..., at place: Place = group) async throws -> Running {
                let running = try Running(Freshet.path, words)
                try await place.isHeard(by: running)
                return running
            }
            let viewer = try await start(
                "record", url, scratch.file("a.ts"), "--secret", keys.secret, "--stats", scratch.file("stats")
            )
            let without = try await start("record", url, scratch.file("no.ts"), "--quiet")
            let wrong = try await start(
                "watch", url, "--out", scratch.file("no.mkv"), "--secret", other.secret, "--quiet")
            let behind = try await start("record", equipment.url(), scratch.file("b.ts"), at: equipment)
            let relay = try await start(
                "relay", url, "--plain", "--secret", keys.secret, "--to", equipment.url())
            let capture = try await start(
                "run", "multicast-receive url=\(url) ! exec-sink command='dd of=\(scratch.file("capture"))'")
            let stranger = try Freshet.start("send", TestMedia.clip("clip.ts"), "--loop", "--to", group.url())
            try await wait(for: "the stranger", within: 30) { viewer.errors.contains("have no signature") }
            let report = try await Freshet.run("doctor", url, "--for", "1")
            #expect(report.output.contains("no sender signs with"), "\(report.output)\n\(report)")
            let sent = try await Freshet.run(
                "send", input, "--sign", keys.key, "--encrypt", keys.secret, "--to", url, "--speed", "4")
            #expect(sent.status == 0, "\(sent)")
            try await expectExact(viewer, "a.ts")
            try await expectExact(behind, "b.ts")
            try await stranger.stop()
            #expect(try await relay.end().status == 0)
            expectFailure(try await without.end(), status: 1, saying: "--secret FILE")
            expectFailure(try await wrong.end(), status: 1, saying: "does not decrypt")
            #expect(
                try FileManager.default.contentsOfDirectory(atPath: scratch.path).allSatisfy {
                    !$0.contains("no.")
                })
            let counted = try Statistics(scratch.file("stats"))
            #expect(counted["unsigned"] > 0)
            #expect(counted["forged"] == 0 && counted["sourceChanges"] == 1)
            timing { #expect(counted["signatureChecks"] <= 0.15 * counted["received"]) }
            try await capture.end()
            // A TS packet in the clear would hold one of these 8-byte pieces at a multiple of four.
            let (captured, plain) = (scratch.bytes("capture"), scratch.bytes("input.ts"))
            let seen = pieces(of: captured).intersection(pieces(of: plain))
            #expect(captured.count > plain.count)
            #expect(seen.isSubset(of: TrustTests.piecesOfTheEnd), "\(seen.count)")
        }
    }

    /// The null packets of the end are not encrypted, and links may be zero.
    private static let piecesOfTheEnd: Set<UInt64> = [0, .max, 0x471F_FF10_FFFF_FFFF]

    private func pieces(of data: Data) -> Set<UInt64> {
        data.withUnsafeBytes { bytes in
            Set(
                stride(from: 0, through: bytes.count - 8, by: 4).map {
                    bytes.loadUnaligned(fromByteOffset: $0, as: UInt64.self).bigEndian
                })
        }
    }

    @Test("Ctrl-C at the source ends its viewers, and the stages verify and decrypt work in a pipeline")
    func interrupted() async throws {
        try await Turnstile.shared.pass {
            let group = Place.group()
            let viewer = try await Freshet.startReceiver(
                "record", group.url("rtp", keys.signer), scratch.file("a.ts"), "--secret", keys.secret,
                listeningOn: group)
            let stages = "verify \(keys.signer) ! reorder ! decrypt secret-file=\(keys.secret) ! depacketize"
            let pipeline = try await Freshet.startReceiver(
                "run", "multicast-receive url=\(group.url()) ! \(stages) ! file path=\(scratch.file("b.ts"))",
                listeningOn: group)
            let clip = TestMedia.clip("clip.ts")
            let source = try Freshet.start(
                "send", clip, "--sign", keys.key, "--encrypt", keys.secret, "--to", group.url())
            try await wait(for: "the stream", within: 30) { fileSize(scratch.file("a.ts")) > 0 }
            try await source.stop()
            for receiver in [viewer, pipeline] { #expect(try await receiver.end().status == 0) }
            let recorded = scratch.bytes("a.ts")
            #expect(recorded.count < fileSize(clip))
            timing { #expect(recorded == scratch.bytes("b.ts")) }
            let whole = try Data(contentsOf: URL(fileURLWithPath: clip))
            timing { #expect(whole.starts(with: recorded)) }
            for name in ["a.ts", "b.ts"] { expectOnlyLoss(whole, scratch.bytes(name), name) }
        }
    }

    @Test("With 5 % loss, retransmission and FEC give every byte", arguments: ["rlc:5%", "2022-1:10x5"])
    func loss(fec: String) async throws {
        try await Turnstile.shared.pass {
            let network = try await EmulatedNetwork(hosts: 2, seed: 7) { host, _ in
                host == 1 ? .init(up: "delay=25 loss=5%", down: "delay=25 loss=5%") : .init()
            }
            let group = Place.group()
            let url = "rtp://\(group.host):\(group.port)"
            let recorder = try network.start(
                1, "record", "\(url)?\(keys.signer)", scratch.file("a.ts"), "--latency", "1500", "--stats",
                scratch.file("stats"))
            try await group.isHeard(by: recorder)
            let sent = try await network.start(
                0, "send", input, "--sign", keys.key, "--to", url, "--fec", fec, "--speed", "3", "--latency",
                "1500"
            ).end()
            #expect(sent.status == 0, "\(sent)")
            try await expectExact(recorder, "a.ts")
            let counted = try Statistics(scratch.file("stats"))
            #expect(counted["recoveredByFEC"] > 0 && counted["requestsOut"] > 0, "\(scratch.text("stats"))")
            #expect(counted["forged"] == 0)
        }
    }

    @Test("Behind a proxy that alters a tenth of the packets, the recording is exact")
    func altered() async throws {
        try await Turnstile.shared.pass {
            let place = Place.local()
            let proxy = try await EmulatedPath(to: place, forward: "corrupt=10%", seed: 3)
            let recorder = try await Freshet.startReceiver(
                "record", place.url("rist", keys.signer), scratch.file("a.ts"), "--latency", "1500",
                "--stats",
                scratch.file("stats"), listeningOn: place)
            let sent = try await Freshet.run(
                "send", input, "--sign", keys.key, "--to", proxy.entrance.url("rist", "latency=1500"),
                "--speed", "2")
            #expect(sent.status == 0 && sent.errors.contains("libRIST cannot play"), "\(sent)")
            try await expectExact(recorder, "a.ts")
            #expect(try Statistics(scratch.file("stats"))["forged"] > 10)
        }
    }

    @Test("A tree with stripes and a relay without the secret carries an encrypted stream exactly")
    func tree() async throws {
        try await Turnstile.shared.pass {
            let tree = try await RealTree(
                input, "--sign", keys.key, "--encrypt", keys.secret, "--stripes", "3", "--parity",
                "--children", "1",
                "--wait-viewers", "3", "--speed", "3")
            #expect(tree.url.contains(keys.signer))
            let relay = try tree.start("relay", "URL", "--latency", "1500")
            let recorders = try (0..<2).map {
                try tree.record("\($0).ts", "--no-forward", "--secret", keys.secret, "--latency", "1500")
            }
            try await tree.expectExact(recorders, input)
            #expect(try await relay.end().status == 0)
            let forged = try recorders.map { try Statistics($0.file + ".stats")["forged"] }
            #expect(forged == [0, 0])
        }
    }

    @Test("In hybrid mode a viewer moves to the group, where a stranger sends too, and records every byte")
    func hybrid() async throws {
        try await Turnstile.shared.pass {
            let (clip, group, network) = (TestMedia.clip("clip.ts"), Place.group(), try await Namespace())
            let tree = try await RealTree(
                clip, "--sign", keys.key, "--encrypt", keys.secret, "--to", group.url(), "--wait-viewers",
                "1", "--speed", "2", network: network)
            let stranger = try tree.start("send", TestMedia.clip("radio.mp3"), "--loop", "--to", group.url())
            let recorder = try tree.record("a.ts", "--secret", keys.secret, "--latency", "1500")
            try await tree.expectExact([recorder], clip)
            try await stranger.stop()
            let counted = try Statistics(recorder.file + ".stats")
            #expect(counted["receivedByTree"] > 0 && counted["receivedByGroup"] > 0, "\(recorder.0.errors)")
            #expect(counted["unsigned"] + counted["foreign"] > 0)
        }
    }
}
