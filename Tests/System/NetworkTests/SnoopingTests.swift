import Foundation
import TestSupport
import Testing

/// A snooping switch forgets a membership, and no query reaches the host.
@Suite(.timeLimit(.minutes(10)))
struct SnoopingTests {
    private let scratch: Scratch
    private let network: HostNetwork

    init() async throws {
        scratch = try Scratch()
        network = try await HostNetwork(
            """
            hosts switch viewer
            wire switch port 10.9.0.1/24 viewer eth0 192.0.2.2/24
            on switch sh -ec 'ip link add lan type bridge mcast_query_response_interval 10; ip link set port master lan
                ip addr add 192.0.2.1/24 dev lan; ip addr add fd00::1/64 dev lan; ip link set lan up
                bridge link set dev port mcast_flood off'
            carrier switch lan
            on switch ip link set lan type bridge mcast_querier 1
            on viewer sh -ec 'for file in /proc/sys/net/*/conf/eth0/*unsolicited_report_interval; do echo 10 >$file; done'
            drop viewer input 'ip protocol igmp'
            drop viewer input 'icmpv6 type mld-listener-query'
            """)
    }

    private func expectGrowth(_ names: String...) async throws {
        for path in names.map(scratch.file) {
            let goal = fileSize(path) + 120_000
            try await wait(for: "\(path) to grow", within: 30) { fileSize(path) > goal }
        }
    }

    private func serve(_ first: String, _ second: String) throws -> Running {
        let channels = zip(["a", "b"], [first, second]).map {
            "\($0): { source: '\($1)?interface=eth0', record: '\(scratch.file($0 + ".ts"))' },"
        }
        try "{ listen: '*:8080', channels: { \(channels.joined()) } }".write(
            toFile: scratch.file("s.json5"), atomically: true, encoding: .utf8)
        return try network.start(
            "viewer",
            program: [
                "env", "XDG_STATE_HOME=" + scratch.path, Freshet.path, "serve", scratch.file("s.json5"),
            ])
    }

    private func send(to url: String) throws -> Running {
        try network.start(
            "switch", "send", TestMedia.clip("clip.ts"), "--loop", "--to", url + "?interface=lan")
    }

    @Test(arguments: ["239.77.1.1", "ff15::77"])
    func `two channels of one group get it back`(group: String) async throws {
        let url = group.contains(":") ? "rtp://[\(group)]:5004" : "rtp://\(group):5004"
        let sender = try send(to: url)
        let service = try serve(url, url)
        try await expectGrowth("a.ts", "b.ts")
        try await network.change("on switch bridge mdb del dev lan port port grp \(group)")
        try await expectGrowth("a.ts", "b.ts")
        #expect(
            service.errors.contains("waiting for the stream") && !service.errors.contains("another process"))
        #expect(service.errors.contains("8080/ and all other IPv4 addresses"))
        _ = try await (service.stop(), sender.stop())
    }

    @Test func `a silent channel does not leave a group in which another one receives`() async throws {
        let sender = try send(to: "rtp://239.77.1.1:5004")
        let service = try serve("rtp://239.77.1.1:5004", "rtp://239.77.1.1:6004")
        try await expectGrowth("a.ts")
        try await network.change("drop viewer output 'ip protocol igmp counter'")
        try await expectGrowth("a.ts", "a.ts", "a.ts")
        let rules = try await network.start("viewer", program: ["/usr/sbin/nft", "list", "ruleset"]).end()
        #expect(rules.output.contains("counter packets 0 "), "\(rules.output)")
        _ = try await (service.stop(), sender.stop())
    }

    @Test(arguments: ["239.77.1.1", "[ff15::77]"])
    func `a receiver and the doctor say that another process holds a silent group`(group: String) async throws
    {
        let url = "rtp://\(group):5004?interface=eth0"
        let first = try network.start("viewer", "watch", url)
        try await wait(for: "the first notice", within: 30) { first.errors.contains("freshet doctor") }
        let second = try network.start("viewer", "watch", url)
        try await wait(for: "the second notice", within: 30) { second.errors.contains("another process") }
        let doctor = try await network.start("viewer", "doctor", url, "--for", "500ms").end()
        #expect(doctor.output.contains("another process of this host holds the group"), "\(doctor.output)")
        _ = try await (first.stop(), second.stop())
    }
}
