import Foundation
import TestSupport
import Testing

/// `freshet doctor` on a host with two networks, where one thing after another is wrong.
@Suite(.timeLimit(.minutes(10)))
struct DoctorTests {
    private static let hosts = """
        hosts s v
        wire s e0 10.1.0.1/24 v mgmt0 10.1.0.2/24
        wire s e1 10.2.0.1/24 v media0 10.2.0.2/24
        on v ip route add default via 10.1.0.1
        """

    /// Runs the doctor at each URL at once, and expects the text in its only problem; `nil` for a healthy path.
    private func expect(
        _ cases: [(url: String, problem: String?)], on network: HostNetwork, isPrivileged: Bool = true
    ) async throws {
        let program =
            (isPrivileged ? [] : ["setpriv", "--bounding-set=-all"]) + [
                Freshet.path, "doctor", "--for", "2s",
            ]
        let doctors = try cases.map { try network.start("v", program: program + [$0.url]) }
        for (doctor, expected) in zip(doctors, cases) {
            let ended = try await doctor.end()
            let problems = ended.output.split(separator: "\n").filter { $0.hasPrefix("problem:") }
            if let text = expected.problem {
                #expect(
                    problems.count == 1 && problems.first?.contains(text) == true, "\(ended)\n\(ended.output)"
                )
                #expect(ended.status == 1 && ended.output.contains("remedy:"))
            } else {
                #expect(
                    ended.status == 0 && ended.output.hasSuffix("nothing is wrong\n"),
                    "\(ended)\n\(ended.output)")
            }
        }
    }

    @Test(
        "In a group, the interface, the source, the port, a firewall and rp_filter are named",
        .needsTunedHost(.capabilities, "the doctor sees packets for other ports only with CAP_NET_RAW"))
    func group() async throws {
        try await Turnstile.shared.pass {
            let network = try await HostNetwork(
                DoctorTests.hosts + "\ndevice s e1 10.7.0.1/32; drop v input 'ip daddr 239.1.0.3'")
            let input = try await TestMedia.generated("long-0.2.ts")
            let groups = ["239.1.0.1", "239.1.0.2", "239.1.0.3", "232.1.0.1", "239.1.0.5", "[ff15::7]"]
            let sender = try network.start(
                "s",
                program: [Freshet.path, "send", input, "--loop", "--speed", "2", "--interface", "e1"]
                    + groups.flatMap { ["--to", "rtp://\($0):5004"] })
            let stranger = try network.start(
                "s", "run",
                "demux input=\(input) loop=forever ! packetize ! pace ! udp-send interface=10.7.0.1 "
                    + "to=rtp://239.1.0.5:5004")
            let silent = try await network.start("v", "watch", "rtp://239.1.0.2:5004", "--timeout", "1").end()
            #expect(
                silent.errors.contains("on interface mgmt0") && silent.errors.contains("freshet doctor"),
                "\(silent)")
            try await expect(
                [
                    ("rtp://239.1.0.1:5004?interface=media0", nil),
                    ("rtp://[ff15::7]:5004?interface=media0", nil),
                    ("rtp://239.1.0.2:5004", "another interface: media0, not mgmt0"),
                    ("rtp://232.1.0.1:5004?interface=media0&source=10.2.0.9", "another source: 10.2.0.1"),
                    ("rtp://239.1.0.3:5004?interface=media0", "firewall"),
                    ("rtp://239.1.0.1:6000?interface=media0", "another port: 5004"),
                    ("rtp://239.1.0.5:5004?interface=media0", "two senders"),
                    ("rtp://239.1.0.9:5004", "nothing came"),
                ], on: network)
            try await expect(
                [("rtp://239.1.0.3:5004?interface=media0", "firewall")], on: network, isPrivileged: false)
            try await network.change(
                "on v ip route add 10.2.0.1 via 10.1.0.1; on v sh -c 'echo 1 > /proc/sys/net/ipv4/conf/all/rp_filter'"
            )
            for isPrivileged in [true, false] {
                try await expect(
                    [("rtp://239.1.0.1:5004?interface=media0", "rp_filter")], on: network,
                    isPrivileged: isPrivileged)
            }
            #expect(!sender.hasEnded && !stranger.hasEnded, "\(sender.errors) \(stranger.errors)")
        }
    }

    @Test(
        "A blocked RTCP port is named at either end, unless the sender offers no repair",
        .needsTunedHost(.capabilities, "the doctor sees dropped RTCP only with CAP_NET_RAW"))
    func rtcp() async throws {
        try await Turnstile.shared.pass {
            let network = try await HostNetwork(
                DoctorTests.hosts + """

                    for port in $(seq 5100 100 5700); do drop v input "udp dport $port numgen inc mod 10 0"; done
                    drop v input 'udp dport { 5101, 5201, 5601 }'
                    drop s input 'udp dport 5301'
                    drop s input 'ip daddr 10.2.0.1 udp sport 5401'
                    drop v output 'udp sport 5701'
                    """)
            let input = try await TestMedia.generated("long-0.2.ts")
            func group(_ port: Int) -> String { "rtp://239.1.0.1:\(port)" }
            func local(_ port: Int) -> String { "rtp://10.2.0.2:\(port)" }
            let send = [Freshet.path, "send", input, "--loop", "--speed", "4", "--interface", "e1"]
            let destinations =
                [5000, 5100, 5300, 5500].map(group) + [5200, 5400, 5700, 5800].map(local)
                + ["rist://10.2.0.2:5900", "rtp://232.1.0.1:6000"]
            let senders = [
                try network.start("s", program: send + destinations.flatMap { ["--to", $0] }),
                try network.start("s", program: send + ["--to", group(5600), "--history", "0"]),
            ]
            let open = [
                group(5000) + "?interface=media0", local(5800), "rist://10.2.0.2:5900",
                "rtp://232.1.0.1:6000?interface=media0&source=10.2.0.1",
            ]
            let cases =
                open.map { ($0, "the sender answers NACKs", 0) } + [
                    (group(5100) + "?interface=media0", "port 5101, and this host's firewall", 1),
                    (local(5200), "port 5201, and this host's firewall", 1),
                    // The NACKs that the sender's firewall drops in the group reach it by unicast.
                    (group(5300) + "?interface=media0", "the sender answers NACKs", 0),
                    (local(5400), "a firewall at the sender", 1),
                    (group(5500) + "?interface=media0", "raise --latency", 0),
                    (group(5600) + "?interface=media0", "offers no retransmissions", 0),
                    (local(5700), "this host cannot send NACKs", 1),
                ]
            let first = try await network.start("v", "record", open[0], "/dev/null", "--duration", "1").end()
            #expect(first.status == 0, "\(first)")
            let doctors = try cases.map { try network.start("v", "doctor", $0.0, "--for", "4s") }
            for (doctor, (_, words, status)) in zip(doctors, cases) {
                let ended = try await doctor.end()
                #expect(ended.output.contains(words) && ended.status == status, "\(ended)\n\(ended.output)")
                #expect(!ended.output.contains(status == 0 ? "firewall" : "--latency"), "\(ended.output)")
            }
            #expect(senders.allSatisfy { !$0.hasEnded })
        }
    }

    @Test("Without CAP_NET_RAW, the drops of another group are not blamed for a silent one")
    func otherDrops() async throws {
        try await Turnstile.shared.pass {
            let network = try await HostNetwork(DoctorTests.hosts + "\ndrop v input 'ip daddr 239.1.0.3'")
            let input = try await TestMedia.generated("cbr-0.2.ts")
            let group = "rtp://239.1.0.3:5004?interface="
            let sender = try network.start("s", "send", input, "--loop", "--speed", "4", "--to", group + "e1")
            let receiver = try network.start("v", "record", group + "media0", "/dev/null")
            try await wait(for: "the receiver's notice", within: 30) {
                receiver.errors.contains("nothing has come")
            }
            try await expect(
                [("rtp://239.1.0.9:5004?interface=media0", "nothing came")], on: network, isPrivileged: false)
            #expect(!sender.hasEnded && !receiver.hasEnded)
        }
    }

    @Test("In a tree, a wrong pin, a closed port and blocked UDP are named")
    func tree() async throws {
        try await Turnstile.shared.pass {
            let network = try await HostNetwork(DoctorTests.hosts)
            let input = try await TestMedia.generated("cbr-0.2.ts")
            let source = try network.start("s", "send", input, "--loop", "--name", "show")
            let url = try await source.joinURLs()[0]
            let viewer = try await network.start("v", "record", url, "/dev/null", "--duration", "0.1").end()
            #expect(viewer.status == 0, "\(viewer)")
            let base = String(url.prefix { $0 != "?" })
            try await expect(
                [
                    (url, nil), (url.replacingOccurrences(of: "10.1.0.1", with: "10.2.0.1"), nil),
                    (base + "?pin=" + String(repeating: "A", count: 43), "pin is wrong"), (base, "no pin"),
                    (url.replacingOccurrences(of: "/show", with: "/other"), "no stream 'other'"),
                    (url.replacingOccurrences(of: ":7400", with: ":7500"), "cannot be reached"),
                ], on: network)
            for (rule, text) in [
                ("s input 'udp dport 7400'", "on the way to the source"),
                ("s input 'meta l4proto udp'", "UDP is blocked: TCP reaches"),
                ("v output 'meta l4proto udp'", "this host's firewall"),
            ] {
                try await network.change("drop \(rule)")
                try await expect([(url, text)], on: network)
            }
            #expect(!source.hasEnded)
        }
    }
}
