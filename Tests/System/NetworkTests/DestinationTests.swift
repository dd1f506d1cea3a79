import Foundation
import TestSupport
import Testing

/// Of several destinations some fail, and the others get the stream as if they were alone.
@Suite(.timeLimit(.minutes(10)), .rerunAfterStall)
struct DestinationTests {
    /// Packets for a host that does not answer ARP wait in the kernel, and are charged to the sender's socket. Twenty
    /// hosts are more than one split of that socket separates.
    @Test(
        "Hosts that are switched off, and one that is refused, cost a live one nothing", arguments: [3, 20])
    func hostsAreDown(count: Int) async throws {
        try await Turnstile.shared.pass {
            let input = try await TestMedia.generated("cbr-8.ts")
            let (scratch, network) = (try Scratch(), try await Namespace(hasBroadcast: true))
            let routed = try await network.start("ip", ["route", "add", "prohibit", "10.79.0.0/24"]).end()
            #expect(routed.status == 0, "\(routed)")
            let place = Place.local()
            let recorder = try network.start(
                Freshet.path,
                [
                    "record", place.url(), scratch.file("out.ts"), "--repair", "off", "--stats",
                    scratch.file("stats"),
                ])
            try await place.isHeard(by: recorder)
            let urls =
                (0..<count).map { "rtp://10.77.0.\(11 + $0):5004" } + ["rtp://10.79.0.1:5004", place.url()]
            let chain =
                "demux input=\(input) ! packetize ! pace ! udp-send to=\(urls.joined(separator: ",")) buffer=65536"
            let sent = try await network.start(Freshet.path, ["run", chain]).end()
            #expect(sent.status == 0, "\(sent)")
            #expect(sent.errors.contains("packets for 10.77.0.11:5004 are dropped"), "\(sent)")
            #expect(
                sent.errors.contains("10.79.0.1:5004 refuses") && !sent.errors.contains("127.0.0.1"),
                "\(sent)")
            try await recorder.end(within: 15)
            let found = difference(input, scratch.file("out.ts"))
            timing { #expect(found == nil, "\(found ?? "")") }
            let counted = try Statistics(scratch.file("stats"))
            #expect(counted["duplicates"] == 0 && counted["sourceChanges"] == 1)
        }
    }
}
