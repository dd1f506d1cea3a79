import Foundation
import TestSupport
import Testing

/// How long those wait who join a stream that is under way.
@Suite(.timeLimit(.minutes(10)))
struct TreeJoinTests {
    @Test("The first packet comes within 2.5 round trips of the connection", .rerunAfterStall)
    func firstPacket() async throws {
        try await Turnstile.shared.pass {
            let roundTrip = 160.0
            let viewers = 5
            let scratch = try Scratch()
            let input = try await TestMedia.generated("ten.ts")
            let link = EmulatedNetwork.Link(up: "delay=40", down: "delay=40")
            let network = try await EmulatedNetwork(hosts: viewers + 1) { _, _ in link }
            let host = EmulatedNetwork.address(0)
            let source = try await TreeSource(
                input, ["--children", "4", "--wait-viewers", "1"], host: host
            ) { try network.start(0, Freshet.path, $0) }
            func join(_ viewer: Int) throws -> Running {
                try network.start(
                    viewer, "record", source.url, scratch.file("\(viewer).ts"), "--children", "4", "--stats",
                    scratch.file("\(viewer).stats"))
            }
            var recorders = [try join(1)]
            try await wait(for: "the stream", within: 20) { fileSize(scratch.file("1.ts")) > 200_000 }
            for viewer in 2...viewers { recorders.append(try join(viewer)) }
            let sent = try await source.process.end(within: 60)
            #expect(sent.status == 0, "\(sent)")
            for recorder in recorders {
                let ended = try await recorder.end(within: 15)
                #expect(ended.status == 0, "\(ended)")
            }
            let late = try (2...viewers).map { try Statistics(scratch.file("\($0).stats")) }
            let packets = late.map { $0["firstPacketMs"] }.sorted()
            // One to the coordinator, one to the parent.
            #expect(packets[0] >= 1.9 * roundTrip, "\(packets)")
            timing { #expect(packets[(packets.count - 1) / 2] <= 2.5 * roundTrip, "\(packets)") }
            let frames = late.map { $0["firstFrameMs"] }
            #expect(frames.allSatisfy { $0 > 0 }, "\(frames)")
            timing { #expect(frames.allSatisfy { $0 <= 700 }, "\(frames)") }
        }
    }

    @Test(arguments: ["1", "2"])
    func `viewers that were waiting get the first packets that each hop loses`(stripes: String) async throws {
        let scratch = try Scratch()
        let clip = TestMedia.clip("clip.ts")
        let network = try await FilteredNetwork(hosts: 3)
        try await network.filter(1...2, "udp length > 1000 numgen inc mod 1000000 < 3 counter drop")
        let options = ["--children", "1", "--stripes", stripes, "--wait-viewers", "2", "--speed", "2"]
        let source = try await TreeSource(clip, options, host: FilteredNetwork.address(0)) {
            try network.start(0, Freshet.path, $0)
        }
        let recorders = try (1...2).map {
            let words = [
                "record", source.url, scratch.file("\($0).ts"), "--children", "2", "--latency", "2s",
            ]
            return try network.start($0, Freshet.path, words)
        }
        for (host, recorder) in zip(1..., recorders) {
            let ended = try await recorder.end(within: 60)
            #expect(difference(clip, scratch.file("\(host).ts")) == nil, "\(ended)")
            #expect(try await network.counted(host).packets == 3)
        }
    }

    @Test(arguments: [["coordinate"], ["send", TestMedia.clip("clip.ts"), "--loop", "--name", "show"]])
    func `on a host with only IPv6, the join URL has an address that is listened at`(words: [String])
        async throws
    {
        let network = try await Namespace()
        let setup =
            "ip link add v0 up type veth peer name v1 && ip link set v1 up && ip addr add fd00::1/64 dev v0 nodad"
        try #require(try await network.start("sh", ["-c", setup]).end().status == 0)
        for (listen, host) in [(":7400", "127.0.0.1:7400"), ("[::]:7500", "[fd00::1]:7500")] {
            let process = try network.start(Freshet.path, words + ["--listen", listen])
            #expect(try await process.joinURLs()[0].hasPrefix("freshet://\(host)/"))
            let ended = try await process.stop()
            #expect(ended.errors.contains("for IPv6, listen at") == (listen == ":7400"), "\(ended)")
        }
    }
}
