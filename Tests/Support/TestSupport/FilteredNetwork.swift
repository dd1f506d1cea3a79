import Foundation

/// Hosts on one switch, in network namespaces, each with an nftables chain for what it receives. Gone when the test lets go
/// of it. Needs no privileges where user namespaces are allowed, and `nft`.
///
/// Host n has the addresses 10.60.0.(n + 1) and fd60::(n + 1) on its device `e0`. Only host 0 has a route for IPv4 groups.
public final class FilteredNetwork: Sendable {
    private let keeper: Running

    /// `hosts` hosts, which receive everything.
    public init(hosts: Int) async throws {
        let script = """
            PATH=$PATH:/usr/sbin:/sbin
            mount -t tmpfs none /run
            ip link add name switch type bridge mcast_snooping 0
            ip link set dev switch up
            for n in $(seq 0 \(hosts - 1)); do
                ip netns add h$n
                ip link add name h$n type veth peer name e0 netns h$n
                ip link set dev h$n master switch up
                ip -n h$n -batch - <<END
            link set dev lo up
            addr add 10.60.0.$((n + 1))/24 dev e0
            addr add fd60::$((n + 1))/64 dev e0 nodad
            link set dev e0 up
            END
            done
            ip -n h0 route add 224.0.0.0/4 dev e0
            echo ready
            exec sleep 300
            """
        keeper = try Running("unshare", ["-Urnm", "sh", "-ec", script])
        try await wait(for: "a network", within: 30) {
            if keeper.hasEnded { throw TimedOut("a network: \(keeper.errors)") }
            return keeper.output.contains("ready")
        }
    }

    /// The IPv4 address of `host`.
    public static func address(_ host: Int) -> String { "10.60.0.\(host + 1)" }

    /// Starts a program on `host`.
    public func start(_ host: Int, _ program: String, _ arguments: [String]) throws -> Running {
        let enter = ["-t", "\(keeper.identifier)", "-U", "-n", "-m", "--preserve-credentials"]
        return try Running("nsenter", enter + ["ip", "netns", "exec", "h\(host)", program] + arguments)
    }

    /// Replaces the rules for what `hosts` receive.
    public func filter(_ hosts: some Sequence<Int>, _ rules: String...) async throws {
        let chain = (["type filter hook input priority 0"] + rules).joined(separator: "; ")
        for host in hosts {
            try await nft(host, "flush ruleset; table inet test { chain in { \(chain); }; }")
        }
    }

    /// What the first rule of `host` with a `counter` has counted.
    public func counted(_ host: Int) async throws -> (packets: Int, bytes: Int) {
        let listing = try await nft(host, "list ruleset")
        guard let found = listing.firstMatch(of: /packets (\d+) bytes (\d+)/) else {
            throw TimedOut("a counter in \(listing)")
        }
        return (Int(found.1) ?? 0, Int(found.2) ?? 0)
    }

    @discardableResult
    private func nft(_ host: Int, _ command: String) async throws -> String {
        let script = "PATH=$PATH:/usr/sbin:/sbin exec nft \"$0\""
        let outcome = try await start(host, "sh", ["-c", script, command]).end()
        if outcome.status != 0 { throw TimedOut("\(outcome)") }
        return outcome.output
    }
}
