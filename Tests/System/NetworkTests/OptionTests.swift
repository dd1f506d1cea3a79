import Foundation
import TestSupport
import Testing

/// Options take effect on a stream in real time.
@Suite(.timeLimit(.minutes(10)))
struct OptionTests {
    @Test("A player and several files all get the stream, whatever the files are called")
    func outputs() async throws {
        let (input, scratch) = (try await TestMedia.generated("single.ts"), try Scratch())
        let names = ["take -", "a,b ! $out *'\".ts"]
        let player = "dd status=none of=\(scratch.file("played"))"
        let ended = try await Running(
            Freshet.path,
            ["watch", input, "--play", "--player", player] + names.flatMap { ["--out", scratch.file($0)] }
        ).end()
        #expect(ended.status == 0 && ended.output.isEmpty, "\(ended)")
        for name in names + ["played"] { #expect(difference(input, scratch.file(name)) == nil, "\(name)") }
    }

    @Test("A coordinator's tree and an address with FFmpeg's options get the same stream")
    func treeAndAddress() async throws {
        try await Turnstile.shared.pass {
            let (input, scratch, place) = (
                try await TestMedia.generated("single.ts"), try Scratch(), Place.local()
            )
            let coordinator = try Running(
                "env",
                [
                    "XDG_STATE_HOME=\(scratch.path)", Freshet.path, "coordinate", "--listen", "127.0.0.1:0",
                    "--stream", "a",
                ])
            try await wait(for: "the URLs") { coordinator.output.split(separator: "\n").count == 2 }
            let urls = coordinator.output.split(separator: "\n").map(String.init)
            let viewer = try Freshet.start("record", urls[0], scratch.file("tree.ts"), "--duration", "1 sec")
            let recorder = try await Freshet.startReceiver(
                "record", "RTP://@127.0.0.1:\(place.port)?overrun_nonfatal=1", scratch.file("direct.ts"),
                listeningOn: place)
            let sender = try Freshet.start(
                "send", input, "--loop", "--to", urls[1], "--to", place.url("rtp", "pkt_size=1316"))
            let viewed = try await viewer.end()
            #expect(viewed.status == 0 && scratch.bytes("tree.ts").count > 10_000, "\(viewed)")
            let sent = try await sender.stop()
            #expect(try await recorder.end().status == 0 && sent.status == 0, "\(sent)")
            let start = scratch.bytes("direct.ts").prefix(10_000)
            let stream = try Data(contentsOf: URL(fileURLWithPath: input))
            #expect(start == stream.prefix(10_000))
            expectOnlyLoss(stream, start)
            try await coordinator.stop()
        }
    }

    @Test("Several inputs are sent in turn, and a comma is part of a name")
    func severalInputs() async throws {
        try await Turnstile.shared.pass {
            let (input, scratch, place) = (
                try await TestMedia.generated("single.ts"), try Scratch(), Place.local()
            )
            try FileManager.default.copyItem(atPath: input, toPath: scratch.file("a,b.ts"))
            let delivery = try await Delivery.run(
                input, to: place.url(), at: place, options: [scratch.file("a,b.ts"), "--speed", "3"])
            #expect(delivery.sender.status == 0, "\(delivery.sender)")
            #expect(fileSize(delivery.recording) > fileSize(input) * 3 / 2)
        }
    }

    @Test("A received stream is re-encoded at a lower rate", arguments: ["watch", "relay"])
    func transcodedOnTheWay(command: String) async throws {
        try await Turnstile.shared.pass {
            let (input, scratch) = (try await TestMedia.generated("single.ts"), try Scratch())
            let (first, second) = (Place.local(), Place.local())
            let recorder = try await Freshet.startReceiver(
                "record", second.url(), scratch.file("out.ts"), listeningOn: second)
            let middle = try await Freshet.startReceiver(
                command, first.url(), command == "watch" ? "--out" : "--to", second.url(), "--transcode",
                "all",
                "--video-rate", "60kbps", "--audio-rate", "32k", listeningOn: first)
            try await Freshet.run("send", input, "--to", first.url())
            let ended = try await middle.end(within: 60)
            #expect(try await recorder.end().status == 0 && ended.status == 0, "\(ended)")
            #expect((10_000..<fileSize(input) / 2).contains(scratch.bytes("out.ts").count), "\(ended)")
        }
    }

    @Test("An interface that a unicast destination does not use is reported", arguments: ["x0", "lo"])
    func unusedInterface(name: String) async throws {
        let (input, network) = (try await TestMedia.generated("single.ts"), try await Namespace())
        let making = "ip link add x0 type veth peer name x1 && ip link set x0 up"
        try #require(try await network.start("sh", ["-c", making]).end().status == 0)
        let words = ["send", input, "--to", Place.local().url("udp"), "--interface", name, "--pace", "off"]
        let sent = try await network.start(Freshet.path, words).end()
        #expect(sent.status == 0 && sent.errors.contains("is not used") == (name == "x0"), "\(sent)")
    }
}
