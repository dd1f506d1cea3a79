import Foundation
import TestSupport
import Testing

/// Interfaces, addresses and routes change while a stream goes on: a VPN that is made again, a cable for a wireless link, a
/// provider who gives another address every night.
@Suite(.timeLimit(.minutes(10)))
struct InterfaceTests {
    /// Makes the pair `name`0 and `name`1, with the address `address` at the first.
    private static func making(_ name: String, _ address: String) -> String {
        """
        ip link add \(name)0 type veth peer name \(name)1 && ip addr add \(address)/24 dev \(name)0 && \
        ip link set \(name)0 up && ip link set \(name)1 up
        """
    }

    private func run(_ commands: String, in network: Namespace) async throws {
        let outcome = try await network.start("sh", ["-c", commands]).end()
        #expect(outcome.status == 0, "\(outcome)")
    }

    private func expectGrowth(of path: String, _ what: String) async throws {
        let byteCount = fileSize(path)
        try await wait(for: what) { fileSize(path) > byteCount + 200_000 }
    }

    @Test(
        "An interface that goes and comes back carries the stream again, its parity and its end",
        arguments: [1, 2])
    func interfaceComesBack(groupCount: Int) async throws {
        try await Turnstile.shared.pass {
            let (scratch, network) = (try Scratch(), try await Namespace())
            try await run(InterfaceTests.making("x", "10.78.0.1"), in: network)
            let places = (0..<groupCount).map { _ in Place.group() }
            let urls = places.map { "rtp://\($0.host):\($0.port)?interface=x0" }
            let output = scratch.file("out.ts")
            let recorder = try network.start(
                Freshet.path, ["record", urls[0], output, "--stats", scratch.file("stats")])
            try await places[0].isHeard(by: recorder)
            let sender = try network.start(
                Freshet.path,
                ["send", TestMedia.clip("clip.ts"), "--loop", "--fec", "rlc:10%"]
                    + urls.flatMap { ["--to", $0] })
            try await expectGrowth(of: output, "the stream")
            try await run("ip link del x0 && " + InterfaceTests.making("x", "10.78.0.1"), in: network)
            try await expectGrowth(of: output, "the stream on the interface that came back")
            let parity = try Statistics(scratch.file("stats"))["parityIn"]
            try await wait(for: "parity on the interface that came back") {
                try Statistics(scratch.file("stats"))["parityIn"] > parity
            }
            try await sender.stop()
            // Only the sender's BYE ends it.
            let recorded = try await recorder.end(within: 10)
            #expect(recorded.status == 0, "\(recorded)")
        }
    }

    @Test func `channels that share a thread all follow an interface that comes back`() async throws {
        try await Turnstile.shared.pass {
            let (scratch, network, place) = (try Scratch(), try await Namespace(), Place.group())
            try await run(InterfaceTests.making("x", "10.78.0.1"), in: network)
            let url = "rtp://\(place.host):\(place.port)?interface=x0"
            let outputs = ["a.ts", "b.ts"].map(scratch.file)
            let channels = outputs.enumerated().map { "c\($0): { source: '\(url)', record: '\($1)' }," }
            try "{ threads: 1, channels: { \(channels.joined()) } }".write(
                toFile: scratch.file("service.json5"), atomically: true, encoding: .utf8)
            let service = try network.start(
                "env",
                ["XDG_STATE_HOME=" + scratch.path, Freshet.path, "serve", scratch.file("service.json5")])
            let sender = try network.start(
                Freshet.path, ["send", TestMedia.clip("clip.ts"), "--loop", "--to", url])
            for output in outputs { try await expectGrowth(of: output, "the stream") }
            try await run("ip link del x0 && " + InterfaceTests.making("x", "10.78.0.1"), in: network)
            for output in outputs { try await expectGrowth(of: output, "the stream on the new interface") }
            try await sender.stop()
            #expect(try await service.stop().status == 0)
        }
    }

    /// What changes at the sender's host, and where it sends from then.
    enum Change: CaseIterable {
        case address, route

