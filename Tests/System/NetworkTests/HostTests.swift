import Foundation
import TestSupport
import Testing

/// Hosts with several addresses or networks, addresses that change, small MTUs and containers.
@Suite(.timeLimit(.minutes(10)))
struct HostTests {
    private let scratch: Scratch
    private let input: String

    init() async throws {
        scratch = try Scratch()
        input = try await TestMedia.generated("cbr-0.2.ts")
    }

    /// Starts a recorder of `url` on `host`, and waits until it has bound `port`.
    private func record(
        _ url: String, as name: String, port: Int, on host: String, _ network: HostNetwork, _ more: String...
    ) async throws -> Running {
        let words = ["record", url, scratch.file(name), "--stats", scratch.file(name + ".stats")] + more
        let recorder = try network.start(host, program: [Freshet.path] + words)
        try await waitForPort(port + 1, of: recorder)
        return recorder
    }

    private func waitForPort(_ port: Int, of process: Running) async throws {
        try await wait(for: "port \(port): \(process.errors)", within: 30) {
            ["udp", "udp6"].contains { table in
                let text = try? kernelTable("/proc/\(process.identifier)/net/\(table)")
                return text?.contains(String(format: ":%04X ", port)) ?? false
            }
        }
    }

    private func expectExact(_ name: String, by recorder: Running) async throws {
        let ended = try await recorder.end()
        let found = difference(input, scratch.file(name))
        #expect(found == nil, "\(name): \(found ?? "")\n\(ended)")
    }

    private func expectGrowth(of names: String..., after what: String) async throws {
        let sizes = names.map { fileSize(scratch.file($0)) }
        try await wait(for: "the stream at \(names) after \(what)", within: 30) {
            zip(names, sizes).allSatisfy { fileSize(scratch.file($0)) > $1 + 60_000 }
        }
    }

    @Test("Second addresses are repaired, link-local groups arrive, and an interface steers unicast")
    func addresses() async throws {
        try await Turnstile.shared.pass {
            let network = try await HostNetwork(
                """
                hosts s r
                wire s e0 10.1.0.1/24 r e0 10.1.0.2/24
                wire s e1 10.2.0.1/24 r e1 10.2.0.2/24
                device r e0 10.1.0.3/24; device r lo 10.9.0.1/32
                device s e0 fd00::1/64; device r e0 fd00::2/64; device r e0 'fd00::3/64 preferred_lft 0'
                on s ip route add 10.9.0.1 via 10.1.0.2; on s ip route add 10.9.0.1 via 10.2.0.2 metric 9
                drop r input 'udp dport 6000 numgen inc mod 20 == 9'
                drop r input 'udp dport 6010 numgen inc mod 20 == 9'
                drop r input 'udp dport 6040 iifname e0'
                drop s output 'udp dport 6042'
                """)
            let paths = [
                ("alias", "rist://0.0.0.0:6000", "rist://10.1.0.3:6000"),
                ("alias6", "rist://[::]:6010", "rist://[fd00::3]:6010"),
                ("group", "rtp://[ff12::77:1]:6020?interface=e1", "rtp://[ff12::77:1%e1]:6020"),
                ("zone", "rtp://[ff02::77:2%e0]:6030", "rtp://[ff02::77:2]:6030?interface=e0"),
                ("steered", "rtp://10.9.0.1:6040", "rtp://10.9.0.1:6040?interface=e1"),
            ]
            var recorders: [Running] = []
            for (index, path) in paths.enumerated() {
                recorders.append(
                    try await record(
                        path.1, as: path.0, port: 6000 + 10 * index, on: "r", network, "--latency", "1000"))
            }
            let words =
                ["send", input, "--speed", "2", "--fec", "rlc:5%"] + paths.flatMap { ["--to", $0.2] }
            let sent = try await network.start("s", program: [Freshet.path] + words).end()
            #expect(sent.status == 0 && sent.errors.contains("cannot send to 10.9.0.1:6042"), "\(sent)")
            for (path, recorder) in zip(paths, recorders) { try await expectExact(path.0, by: recorder) }
            for name in ["alias", "alias6"] {
                #expect(try Statistics(scratch.file(name + ".stats"))["recovered"] > 0)
            }
        }
    }

    @Test("Media, FEC and a tree's history pass a router with a small MTU that sends no ICMP")
    func smallMTU() async throws {
        try await Turnstile.shared.pass {
            let network = try await HostNetwork(
                """
                hosts s g r
                wire s e0 10.1.0.1/24 g e0 10.1.0.2/24
                wire g e1 10.2.0.1/24 r e0 10.2.0.2/24
                on g sh -c 'echo 1 > /proc/sys/net/ipv4/ip_forward; ip link set e1 mtu 1000'
                on s ip route add default via 10.1.0.2; on r ip route add default via 10.2.0.1
                drop g output 'meta l4proto icmp'
                """)
            let direct = try await record(
                "rtp://10.2.0.2:6000", as: "direct", port: 6000, on: "r", network, "--repair", "off", "--fec",
                "on")
            let source = try network.start(
                "s", "send", input, "--name", "show", "--wait-viewers", "1", "--speed", "2", "--fec",
                "rlc:10%",
                "--to", "rtp://10.2.0.2:6000", "--to", "udp://10.2.0.2:6010")
            // TCP needs the ICMP that the router holds back.
            try await network.change("on r ip route change default via 10.2.0.1 advmss 900")
            let viewer = try network.start(
                "r", "record", try await source.joinURLs()[0], scratch.file("tree"), "--latency", "1000")
            try await expectExact("direct", by: direct)
            try await expectExact("tree", by: viewer)
            #expect(try Statistics(scratch.file("direct.stats"))["parityIn"] > 0)
        }
    }

