import Foundation
import TestSupport
import Testing

/// Commands that run in real time or in a terminal.
@Suite(.timeLimit(.minutes(15)))
struct CommandTests {
    @Test("The figures of a sender tell what has been sent, not what was read ahead", .rerunAfterStall)
    func senderFigures() async throws {
        try await Turnstile.shared.pass {
            let (input, scratch) = (try await TestMedia.generated("single.ts"), try Scratch())
            let sent = try await Freshet.run(
                "send", input, "--to", Place.group().url(), "--stats", scratch.file("stats"))
            #expect(sent.status == 0, "\(sent)")
            let text = try String(contentsOfFile: scratch.file("stats"), encoding: .utf8)
            let lines = try text.split(separator: "\n").map { line in
                let object = try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any]
                return (object?["bytes"] as? NSNumber)?.intValue ?? -1
            }
            // Three seconds of media: after one of them about a third has gone.
            try #require(lines.count >= 3, "\(lines)")
            timing { #expect(lines[0] > 0 && lines[0] * 2 < lines[lines.count - 1], "\(lines)") }
            #expect(lines.last == fileSize(input), "\(lines)")
        }
    }

    @Test("A pipeline written as text does what the command does")
    func textPipeline() async throws {
        try await Turnstile.shared.pass {
            let input = try await TestMedia.generated("single.ts")
            let place = Place.group()
            let scratch = try Scratch()
            let recorder = try await Freshet.startReceiver(
                "run",
                "multicast-receive group=\(place.address):\(place.port) interface=lo ! reorder latency=200ms ! "
                    + "depacketize ! record output=\(scratch.file("out.ts"))", listeningOn: place)
            let sent = try await Freshet.run(
                "run",
                "demux input=\(input) ! packetize ! pace ! multicast-send group=\(place.address):\(place.port) interface=lo"
            )
            #expect(sent.status == 0, "\(sent)")
            let ended = try await recorder.end(within: 10)
            #expect(ended.status == 0, "\(ended)")
            #expect(difference(input, scratch.file("out.ts")) == nil)
        }
    }

    @Test("A description written by the sender opens in FFmpeg")
    func description() async throws {
        try await Turnstile.shared.pass {
            let input = try await TestMedia.generated("single.ts")
            let place = Place.group()
            let scratch = try Scratch()
            // FFmpeg joins the group where the routing table says.
            let network = try await Namespace()
            let sender = try network.start(
                Freshet.path,
                ["send", input, "--loop", "--to", place.url(), "--sdp", scratch.file("show.sdp")])
            try await wait(for: "the description") { !scratch.bytes("show.sdp").isEmpty }
            let text = scratch.text("show.sdp")
            #expect(text.hasPrefix("v=0\r\n") || text.hasPrefix("v=0\n"))
            #expect(text.contains("m=video \(place.port) RTP/AVP 33"))
            #expect(text.contains("a=rtpmap:33 MP2T/90000"))
            #expect(text.contains("c=IN IP4 \(place.address)"))
            let recorded = try await network.start(
                Freshet.path,
                ["record", scratch.file("show.sdp"), scratch.file("out.mkv"), "--duration", "1"]
            ).end()
            #expect(recorded.status == 0, "\(recorded)")
            #expect(scratch.bytes("out.mkv").count > 10_000)
            try await sender.stop()
        }
    }

    @Test("Engine threads change nothing in what is delivered", arguments: ["inline", "shared", "split"])
    func threads(mode: String) async throws {
        try await Turnstile.shared.pass {
            let input = try await TestMedia.generated("single.ts")
            let place = Place.group()
            let delivery = try await Delivery.run(
                input, to: place.url(), at: place, options: ["--threads", mode])
            delivery.expectExact(input)
        }
    }

    @Test("Help takes its width from the terminal itself")
    func terminal() async throws {
        let line = "stty cols 60; unset COLUMNS; '\(Freshet.path)' record --help"
        let shown = try await Running("script", ["-qec", line, "/dev/null"]).end(within: 30)
        let lines = shown.output.split(whereSeparator: \.isNewline)
        #expect(lines.count > 40 && lines.allSatisfy { $0.count <= 60 }, "\(shown)")
    }
}