        var command: String {
            switch self {
            case .address:
                """
                ip addr del 10.78.0.1/24 dev x0 && ip addr add 10.78.0.3/24 dev x0 && \
                ip route add 10.80.0.2 via 10.78.0.2
                """
            case .route: "ip route replace 10.80.0.2 via 10.79.0.2"
            }
        }
        var source: String { self == .address ? "10.78.0.3" : "10.79.0.1" }
    }

    @Test("A sender whose host gets another address or route sends from there", arguments: Change.allCases)
    func routeChanges(change: Change) async throws {
        try await Turnstile.shared.pass {
            let (scratch, network) = (try Scratch(), try await Namespace())
            let host = try network.start("unshare", ["-n", "sleep", "100"])
            try await wait(for: "a second host") {
                try String(contentsOfFile: "/proc/\(host.identifier)/comm", encoding: .utf8) == "sleep\n"
            }
            let inside = ["-t", "\(host.identifier)", "-n"]
            try await run(
                """
                \(InterfaceTests.making("x", "10.78.0.1")) && \(InterfaceTests.making("y", "10.79.0.1")) && \
                ip link set x1 netns \(host.identifier) && ip link set y1 netns \(host.identifier) && \
                nsenter \(inside.joined(separator: " ")) sh -c 'ip link set lo up && ip addr add 10.80.0.2 dev lo \
                && ip addr add 10.78.0.2/24 dev x1 && ip link set x1 up \
                && ip addr add 10.79.0.2/24 dev y1 && ip link set y1 up' && ip route add 10.80.0.2 via 10.78.0.2
                """, in: network)
            let (url, output) = ("rtp://10.80.0.2:5004", scratch.file("out.ts"))
            let recorder = try network.start("nsenter", inside + [Freshet.path, "record", url, output])
            let sender = try network.start(
                Freshet.path, ["send", TestMedia.clip("clip.ts"), "--loop", "--to", url])
            try await expectGrowth(of: output, "the stream")
            try await run(change.command, in: network)
            try await expectGrowth(of: output, "the stream from the new address")
            let sent = try await sender.stop()
            #expect(sent.errors.contains("sends from \(change.source) now"), "\(sent)")
            // What is sent while the host has no address is lost.
            let ended = try await recorder.end(within: 10)
            let hasLost = ended.errors.contains(/in all, \d+ packets? lost/)
            #expect(ended.status == (hasLost ? 3 : 0), "\(ended)")
            host.signal(SIGKILL)
        }
    }

    @Test("A route that leads elsewhere brings no second membership, and is taken when the first has gone")
    func routeMoves() async throws {
        try await Turnstile.shared.pass {
            let (scratch, network) = (try Scratch(), try await Namespace())
            let making = (1...3).map { InterfaceTests.making(["x", "y", "z"][$0 - 1], "10.78.\($0).1") }
            let route = "ip route replace 224.0.0.0/4 dev"
            try await run((making + ["\(route) x0"]).joined(separator: " && "), in: network)
            let (place, other) = (Place.group(), Place.group())
            let recorder = try network.start(
                Freshet.path,
                [
                    "record",
                    "rtp://\(place.host):\(place.port),rtp://\(other.host):\(other.port)?interface=z0",
                    scratch.file("out.ts"),
                ])
            try await wait(for: "both memberships") {
                try place.isJoined(on: "x0", by: recorder) && other.isJoined(on: "z0", by: recorder)
            }
            // Memberships are looked at in their order: when the second is back, the first has been seen to.
            try await run("\(route) y0 && ip link del z0 && \(making[2])", in: network)
            try await wait(for: "the second membership again") { try other.isJoined(on: "z0", by: recorder) }
            #expect(try place.isJoined(on: "x0", by: recorder))
            #expect(try !place.isJoined(on: "y0", by: recorder))
            try await run("ip link del x0", in: network)
            try await wait(for: "the membership where the route leads") {
                try place.isJoined(on: "y0", by: recorder)
            }
            try await run("\(route) z0 && ip link set y0 down", in: network)
            try await wait(for: "the membership where the route leads now") {
                try place.isJoined(on: "z0", by: recorder)
            }
            try await recorder.stop()
        }
    }
}
