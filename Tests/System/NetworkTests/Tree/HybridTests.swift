import Foundation
import TestSupport
import Testing

/// Multicast and a tree at once, with real processes on hosts of their own.
@Suite(.timeLimit(.minutes(10)), .rerunAfterStall)
struct HybridTests {
    /// A looping source on host 0, and a recorder on each of the next hosts. The source also sends to a recorder on its own
    /// loopback, whose file is what all others must equal.
    private struct Show {
        let network: FilteredNetwork
        let source: TreeSource
        let scratch: Scratch
        private let reference: Running
        var recorders: [Int: Running] = [:]

        init(_ network: FilteredNetwork, viewers: Int, _ options: String...) async throws {
            self.network = network
            scratch = try Scratch()
            let place = Place.local()
            reference = try network.start(
                0, Freshet.path,
                ["record", place.url(), scratch.file("sent.ts"), "--stats", scratch.file("sent.stats")])
            try await place.isHeard(by: reference)
            let words = ["--loop", "--latency", "800", "--wait-viewers", "\(viewers)", "--to", place.url()]
            source = try await TreeSource(
                TestMedia.clip("clip.ts"), words + options, host: FilteredNetwork.address(0)
            ) { try network.start(0, Freshet.path, $0) }
        }

        mutating func record(on hosts: ClosedRange<Int>, _ options: String...) throws {
            for host in hosts {
                let file = scratch.file("\(host).ts")
                let words = ["record", source.url, file, "--latency", "800", "--stats", file + ".stats"]
                recorders[host] = try network.start(host, Freshet.path, words + options)
            }
        }

        /// The last whole line of the statistics of `host`.
        func statistics(_ host: Int) -> [String: Any] {
            let text = (try? String(contentsOfFile: scratch.file("\(host).ts.stats"), encoding: .utf8)) ?? ""
            let line = text.split(separator: "\n", omittingEmptySubsequences: false).dropLast().last ?? ""
            return (try? JSONSerialization.jsonObject(with: Data(line.utf8))) as? [String: Any] ?? [:]
        }

        func count(_ key: String, _ host: Int) -> Int { statistics(host)[key] as? Int ?? 0 }

        func isFed(_ host: Int, by path: String) -> Bool { statistics(host)["fed"] as? String == path }

        func wait(until hosts: some Collection<Int>, areFedBy path: String) async throws {
            try await TestSupport.wait(
                for:
                    "\(hosts) to be fed by \(path): \(hosts.map { (statistics($0), recorders[$0]?.errors) })",
                within: 40
            ) { hosts.allSatisfy { isFed($0, by: path) } }
        }

        /// The coordinator's page.
        func members() async throws -> [[String: Any]] {
            let shown = try await source.start(["top", "URL", "--json", "--once"]).end()
            let page = try JSONSerialization.jsonObject(with: Data(shown.output.utf8)) as? [String: Any]
            return try #require(page?["tree"] as? [[String: Any]], "\(shown)")
        }

        /// Ends the stream, and expects every recording to be whole.
        func expectExact() async throws {
            let sent = try await source.process.stop(within: 20)
            #expect(sent.status == 0, "\(sent)")
            try await reference.end()
            let isWhole = try Statistics(scratch.file("sent.stats"))["lost"] == 0
            for (host, recorder) in recorders {
                let ended = try await recorder.end()
                let found = difference(scratch.file("sent.ts"), scratch.file("\(host).ts"), strict: isWhole)
                #expect(ended.status == 0, "\(ended)")
                timing { #expect(found == nil, "\(found ?? "")\n\(ended)") }
            }
        }
    }

    @Test("Recordings are whole though multicast is cut and restored, for one viewer and for all")
    func cuts() async throws {
        try await Turnstile.shared.pass {
            let network = try await FilteredNetwork(hosts: 5)
            var show = try await Show(network, viewers: 4, "--to", "rtp://239.77.1.1:5004", "--children", "1")
            try show.record(on: 1...2, "--children", "2")
            try show.record(on: 3...3, "--children", "2", "--batch", "10", "--interface", "e0")
            try show.record(on: 4...4, "--children", "2", "--multicast", "off")
            for hosts in [2...2, 1...3, 1...3] {
                try await show.wait(until: 1...3, areFedBy: "group")
                try await network.filter(hosts, "ip daddr 239.77.1.1 drop")
                try await show.wait(until: hosts, areFedBy: "tree")
                try await network.filter(hosts)
            }
            try await show.wait(until: 1...3, areFedBy: "group")
            try await show.expectExact()
            #expect(zip(1...3, [2, 3, 2]).allSatisfy { show.count("multicastFallbacks", $0) >= $1 })
            #expect(show.count("receivedByGroup", 4) == 0 && show.count("receivedByTree", 4) > 0)
        }
    }

