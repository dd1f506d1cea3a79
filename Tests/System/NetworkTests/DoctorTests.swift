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
