import Foundation
import TestSupport
import Testing

/// Large keyframes on slow links, and in the small socket buffers of an ordinary host.
@Suite(.timeLimit(.minutes(5)), .rerunAfterStall)
struct BurstTests {
    /// The hosts `a` and `b`. What `a` sends passes a link of `rate` with a queue of `queue`.
    private func network(rate: String, queue: String) async throws -> HostNetwork {
        try await HostNetwork(
            """
            hosts a b
            wire a e0 10.0.0.1/24 b e0 10.0.0.2/24
            on a ip link set e0 gso_max_segs 1
            on a tc qdisc add dev e0 root tbf rate \(rate) burst 4k latency \(queue)
            for host in a b; do on $host ip route add 224.0.0.0/4 dev e0; done
            """)
    }

    private func serve(_ members: String, on host: String, of network: HostNetwork, in scratch: Scratch)
        async throws
        -> Running
    {
        let path = scratch.file("\(host).json5")
        try "{ listen: 8080, \(members) }".write(toFile: path, atomically: true, encoding: .utf8)
        let service = try network.start(
            host, program: ["env", "XDG_STATE_HOME=\(scratch.path)", Freshet.path, "serve", path])
        try await wait(for: "the service: \(service.errors)", within: 30) {
            service.errors.contains("serving at")
        }
        return service
    }

    private func waitUntilListening(_ receiver: Running) async throws {
        try await wait(for: "the receiver's socket", within: 30) {
            try kernelTable("/proc/\(receiver.identifier)/net/udp").contains(":138C ")
                && kernelTable("/proc/\(receiver.identifier)/net/igmp").contains("01014DEF")
        }
    }

    private static let group = "rtp://239.77.1.1:5004"