    @Test(
        "Peers repair what a source-specific group loses, and the source retransmits only to its child",
        arguments: ["232.77.1.1", "[ff35::8000:1]"])
    func loss(group: String) async throws {
        try await Turnstile.shared.pass {
            let network = try await FilteredNetwork(hosts: 4)
            let url = "rtp://\(group):5004?interface=e0"
            var show = try await Show(network, viewers: 3, "--to", url, "--children", "1", "--speed", "1.5")
            try show.record(on: 1...3, "--children", "2")
            try await show.wait(until: 1...3, areFedBy: "group")
            // Each host loses every hundredth packet, and not the same ones as the others.
            for host in 1...3 {
                try await network.filter(
                    [host], "udp dport 5004 numgen inc mod 100 == \(25 * host) drop",
                    "ip saddr \(FilteredNetwork.address(0)) udp dport != 5004 udp length > 400 counter")
            }
            try await wait(for: "losses", within: 60) {
                (1...3).allSatisfy { show.count("recovered", $0) >= 3 }
            }
            let members = try await show.members()
            let source = members.first { $0["role"] as? String == "source" }?["member"] as? Int
            for member in members where member["role"] as? String != "source" {
                let address = try #require(member["address"] as? String)
                let host = try #require(
                    (1...3).first { address.hasPrefix(FilteredNetwork.address($0) + ":") })
                let isChild = (member["places"] as? [[String: Any]])?.first?["parent"] as? Int == source
                let count = try await network.counted(host).packets
                timing {
                    #expect(isChild ? count > 0 : count == 0, "\(count) packets from the source at \(member)")
                    #expect(count < show.count("receivedByGroup", host) / 5)
                }
            }
            try await show.expectExact()
        }
    }

    @Test("An island takes one stream in, plain players play its group, and a standby replaces its bridge")
    func island() async throws {
        try await Turnstile.shared.pass {
            let network = try await FilteredNetwork(hosts: 5)
            let (cut, island) = ("ip daddr 239.77.1.1 drop", "rtp://239.255.7.7:5004")
            try await network.filter(1...4, cut)
            var show = try await Show(
                network, viewers: 3, "--to", "rtp://239.77.1.1:5004", "--island", island, "--children", "4")
            try show.record(on: 1...3, "--bridge")
            func elect(among hosts: [Int]) async throws -> Int {
                func bridge() -> Int? { hosts.first { show.statistics($0)["bridge"] as? Bool == true } }
                var found: Int?
                try await wait(for: "one bridge: \(hosts.map(show.statistics))", within: 40) {
                    found = bridge()
                    return found != nil && hosts.allSatisfy { $0 == found || show.isFed($0, by: "island") }
                }
                return try #require(found)
            }
            let bridge = try await elect(among: [1, 2, 3])

            // While FFmpeg plays, the unicast that enters the island is counted beside the bridge's multicast.
            try await network.filter(
                1...3, cut, "ip saddr \(FilteredNetwork.address(0)) meta l4proto udp counter")
            try await network.filter([4], cut, "udp dport 5004 counter")
            let plain = show.scratch.file("plain.ts")
            let recorder = try network.start(
                4, Freshet.path,
                ["record", island + "?interface=e0", plain, "--latency", "800", "--stats", plain + ".stats"])
            let played = try await network.start(
                4, "ffmpeg",
                ["-v", "error", "-nostdin", "-analyzeduration", "1M", "-i"]
                    + ["\(island)?localaddr=\(FilteredNetwork.address(4))"]
                    + ["-map", "0:v", "-frames:v", "25", "-f", "framecrc", "-"]
            ).end(within: 40)
            #expect(played.output.split(separator: "\n").count { !$0.hasPrefix("#") } == 25, "\(played)")
            var inflow = 0
            for host in 1...3 { inflow += try await network.counted(host).bytes }
            let stream = try await network.counted(4).bytes
            timing {
                #expect(inflow * 10 < stream * 15, "\(inflow) bytes came in for \(stream) of the stream")
            }
            let table = try await show.source.start(["top", "URL", "--once"]).end().output
            let words = table.split(whereSeparator: \.isWhitespace)
            #expect(table.contains("BY ISLAND"), "\(table)")
            timing { #expect(words.count { $0 == "bridge" } == 1, "\(table)") }

            show.recorders.removeValue(forKey: bridge)?.signal(SIGKILL)
            _ = try await elect(among: Array(show.recorders.keys))
            try await show.expectExact()
            // The new bridge has gone on where the old one stopped, and its BYE ends the plain receiver.
            try await recorder.end()
            let totals = try Statistics(plain + ".stats")
            #expect(totals["sourceChanges"] == 1 && totals["received"] > 0)
            timing { #expect(totals["lost"] == 0) }
        }
    }
}
