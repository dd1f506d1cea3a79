import Foundation
import TestSupport
import Testing

/// Plain players share a group with Freshet viewers that lose packets and are repaired.
@Suite(.timeLimit(.minutes(15)), .rerunAfterStall)
struct GroupRepairPeersTests {
    private func rtpbin(_ place: Place, _ output: String) -> [String] {
        func source(_ port: Int) -> [String] {
            ["udpsrc", "address=\(place.address)", "port=\(port)", "buffer-size=4194304"]
        }
        let caps = "caps=application/x-rtp,media=video,clock-rate=90000,encoding-name=MP2T,payload=33"
        let media = source(place.port) + [caps, "!", "bin.recv_rtp_sink_0"]
        let control = source(place.port + 1) + ["!", "bin.recv_rtcp_sink_0"]
        let sink = [
            "bin.", "!", "rtpmp2tdepay", "!", "filesink", "location=\(output)", "buffer-mode=unbuffered",
        ]
        return ["-q", "-e", "rtpbin", "name=bin", "latency=1000"] + media + control + sink
    }

    @Test("GStreamer's rtpbin and multicat stay bit-exact", arguments: [false, true])
    func playersStayExact(hasLocalRepairer: Bool) async throws {
        try await Turnstile.shared.pass {
            let scratch = try Scratch()
            let input = try await WholeDatagrams.file("cbr-8.ts", in: scratch)
            // Host 0 sends, host 1 has the players, host 2 the viewer that loses packets, host 3 its neighbour.
            let network = try await EmulatedNetwork(hosts: 4, seed: 6) { host, _ in
                host == 2 ? .init(down: "loss=3%") : .init()
            }
            let place = Place.group()
            let url = "rtp://\(place.host):\(place.port)"
            let multicat = Peers.multicatReceive(place, "rtp", scratch.file("multicat.ts"))
            let players = [
                try network.start(1, "gst-launch-1.0", rtpbin(place, scratch.file("rtpbin.ts"))),
                try network.start(1, multicat[0], Array(multicat.dropFirst())),
            ]
            let viewers = try (hasLocalRepairer ? [2, 3] : [2]).map { host in
                try network.start(
                    host, "record", url, scratch.file("\(host).ts"), "--latency", "1500", "--timeout", "20",
                    "--repair", host == 3 ? "designated" : "auto", "--stats", scratch.file("stats\(host)"))
            }
            for receiver in players + viewers { try await place.isHeard(by: receiver) }
            let sent = try await network.start(0, "send", input, "--to", url).end()
            #expect(sent.status == 0, "\(sent)")
            for viewer in viewers { try await viewer.end(within: 30) }
            // A player may write its last bytes only when it is stopped: the comparison decides.
            try? await wait(for: "all bytes", within: 3) {
                fileSize(scratch.file("rtpbin.ts")) >= fileSize(input)
            }
            for player in players { try await player.stop(SIGINT) }
            for output in ["rtpbin.ts", "multicat.ts", "2.ts"] {
                let found = difference(input, scratch.file(output))
                timing { #expect(found == nil, "\(output): \(found ?? "")") }
            }
            let counted = try Statistics(scratch.file("stats2"))
            #expect(counted["recovered"] > 20)
            #expect((counted["recoveredByNeighbour"] > 0) == hasLocalRepairer)
        }
    }
}
