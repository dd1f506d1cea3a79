import Foundation
import TestSupport
import Testing

/// SAP between two hosts that share three networks. Streams use the middle one, where the sender has several addresses.
@Suite(.timeLimit(.minutes(5)))
struct AnnouncementTests {
    private let network: HostNetwork
    private let scratch: Scratch

    init() async throws {
        scratch = try Scratch()
        network = try await HostNetwork(
            """
            hosts s v
            for n in 0 1 2; do
                wire s eth$n 10.$n.0.1/24 v eth$n 10.$n.0.2/24
                on s ip addr add fd0$n::1/64 dev eth$n; on v ip addr add fd0$n::2/64 dev eth$n
            done
            on s ip addr add fd01::9/64 dev eth1 preferred_lft 0; on s ip addr add 10.1.0.7/24 dev eth1
            on s ip route add default dev eth0; on v ip route add default dev eth0
            on s ip route add 232.0.0.0/8 dev eth1 src 10.1.0.7
            """)
    }

    private func send(_ words: String...) throws -> Running {
        let command = [Freshet.path, "send", TestMedia.clip("clip.ts"), "--loop", "--announce", "News"]
        return try network.start("s", program: ["env", "XDG_STATE_HOME=" + scratch.path] + command + words)
    }

    /// Records a little of the announced stream, and returns the log.
    private func record() async throws -> String {
        let end = try await network.start(
            "v", "record", "sap:News", scratch.file("out.ts"), "--duration", "0.5s", "--timeout", "30"
        ).end(within: 90)
        #expect(end.status == 0 && !scratch.bytes("out.ts").isEmpty, "\(end)")
        return end.errors
    }

    @Test(
        "A source-specific group is announced and joined on the stream's interface, with the stream's source address",
        arguments: [
            ("rtp://232.1.1.1:5004", "10.1.0.7"), ("rtp://[ff35::8000:1]:5004?interface=eth1", "fd01::1"),
        ])
    func group(url: String, source: String) async throws {
        let capture = """
            import socket, struct
            family = socket.AF_INET6 if ":" in "\(source)" else socket.AF_INET
            s, index = socket.socket(family, socket.SOCK_DGRAM), socket.if_nametoindex("eth1")
            s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            s.bind(("", 9875))
            if family == socket.AF_INET:
                request = socket.inet_aton("224.2.127.254") + struct.pack("ii", 0, index)
                s.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, request)
            else:
                request = socket.inet_pton(family, "ff05::2:7ffe") + struct.pack("i", index)
                s.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_JOIN_GROUP, request)
            packet, sender = s.recvfrom(2000)
            origin = socket.inet_ntop(family, packet[4:20 if packet[0] & 16 else 8])
            print(sender[0], origin, packet.split(b"v=0")[1].split()[5].decode())
            """
        let listener = try network.start("v", program: ["python3", "-c", capture])
        let sender = try send("--to", url)
        let log = try await record()
        #expect(log.contains("source=\(source)&interface=eth1"), "\(log)")
        #expect(try await listener.end().output == "\(source) \(source) \(source)\n")
        try await sender.stop()
    }

    @Test("A tree is announced with the coordinator's address on the network of the announcement")
    func tree() async throws {
        let sender = try send("--name", "show", "--interface", "eth1")
        let log = try await record()
        #expect(log.contains("is freshet://10.1.0.1:7400/show"), "\(log)")
        try await sender.stop()
    }
}
