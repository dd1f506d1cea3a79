import Foundation
import TestSupport
import Testing

/// A stream that is cut off, a missing route, and a terminal as the output.
@Suite(.timeLimit(.minutes(15)))
struct BadInputTests {
    @Test("A transport stream cut off inside a packet is sent to its last byte")
    func halfPacket() async throws {
        let input = try await TestMedia.generated("half-packet.ts")
        let place = Place.group()
        let delivery = try await Delivery.run(input, to: place.url(), at: place)
        #expect(delivery.sender.status == 0, "\(delivery.sender)")
        let sent = try #require(FileManager.default.contents(atPath: input))
        let got = try #require(FileManager.default.contents(atPath: delivery.recording))
        #expect(got == sent)
        expectOnlyLoss(sent, got)
    }

    @Test("Without a route for IPv6 groups it says which to add, and with that one a stream arrives")
    func missingRoute() async throws {
        try await Turnstile.shared.pass {
            let network = try await Namespace()
            let remove = ["-6", "route", "del", "local", "ff00::/8", "dev", "lo", "table", "local"]
            #expect(try await network.start("ip", remove).end().status == 0)
            let (input, place) = (try await TestMedia.generated("single.ts"), Place.group6())
            let refused = try await network.start(Freshet.path, ["send", input, "--to", place.url()]).end()
            #expect(refused.status == 1 && refused.errorLines.count == 1, "\(refused)")
            let hint = try #require(refused.errors.components(separatedBy: "add a route: ip ").last)
            let add = hint.trimmingCharacters(in: .whitespacesAndNewlines).components(separatedBy: " ")
            #expect(try await network.start("ip", add).end().status == 0, "\(refused)")
            let delivery = try await Delivery.run(input, to: place.url(), at: place, network: network)
            delivery.expectExact(input)
        }
    }

    @Test("A terminal is given no media")
    func terminal() async throws {
        let command = "'\(Freshet.path)' watch '\(TestMedia.clip("clip.ts"))'"
        // Gives the command a terminal, and writes what that shows.
        let ended = try await run("script", ["-qec", command, "/dev/null"], within: 15)
        #expect(ended.status == 2 && ended.output.contains("--play"), "\(ended)")
    }
}
