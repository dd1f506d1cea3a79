import Foundation
import TestSupport
import Testing

/// Two offices behind `tc tbf` links that carry two copies of the stream.
@Suite(.timeLimit(.minutes(5)), .rerunAfterStall)
struct SiteUplinkTests {
    private static let wiring = """
        hosts source
        for switch in wan lan1 lan2; do ip link add name $switch up type bridge mcast_snooping 0; done
        plug wan source e0 10.0.0.2/8
        on source ip route add 224.0.0.0/4 dev e0
        for office in 1 2; do
            ip link add name in$office up master wan type veth peer name out$office
            ip link set dev out$office master lan$office up
            for end in in out; do tc qdisc add dev $end$office root tbf rate 1700kbit burst 16k latency 100ms; done
            for desk in 1 2 3 4 5; do
                hosts d$office$desk
                plug lan$office d$office$desk e0 10.$office.0.$desk/8
                on d$office$desk ip route add 224.0.0.0/4 dev e0
            done
        done
        """

    private struct Show {
        let network: HostNetwork
        let scratch: Scratch
        let url: String
        /// By address.
        var recorders: [String: Running] = [:]

        mutating func join(desks: ClosedRange<Int>) throws {
            for office in 1...2 {
                for desk in desks {
                    let address = "10.\(office).0.\(desk)"
                    recorders[address] = try network.start(
                        "d\(office)\(desk)", "record", url, scratch.file("\(address).ts"), "--latency", "1500"
                    )
                }
            }
        }

        func top(_ options: String...) throws -> Running {
            try network.start("source", program: [Freshet.path, "top", url, "--once"] + options)
        }

        /// The address of the source's child in office 1.
        func entry() async throws -> String {
            let page =
                try JSONSerialization.jsonObject(with: Data(await top("--json").end().output.utf8))
                as? [String: Any]
            let entry = (page?["tree"] as? [[String: Any]])?.first {
                $0["site"] as? String == "10.1.0.0/24"
                    && ($0["places"] as? [[String: Any]])?.first?["depth"] as? Int == 1
            }
            return String(try #require(entry?["address"] as? String).prefix { $0 != ":" })
        }

        private func linkByteCounts() async throws -> [Int] {
            try await network.change(
                "for office in 1 2; do tc -s qdisc show dev in$office; done > '\(scratch.file("tc"))'")
            return String(decoding: scratch.bytes("tc"), as: UTF8.self).matches(of: /Sent (\d+) bytes/)
                .compactMap { Int($0.1) }
        }

        /// Waits for a span in which every recording grows by 300 kB, and each link carries about as much.
        func waitForOneCopy(after event: String) async throws {
            let growth = 300_000
            var percents: [Int] = []
            for _ in 0..<8 {
                let before = try await linkByteCounts()
                let sizes = recorders.keys.map { (name: "\($0).ts", count: scratch.bytes("\($0).ts").count) }
                try await wait(
                    for: "all to play after \(event): \(recorders.mapValues(\.errors))", within: 30
                ) {
                    sizes.allSatisfy { scratch.bytes($0.name).count >= $0.count + growth }
                }
                percents = zip(before, try await linkByteCounts()).map { ($1 - $0) * 100 / growth }
                if percents.count == 2, percents.allSatisfy({ $0 < 140 }) { return }
            }
            throw TimedOut("one copy after \(event); the links carry \(percents) %")
        }
    }

    @Test(
        "Each link returns to one copy after a cut of multicast, a crowd, an entry's death and a coordinator's restart"
    )
    func oneCopy() async throws {
        let input = try await TestMedia.generated("cbr-0.8.ts")
        let network = try await HostNetwork(Self.wiring)
        func coordinate() throws -> Running {
            try network.start(
                "source", "coordinate", "--listen", "10.0.0.2:7400", "--stream", "show", "--http",
                "127.0.0.1:8080")
        }
        var coordinator = try coordinate()
        let urls = try await coordinator.joinURLs(count: 2)
        var show = Show(network: network, scratch: try Scratch(), url: urls[0])
        try show.join(desks: 1...2)
        let source = try network.start(
            "source", "send", input, "--loop", "--to", urls[1], "--to", "rtp://239.77.1.1:5004")
        try await waitForOutput(of: show.top(), within: 60) { $0.ranges(of: " group ").count == 4 }
        try await show.waitForOneCopy(after: "the start")

        try await network.change("for office in 1 2; do bridge link set dev in$office mcast_flood off; done")
        try await waitForOutput(of: show.top()) { $0.ranges(of: " tree ").count == 4 }
        try await show.waitForOneCopy(after: "the cut")

        try show.join(desks: 3...5)
        try await show.waitForOneCopy(after: "the crowd")

        let entry = try await show.entry()
        let killed = show.recorders.removeValue(forKey: entry)
        try #require(killed).signal(SIGKILL)
        try await show.waitForOneCopy(after: "the entry's death")

        try await coordinator.stop()
        coordinator = try coordinate()
        try await waitForOutput(of: show.top()) {
            $0.contains("site 10.1.0.0/24: members 4, copies 1.0")
                && $0.contains("site 10.2.0.0/24: members 5, copies 1.0")
        }
        try await show.waitForOneCopy(after: "the restart")
        try await waitForOutput(
            of: network.start("source", program: ["curl", "-s", "http://127.0.0.1:8080/metrics"])
        ) {
            $0.contains(#"freshet_tree_site_copies{stream="show",site="10.2.0.0/24"} 1"#)
        }

        try await source.stop(within: 20)
        for recorder in show.recorders.values {
            let ended = try await recorder.end(within: 20)
            #expect(ended.status == 0, "\(ended)")
            timing { #expect(!ended.errors.contains("congestion"), "\(ended)") }
        }
        try await coordinator.stop()
    }

    @Test("A service's sites apply to its tree, also after a reload")
    func sitesOfService() async throws {
        let input = try await TestMedia.generated("cbr-0.8.ts")
        let network = try await HostNetwork(Self.wiring)
        let scratch = try Scratch()
        func save(site name: String) throws {
            let channel = "source: '\(input)', loop: true, tree: true, listen: '10.0.0.2:7400'"
            let sites = "\(name): { subnets: ['10.1.0.0/16'] }"
            try "{ listen: '127.0.0.1:8080', sites: { \(sites) }, channels: { show: { \(channel) } } }"
                .write(toFile: scratch.file("service.json5"), atomically: true, encoding: .utf8)
        }
        try save(site: "london")
        let service = try network.start("source", "serve", scratch.file("service.json5"))
        try await wait(for: "the join URL") { service.errors.contains(/freshet:\/\/\S+\n/) }
        let url = try #require(service.errors.firstMatch(of: /freshet:\/\/\S+/)).output
        var show = Show(network: network, scratch: scratch, url: String(url))
        try show.join(desks: 1...1)
        try await waitForOutput(of: show.top()) { $0.contains("site london: members 1, copies 1.0") }

        try save(site: "uk")
        service.signal(SIGHUP)
        try await waitForOutput(of: show.top()) { $0.contains("site uk: members 1, copies 1.0") }
        try show.join(desks: 2...2)
        try await waitForOutput(of: show.top()) { $0.contains("site uk: members 2, copies 1.0") }

        let refused = try await network.start(
            "d13", "record", show.url, scratch.file("x.ts"), "--site", "a/b"
        ).end()
        #expect(refused.status == 2 && refused.errors.contains("a site's name has"), "\(refused)")
        for recorder in show.recorders.values { try await recorder.stop() }
        try await service.stop(within: 20)
    }
}