    /// Runs a command with the system calls of these names refused, as a container's seccomp filter does.
    private static let refusing = """
        import ctypes, os, platform, struct, sys
        x86 = platform.machine() == "x86_64"
        numbers = {"epoll_pwait2": 441, "recvmmsg": 299 if x86 else 243, "sendmmsg": 307 if x86 else 269,
                   "epoll_wait": 232 if x86 else 22}
        steps = [(0x20, 0, 0, 0)]
        for name in sys.argv[1].split(","):
            steps += [(0x15, 0, 1, numbers[name]), (6, 0, 0, 0x50001)]
        steps.append((6, 0, 0, 0x7FFF0000))
        rules = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
        libc, word = ctypes.CDLL(None), ctypes.c_ulong
        assert libc.prctl(38, word(1), word(0), word(0), word(0)) == 0
        assert libc.prctl(22, word(2), struct.pack("HP", len(steps), ctypes.addressof(rules))) == 0
        os.execv(sys.argv[2], sys.argv[2:])
        """

    @Test("Refused system calls are replaced by older ones; where none is left, the program says so and ends")
    func refusedCalls() async throws {
        try await Turnstile.shared.pass {
            func start(_ calls: String, _ words: String...) throws -> Running {
                try Running("python3", ["-c", HostTests.refusing, calls, Freshet.path] + words)
            }
            let (place, calls) = (Place.local(), "epoll_pwait2,recvmmsg,sendmmsg")
            let recorder = try start(calls, "record", place.url(), scratch.file("out"), "--latency", "1000")
            try await place.isHeard(by: recorder)
            let sent = try await start(calls, "send", input, "--speed", "4", "--to", place.url()).end()
            #expect(sent.status == 0 && sent.complaints.isEmpty, "\(sent)")
            try await expectExact("out", by: recorder)
            let ended = try await start("epoll_pwait2,epoll_wait", "watch", Place.local().url()).end()
            #expect(ended.status == 1 && ended.errors.contains("cannot wait"), "\(ended)")
        }
    }

    @Test(
        "A source feeds viewers on two networks without a route between them, and keeps them at a new address"
    )
    func twoNetworks() async throws {
        try await Turnstile.shared.pass {
            let network = try await HostNetwork(
                """
                hosts s a b
                wire s e0 10.1.0.1/24 a e0 10.1.0.2/24
                wire s e1 10.2.0.1/24 b e0 10.2.0.2/24
                device s e1 10.2.0.9/24
                """)
            let source = try network.start(
                "s", "send", input, "--loop", "--speed", "3", "--name", "show", "--children", "2")
            let url = try await source.joinURLs()[0]
            var viewers = try ["a1", "a2"].map { try network.start("a", "record", url, scratch.file($0)) }
            try await expectGrowth(of: "a1", "a2", after: "the start")
            let second = url.replacingOccurrences(of: "10.1.0.1", with: "10.2.0.9")
            viewers.append(try network.start("b", "record", second, scratch.file("b")))
            try await expectGrowth(of: "a1", "a2", "b", after: "a viewer on the second network")
            try await network.change("on s ip addr del 10.1.0.1/24 dev e0")
            try await expectGrowth(of: "b", after: "the loss of the first address")
            try await network.change("device s e0 10.1.0.7/24")
            try await expectGrowth(of: "a1", "a2", "b", after: "the change of address")
            #expect(viewers.allSatisfy { !$0.hasEnded } && source.errors.contains("address is 10.2.0.1 now"))
        }
    }

    @Test("A tree with a separate coordinator follows new addresses of its source and of a relay")
    func addressesChange() async throws {
        try await Turnstile.shared.pass {
            let network = try await HostNetwork(
                """
                hosts c s a b; lan l
                plug l c e0 10.1.0.1/24; plug l s e0 10.1.0.2/24; plug l a e0 10.1.0.3/24; plug l b e0 10.1.0.4/24
                """)
            let coordinator = try network.start("c", "coordinate", "--stream", "show")
            let urls = try await coordinator.joinURLs(count: 2)
            let source = try network.start(
                "s", "send", input, "--loop", "--speed", "3", "--to", urls[1], "--children", "1")
            let relay = try network.start("a", "record", urls[0], scratch.file("a"))
            try await expectGrowth(of: "a", after: "the start")
            let leaf = try network.start("b", "record", urls[0], scratch.file("b"), "--no-forward")
            try await expectGrowth(of: "b", after: "the start")
            for (host, number) in [("s", 2), ("a", 3)] {
                try await network.change(
                    "on \(host) ip addr del 10.1.0.\(number)/24 dev e0; device \(host) e0 10.1.0.1\(number)/24"
                )
                try await expectGrowth(of: "a", "b", after: "a new address of \(host)")
            }
            let shown = try await network.start("c", "top", urls[0], "--once", "--json").end()
            #expect(shown.output.contains("10.1.0.12:") && shown.output.contains("10.1.0.13:"), "\(shown)")
            #expect([coordinator, source, relay, leaf].allSatisfy { !$0.hasEnded })
        }
    }
}
