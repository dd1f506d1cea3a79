import Foundation

/// Hosts in network namespaces, wired by a shell script. Gone when the test lets go of it. Needs no privileges where user
/// namespaces are allowed.
///
/// The script has `hosts NAME…`, `wire HOST DEVICE ADDRESS HOST DEVICE ADDRESS`, `lan NAME` for a switch,
/// `plug LAN HOST DEVICE ADDRESS`, `on HOST COMMAND…` and `drop HOST input|output MATCH`.
public final class HostNetwork: Sendable {
    private let keeper: Running

    /// Runs `script`.
    public init(_ script: String) async throws {
        let lines = [
            HostNetwork.functions, "mount -t tmpfs none /run", script, "echo ready", "exec sleep 300",
        ]
        keeper = try Running("unshare", ["-Urnm", "sh", "-ec", lines.joined(separator: "\n")])
        try await wait(for: "the hosts", within: 60) {
            if keeper.hasEnded { throw TimedOut("the hosts: \(keeper.errors)") }
            return keeper.output.contains("ready")
        }
    }

    private var enter: [String] {
        ["-t", "\(keeper.identifier)", "-U", "-n", "-m", "--preserve-credentials"]
    }

    /// Runs more of the script.
    public func change(_ script: String) async throws {
        let outcome = try await run("nsenter", enter + ["sh", "-ec", HostNetwork.functions + "\n" + script])
        if outcome.status != 0 { throw TimedOut("a change of the network: \(outcome)") }
    }

    /// Starts a program on the host of this name.
    public func start(_ host: String, program: [String]) throws -> Running {
        try Running("nsenter", enter + ["nsenter", "--net=/run/netns/\(host)"] + program)
    }

    /// Starts the program under test on the host of this name.
    public func start(_ host: String, _ arguments: String...) throws -> Running {
        try start(host, program: [Freshet.path] + arguments)
    }

    private static let functions = """
        PATH=$PATH:/usr/sbin:/sbin
        on() { name=$1; shift; nsenter --net=/run/netns/$name "$@"; }
        hosts() {
            for host; do
                ip netns add $host
                on $host sh -ec 'ip link set lo up; cd /proc/sys/net; for which in all default; do
                    echo 0 > ipv4/conf/$which/rp_filter; echo 0 > ipv6/conf/$which/accept_dad; done'
            done
        }
        device() { on $1 sh -ec "ip addr add $3 dev $2; ip link set $2 up"; }
        # The kernel takes up to a second to notice a carrier, and sets IPv6 up only then.
        carrier() {
            for try in $(seq 200); do on $1 ip link show $2 | grep -q 'state UP' && return; sleep 0.05; done
            false
        }
        wire() {
            ip link add $2 netns $1 type veth peer name $5 netns $4; device $1 $2 $3; device $4 $5 $6
            carrier $1 $2; carrier $4 $5
        }
        lan() { ip link add name $1 up type bridge; }
        plug() { ip link add name $2-$3 up master $1 type veth peer name $3 netns $2; device $2 $3 $4; }
        drop() { on $1 nft "table inet test { chain $2 { type filter hook $2 priority 0; $3 drop; }; }"; }
        """
}

extension Running {
    /// The join URLs that it prints, once there are `count`.
    public func joinURLs(count: Int = 1) async throws -> [String] {
        var found: [String] = []
        try await wait(for: "the join URL", within: 30) {
            if hasEnded { throw TimedOut("the join URL: \(errors)") }
            let text = output + errors
            found = text.split(whereSeparator: \.isWhitespace).filter { $0.hasPrefix("freshet://") }.map {
                String($0)
            }
            return found.count >= count && text.hasSuffix("\n")
        }
        return found
    }
}
