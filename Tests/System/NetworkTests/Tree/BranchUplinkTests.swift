import Foundation
import TestSupport
import Testing

/// Eight branches behind `tc tbf` links that receive three copies of the stream. Their token buckets pass a packet train.
@Suite(.timeLimit(.minutes(5)), .rerunAfterStall, .serialized)
struct BranchUplinkTests {
    private static let branches = 1...8

    /// Each branch sends at most `upstream`, and the source at most `uplink`.
    private static func network(upstream: String, uplink: String = "1gbit") async throws -> HostNetwork {
        try await HostNetwork(
            """
            hosts source
            lan wan
            plug wan source e0 10.0.0.2/8
            on source tc qdisc add dev e0 root tbf rate \(uplink) burst 32k latency 200ms
            for branch in \(branches.map(String.init).joined(separator: " ")); do
                hosts b$branch
                plug wan b$branch e0 10.$branch.0.2/8
                tc qdisc add dev b$branch-e0 root tbf rate 2500kbit burst 16k latency 100ms
                on b$branch tc qdisc add dev e0 root tbf rate \(upstream) burst 16k latency 500ms
            done
            """)
    }

    private static func top(_ url: String, in network: HostNetwork, _ options: String...) throws -> Running {
        try network.start("source", program: [Freshet.path, "top", url, "--once"] + options)
    }

    /// The members but the source, as `top` lists them.
    private static func members(_ url: String, in network: HostNetwork) async throws -> [[String: Any]] {
        let text = try await top(url, in: network, "--json").end().output
        let page = try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any]
        return (page?["tree"] as? [[String: Any]] ?? []).filter { $0["role"] as? String != "source" }
    }

    private static func depth(of member: [String: Any]) -> Int? {
        (member["places"] as? [[String: Any]])?.first?["depth"] as? Int
    }

    private static func record(_ url: String, in network: HostNetwork, _ scratch: Scratch) throws -> [Running]
    {
        try branches.map {
            try network.start("b\($0)", "record", url, scratch.file("\($0).ts"), "--latency", "1500")
        }
    }

    @Test("The gateways of eight sites that cannot export all get the whole stream from the source")
    func gateways() async throws {
        let input = try await TestMedia.generated("cbr-0.8.ts")
        let network = try await Self.network(upstream: "300kbit")
        let scratch = try Scratch()
        func serve(on host: String, _ channel: String) throws -> Running {
            try "{ listen: '127.0.0.1:8080', channels: { show: { \(channel) } } }"
                .write(toFile: scratch.file("\(host).json5"), atomically: true, encoding: .utf8)
            return try network.start(host, "serve", scratch.file("\(host).json5"))
        }
        let main = try serve(
            on: "source", "source: '\(input)', loop: true, tree: true, listen: '10.0.0.2:7400'")
        let url = try await main.joinURLs()[0]
        let gateways = try Self.branches.map {
            try serve(on: "b\($0)", "source: '\(url)', latency: 300, peers: true")
        }
        try await waitForOutput(of: Self.top(url, in: network), within: 60) {
            $0.ranges(of: " ok ").count == 9
        }
        let players = try Self.branches.map {
            try network.start(
                "b\($0)",
                program: [
                    "curl", "-sN", "-o", scratch.file("\($0).ts"), "http://127.0.0.1:8080/show/stream.ts",
                ])
        }
        try await wait(for: "all gateways to serve 12 s of the stream", within: 90) {
            Self.branches.allSatisfy { scratch.bytes("\($0).ts").count > 1_200_000 }
        }
        let members = try await Self.members(url, in: network)
        #expect(members.map(Self.depth) == Array(repeating: 1, count: 8))
        timing { #expect(members.allSatisfy { $0["lost"] as? Int == 0 }, "\(members)") }
        for player in players { player.signal(SIGTERM) }
        for service in gateways + [main] { try await service.stop(within: 20) }
    }

    @Test("A stated limit holds, and the source, top and the member name it as the cause")
    func statedLimit() async throws {
        let input = try await TestMedia.generated("cbr-0.8.ts")
        let network = try await Self.network(upstream: "300kbit")
        let scratch = try Scratch()
        let source = try network.start(
            "source", "send", input, "--loop", "--name", "show", "--listen", "10.0.0.2:7400", "--children",
            "6")
        let url = try await source.joinURLs()[0]
        let recorders = try Self.record(url, in: network, scratch)
        let cause = "the source is at its --children limit"
        try await wait(for: "the source's notice", within: 60) {
            source.errors.contains(
                try Regex(#"2 members get nothing \(10\.\d\.0\.2:\d+, 10\.\d\.0\.2:\d+\): \#(cause)"#))
        }
        try await waitForOutput(of: Self.top(url, in: network)) {
            $0.contains("2 starved") && $0.contains(cause)
        }
        try await wait(for: "the members' notices", within: 60) {
            recorders.count { $0.errors.contains(cause) } == 2
        }
        try await wait(for: "six recordings", within: 90) {
            Self.branches.count { scratch.bytes("\($0).ts").count > 1_200_000 } == 6
        }
        let fed = try await Self.members(url, in: network).filter { Self.depth(of: $0) == 1 }
        #expect(fed.count == 6)
        timing { #expect(fed.allSatisfy { $0["lost"] as? Int == 0 }, "\(fed)") }
        #expect(!recorders.contains { $0.errors.contains("the link carries") })
        for process in recorders + [source] { process.signal(SIGTERM) }
    }

    @Test("A source on an uplink of five copies feeds some branches, and those feed the others")
    func thinSource() async throws {
        let input = try await TestMedia.generated("cbr-0.8.ts")
        let network = try await Self.network(upstream: "5mbit", uplink: "4700kbit")
        let scratch = try Scratch()
        let source = try network.start(
            "source", "send", input, "--loop", "--name", "show", "--listen", "10.0.0.2:7400")
        let url = try await source.joinURLs()[0]
        let recorders = try Self.record(url, in: network, scratch)
        try await wait(for: "all to record 20 s: \(recorders.map(\.errors))", within: 120) {
            Self.branches.allSatisfy { scratch.bytes("\($0).ts").count > 2_000_000 }
        }
        let members = try await Self.members(url, in: network)
        #expect(
            members.count == 8 && (1...5).contains(members.count { Self.depth(of: $0) == 1 }), "\(members)")
        // A fiftieth of 20 s.
        timing { #expect(members.allSatisfy { $0["lost"] as? Int ?? .max < 30 }, "\(members)") }
        for process in recorders + [source] { process.signal(SIGTERM) }
    }
}