    @Test(
        "A file crosses a port of four times its rate without repair: from a command, signed with FEC, and from a channel",
        arguments: ["command", "signed", "channel"])
    func file(sender: String) async throws {
        let scratch = try Scratch()
        let input = try await TestMedia.generated("lecture.mp4")
        let network = try await network(rate: "\(fileSize(input) * 8 / 10 * 4)", queue: "50ms")
        let output = scratch.file("out.ts")
        let recorder = try network.start(
            "b", "record", Self.group, output, "--repair", "off", "--fec", "off", "--stats",
            scratch.file("stats"))
        try await waitUntilListening(recorder)
        let keys = try await StreamKeys()
        let more = sender == "signed" ? ["--sign", keys.key, "--fec", "rlc:10%"] : []
        let source =
            sender == "channel"
            ? try await serve(
                "channels: { a: { source: '\(input)', to: '\(Self.group)' } }", on: "a", of: network,
                in: scratch)
            : try network.start("a", program: [Freshet.path, "send", input, "--to", Self.group] + more)
        let ended = try await recorder.end(within: 60)
        let statistics = try Statistics(scratch.file("stats"))
        let isWhole =
            try await Frames.decodedVideo(of: output)[0].hashes == Frames.decodedVideo(of: input)[0].hashes
        timing {
            #expect(
                statistics["lost"] == 0 && isWhole && ended.complaints.isEmpty, "\(ended) \(source.errors)")
            #expect((1...3).contains(statistics["peakBitsPerSecond"] / Double(fileSize(output) * 8 / 10)))
        }
        withExtendedLifetime(keys) {}
    }

    @Test("Without smoothing, the doctor blames the loss on bursts")
    func doctor() async throws {
        let input = try await TestMedia.generated("lecture.mp4")
        let network = try await network(rate: "\(fileSize(input) * 8 / 10 * 4)", queue: "50ms")
        let sender = try network.start("a", "send", input, "--loop", "--smoothing", "0", "--to", Self.group)
        let report = try await network.start("b", "doctor", Self.group, "--for", "5s").end()
        #expect(
            report.output.contains("with a peak of") && report.output.contains("in bursts"),
            "\(report.output)")
        #expect(!sender.hasEnded)
    }

    /// The log of a site's gateway that has recorded the slides of a publisher, and whether they are whole.
    private func gateway(protocol name: String, settings: String = "", latency: Int = 300, percent: Int = 150)
        async throws -> (
            String, Bool
        )
    {
        let scratch = try Scratch()
        let input = try await TestMedia.generated("slides.flv")
        let network = try await network(rate: "\(fileSize(input) * 8 / 10 * percent / 100)", queue: "100ms")
        let origin = try await serve(
            "publish: { rtmp: 1935, srt: 8890 }, channels: { show: { source: 'publish', 'publish-key': 'k', tree: true, "
                + "\(settings) } }", on: "a", of: network, in: scratch)
        let url = try await origin.joinURLs()[0].replacing(/\/\/[^:]*/, with: "//10.0.0.1")
        let output = scratch.file("site.ts")
        let site = try await serve(
            "channels: { show: { source: '\(url)', latency: \(latency), record: '\(output)' } }", on: "b",
            of: network,
            in: scratch)
        try await waitForOutput(of: network.start("a", "top", url, "--once")) { $0.contains("10.0.0.2") }
        let target =
            name == "rtmp"
            ? ["flv", "rtmp://127.0.0.1/show/k"]
            : ["mpegts", "srt://127.0.0.1:8890?streamid=publish:show:k&linger=5"]
        let words = ["ffmpeg", "-nostdin", "-v", "error", "-re", "-i", input, "-c", "copy", "-f"] + target
        #expect(try await network.start("a", program: words).end(within: 60).status == 0)
        // The comparison decides whether all has come.
        try? await wait(for: "the end", within: 4) { fileSize(output) >= fileSize(input) }
        try await site.stop()
        let sent = try await Frames.decodedVideo(of: input)[0].hashes
        let recorded = try await Frames.decodedVideo(of: output)[0].hashes
        return (site.errors, recorded.starts(with: sent.prefix(270)))
    }

    @Test(
        "A site's gateway gets slides whole on an uplink of 1.5 times their rate", arguments: ["rtmp", "srt"])
    func slides(protocol name: String) async throws {
        let (log, isWhole) = try await gateway(protocol: name)
        timing { #expect(isWhole && !log.contains("lost"), "\(log)") }
    }

    @Test("A gateway whose latency is too short for a link names one that does")
    func latency() async throws {
        let (log, _) = try await gateway(protocol: "rtmp", settings: "smoothing: 0", percent: 200)
        let advised = try #require(log.firstMatch(of: /set latency to (\d+)/).flatMap { Int($0.1) }, "\(log)")
        let (second, isWhole) = try await gateway(
            protocol: "rtmp", settings: "smoothing: 0", latency: advised, percent: 200)
        timing { #expect(isWhole, "\(second)") }
    }

    @Test(
        "A receiver that reads in batches loses no keyframe that is larger than its socket buffer",
        arguments: ["channel", "udpxy", "record", "relay"])
    func batches(receiver: String) async throws {
        let scratch = try Scratch()
        let input = scratch.file("in.ts")
        let made = try await run(
            "ffmpeg",
            ["-nostdin", "-v", "error", "-f", "lavfi", "-i", "color=gray:s=640x360:r=25:d=6,noise=alls=60"]
                + ["-c:v", "libx264", "-preset", "ultrafast", "-qp", "14", "-g", "50", input])
        #expect(made.status == 0)
        let network = try await network(rate: "120mbit", queue: "200ms")
        let source = "udp://239.77.1.1:5004"
        let output = scratch.file("out.ts")
        var processes: [Running] = []
        switch receiver {
        case "record": processes = [try network.start("b", "record", source, output)]
        case "relay":
            processes = [
                try network.start("b", "relay", source, "--batch", "20ms", "--to", "udp://127.0.0.1:6000")
            ]
        default:
            let members =
                "udpxy: { groups: ['239.77.1.1:5004'] }, channels: { \(receiver == "channel" ? "a: '\(source)'" : "") }"
            processes = [try await serve(members, on: "b", of: network, in: scratch)]
            let path = receiver == "channel" ? "a/stream.ts" : "udp/239.77.1.1:5004"
            processes.append(
                try network.start(
                    "b", program: ["curl", "-sN", "-o", output, "http://127.0.0.1:8080/\(path)"]))
        }
        try await waitUntilListening(processes[0])
        let words = ["ffmpeg", "-nostdin", "-v", "error", "-re", "-i", input, "-c", "copy", "-f", "mpegts"]
        #expect(try await network.start("a", program: words + [source + "?pkt_size=1316"]).end().status == 0)
        let table = try kernelTable("/proc/\(processes[0].identifier)/net/udp")
        let drops = table.split(separator: "\n").first { $0.contains(":138C ") }?.split(separator: " ").last
        timing {
            #expect(drops == "0" && !processes[0].errors.contains("rmem_max"), "\(processes[0].errors)")
        }
    }
}
