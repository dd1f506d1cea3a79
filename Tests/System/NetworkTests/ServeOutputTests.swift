import Foundation
import TestSupport
import Testing

/// The outputs of a channel fail alone and show it; what the service tells of sources, loss and keys.
@Suite struct ServeOutputTests {
    private typealias Object = [String: Any]

    private let clip = TestMedia.clip("clip.ts")
    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    private func output(_ id: String, of channel: Object) -> Object {
        (channel["outputs"] as? [Object])?.first { $0["id"] as? String == id } ?? [:]
    }

    private func state(_ id: String, of channel: Object) -> String? {
        output(id, of: channel)["state"] as? String
    }

    private func write(_ text: String, to name: String) throws {
        try text.write(toFile: scratch.file(name), atomically: false, encoding: .utf8)
    }

    @Test func `retention goes on while a channel is idle, and follows its new name`() async throws {
        let files = ["001.ts", "002.ts"].map(scratch.file)
        for (path, days) in zip(files, [9.0, 1]) {
            try "old".write(toFile: path, atomically: false, encoding: .utf8)
            try FileManager.default.setAttributes(
                [.modificationDate: Date(timeIntervalSinceNow: -days * 86_400)], ofItemAtPath: path)
        }
        try write(
            "file,start,duration,bytes\n" + files.map { "\($0),0,600,3\n" }.joined(), to: "door-index.csv")
        let served = try await Served(
            """
            channels: { gate: { source: "\(Place.group().url())", "on-demand": true,
              record: "\(scratch.file("%03d.ts"))", segment: "10min", keep: "1w" } }
            """, in: scratch)
        try await wait(for: "the old file to go", within: 60) {
            !FileManager.default.fileExists(atPath: files[0])
        }
        #expect(
            fileSize(files[1]) == 3 && served.process.errors.contains("records only while somebody watches"))
        try await served.process.stop()
    }

    @Test func `outputs fail and return while another receives every packet`() async throws {
        let (source, sink, dead) = (Place.group(), Place.local(), Place.local())
        try write("in the way", to: "folder")
        let served = try await Served(
            """
            channels: { a: { source: "\(source.url())", latency: 1000, record: "\(scratch.file("folder/a.ts"))",
              to: ["\(sink.url())", "rtp://239.77.9.9:5004?interface=missing0", "rtmp://127.0.0.1:\(dead.port)/live/HIDE"],
            } }
            """, in: scratch)
        let receiver = try Freshet.start("record", sink.url(), scratch.file("got.ts"), "--latency", "1000")
        try await sink.isHeard(by: receiver)
        try await source.isHeard(by: served.process)
        let sender = try Freshet.start("send", clip, "--loop", "--to", source.url())
        let failing = try await served.channel("a") { channel in
            channel["state"] as? String == "degraded" && state("rtmp", of: channel) == "failed"
                && output("record", of: channel)["failures"] as? Int ?? 0 >= 2
        }
        #expect(
            ["http", "rtp", "rtp-2", "record"].map { state($0, of: failing) } == [
                "running", "running", "failed", "failed",
            ])
        #expect((output("rtmp", of: failing)["error"] as? String)?.contains("refused") == true, "\(failing)")
        #expect(output("rtp", of: failing)["bytes"] as? Int ?? 0 > 0 && !"\(failing)".contains("HIDE"))
        let metrics = try await served.request("/metrics").body
        for line in [
            "output_up{channel=\"a\",output=\"rtmp\"} 0", "output_up{channel=\"a\",output=\"rtp\"} 1",
            "channel_up{channel=\"a\"} 0",
        ] {
            #expect(metrics.contains("freshet_\(line)\n"))
        }

        try FileManager.default.removeItem(atPath: scratch.file("folder"))
        let recovered = try await served.channel("a") { state("record", of: $0) == "running" }
        #expect(recovered["restarts"] as? Int == 0 && fileSize(scratch.file("folder/a.ts")) > 0)
        try await sender.stop()
        let log = try await served.process.stop().errors
        #expect(
            log.ranges(of: "output record has failed").count == 1 && log.ranges(of: "refused").count == 1,
            "\(log)")
        #expect(log.contains("output record works again") && log.ranges(of: "started").count == 1)
        #expect(try await receiver.end().status == 0)
        let (sent, got) = (try Data(contentsOf: URL(fileURLWithPath: clip)), scratch.bytes("got.ts"))
        // The second round has other timestamps.
        #expect(got.count > sent.count / 4 && got.prefix(sent.count) == sent.prefix(got.count))
    }

    @Test func `a name that is not answered holds up nothing, and is looked up again`() async throws {
        // The service has a network and a resolver of its own. Reading its hosts file waits for a writer.
        #expect(mkfifo(scratch.file("hosts"), 0o600) == 0)
        try write("hosts: files\n", to: "nsswitch.conf")
        let script =
            "mount --bind \(scratch.file("hosts")) /etc/hosts && "
            + "mount --bind \(scratch.file("nsswitch.conf")) /etc/nsswitch.conf && exec \"$@\""
        let (sink, other) = (Place.local(), Place.local())
        let served = try await Served(
            """
            channels: { a: { source: "\(clip)", loop: true, to: ["rtp://decoder.test:\(sink.port)", "\(other.url())"] },
              b: "rtp://camera.test:5004", c: { source: "\(clip)", loop: true } }
            """, in: scratch, launcher: ["unshare", "--map-root-user", "--mount", "sh", "-c", script, "sh"])
        try await served.channel("c", is: "running")
        let waiting = try await served.channel("a") { output("rtp-2", of: $0)["bytes"] as? Int ?? 0 > 0 }
        #expect(state("rtp", of: waiting) == "starting")

        // Each lookup now finds nothing.
        let answering = try Running(
            "sh", ["-c", "for n in $(seq 600); do : > \(scratch.file("hosts")); sleep 0.1; done"])
        try await served.channel("b", is: "failed")
        let failed = try await served.channel("a", is: "degraded")
        #expect((failed["error"] as? String)?.contains("decoder.test") == true)

        try write("127.0.0.1 decoder.test\n", to: "known")
        let mount = ["mount", "--bind", scratch.file("known"), "/etc/hosts"]
        let entry = [
            "--target", "\(served.process.identifier)", "--user", "--mount", "--preserve-credentials",
        ]
        #expect(try await run("nsenter", entry + mount).status == 0)
        let found = try await served.channel("a", is: "running")
        #expect(found["restarts"] as? Int == 0 && output("rtp", of: found)["bytes"] as? Int ?? 0 > 0)
        try await answering.stop(SIGTERM)
        #expect(try await served.process.stop().status == 0)
    }

    @Test func `a destination without a route and a tree without its coordinator have failed`() async throws {
        let network = try await Namespace()
        let tree = "freshet://127.0.0.1:7400/a?pin=\(String(repeating: "A", count: 43))"
        try write(
            "{ channels: { a: { source: '\(clip)', loop: true, "
                + "to: ['rtp://127.0.0.1:6000', 'udp://192.0.2.7:6000', '\(tree)'] } } }",
            to: "service.json5")
        let service = try network.start(Freshet.path, ["serve", scratch.file("service.json5")])
        // Nobody listens at the first, which is no failure.
        let expected = [("rtp", "running"), ("udp", "failed"), ("tree", "failed")].map {
            "freshet_output_state{channel=\"a\",output=\"\($0)\",state=\"\($1)\"} 1"
        }
        var metrics = ""
        for _ in 0..<150 where !expected.allSatisfy(metrics.contains) {
            try await Task.sleep(for: .milliseconds(200))
            metrics = try await network.start("curl", ["-s", "http://127.0.0.1:8080/metrics"]).end().output
        }
        #expect(expected.filter { !metrics.contains($0) } == [], "\(service.errors)")
        #expect(try await service.stop().status == 0)
    }

    @Test func `a file ends once, with the error of its output, and its group is announced without its tree`()
        async throws
    {
        let network = try await Namespace()
        let rules =
            "add table inet t; add chain inet t c { type filter hook output priority 0; }; "
            + "add rule inet t c udp dport 6000 drop"
        #expect(try await network.start("nft", [rules]).end().status == 0)
        try write(
            """
            { hook: 'echo "$FRESHET_CHANNEL $FRESHET_EVENT $FRESHET_ERROR" >> \(scratch.file("events"))', channels: {
              a: { source: '\(clip)', speed: 2, to: 'udp://127.0.0.1:6000' },
              b: { source: '\(clip)', loop: true, to: 'rtp://239.255.1.1:5004', tree: true,
                listen: '127.0.0.1:8080', announce: true } } }
            """, to: "service.json5")
        let service = try network.start(
            "env", ["XDG_STATE_HOME=\(scratch.path)", Freshet.path, "serve", scratch.file("service.json5")])
        let viewer = try network.start(
            Freshet.path, ["record", "sap:b", scratch.file("b.ts"), "--duration", "1", "--timeout", "30"])
        #expect(try await viewer.end(within: 60).status == 0 && fileSize(scratch.file("b.ts")) > 0)
        try await wait(for: "the end: \(service.errors)", within: 60) { service.errors.contains("[a] ended") }
        let log = try await service.stop().errors
        #expect(log.contains("[b] output tree has failed") && !log.contains("restarting"), "\(log)")
        #expect(scratch.text("events").contains("a stop cannot send to udp://127.0.0.1:6000"))
    }

    @Test func `a full cache, a missing key and a broken playlist show, each with one line`() async throws {
        try FileManager.default.createDirectory(
            atPath: scratch.file("disk"), withIntermediateDirectories: true)
        try FileManager.default.createDirectory(
            atPath: scratch.file("api"), withIntermediateDirectories: true)
        try Data(contentsOf: URL(fileURLWithPath: clip)).prefix(188 * 1200).write(
            to: URL(fileURLWithPath: scratch.file("api/a.ts")))
        try write("a.ts\n\(clip)\n", to: "api/list.m3u")
        let script = "mount -t tmpfs -o size=64k tmpfs \(scratch.file("disk")) && exec \"$@\""
        let served = try await Served(
            """
            api: { token: "api-token", folders: "\(scratch.file("api"))" }, channels: {
              a: { source: "\(clip)", loop: true, tree: true, listen: "127.0.0.1:\(Place.local().port)",
                cache: "\(scratch.file("disk/c"))" },
              b: { source: "\(clip)", loop: true, to: "\(Place.local().url())", sign: "\(scratch.file("missing.key"))" } }
            """, in: scratch, launcher: ["unshare", "--map-root-user", "--mount", "sh", "-c", script, "sh"])
        let put = try await served.request(
            "/api/channels/c", "-X", "PUT", "-H", "Authorization: Bearer api-token", "-d",
            "{ source: 'list.m3u' }")
        #expect(put.status == 201)
        let full = try await served.channel("a", is: "degraded")
        #expect(state("cache", of: full) == "failed" && state("tree", of: full) == "running")
        #expect(state("rtp", of: try await served.channel("b", is: "degraded")) == "failed")
        try await served.channel("c") { $0["restarts"] as? Int ?? 0 >= 2 }
        let log = try await served.process.stop().errors
        #expect(["error [b]", "error [c]"].map { log.ranges(of: $0).count } == [1, 1], "\(log)")
    }

    @Test func `relays without the secret are healthy, and pass the stream on encrypted`() async throws {
        let (keys, sink) = (try await StreamKeys(), Place.local())
        let tree = try await TreeSource(clip, ["--loop", "--sign", keys.key, "--encrypt", keys.secret])
        let served = try await Served(
            """
            channels: { relay: { source: "\(tree.url)", to: "\(sink.url())" }, member: "\(tree.url)",
              asked: { source: "\(tree.url)", http: true } }
            """, in: scratch)
        for name in ["relay", "member"] {
            let channel = try await served.channel(name) { state("http", of: $0) == "unavailable" }
            #expect(channel["error"] as? String == "" && channel["restarts"] as? Int == 0)
            try await served.channel(name, is: "running")
        }
        try await served.channel("asked", is: "degraded")
        let answer = try await served.request("/relay/stream.ts")
        #expect(answer.status == 503 && answer.body.contains("encrypted"))
        let url = sink.url("rtp", keys.signer)
        let viewer = try await Freshet.run(
            "record", url, scratch.file("a.ts"), "--duration", "1", "--secret", keys.secret)
        #expect(viewer.status == 0 && fileSize(scratch.file("a.ts")) > 0, "\(viewer)")
        #expect(try await served.process.stop().status == 0)
        try await tree.process.stop()
    }

    @Test func `loss is logged, and hooks are told of a source that goes and returns`() async throws {
        let group = Place.group()
        let served = try await Served(
            """
            hook: 'echo $FRESHET_EVENT >> \(scratch.file("events"))',
            channels: { a: { source: "\(group.url())", repair: "off" } }
            """, in: scratch)
        let stages =
            "demux input=\(clip) loop=true ! packetize ! pace ! impair loss=20% ! udp-send to=\(group.url())"
        let first = try Freshet.start("run", stages)
        try await wait(for: "a line about loss", within: 30) { served.process.errors.contains(" lost") }
        try await served.channel("a", is: "running")
        try await first.stop()
        try await wait(for: "the source to go", within: 30) {
            scratch.text("events").hasSuffix("source-lost\n")
        }
        let second = try Freshet.start("run", stages)
        try await wait(for: "its return", within: 30) {
            scratch.text("events").hasSuffix("source-returned\n")
        }
        #expect(try await served.process.stop().status == 0)
        try await second.stop()
        #expect(scratch.text("events") == "start\nsource-lost\nsource-returned\nstop\n")
    }

    @Test func `a reload takes a changed token file, and leaves other channels alone`() async throws {
        try write("first-token", to: "token")
        try write("other-token", to: "other")
        let members = [("a", "token"), ("b", "other")].map { name, file in
            "\(name): { source: '\(clip)', loop: true, tree: true, listen: '127.0.0.1:\(Place.local().port)', "
                + "'token-file': '\(scratch.file(file))' }"
        }
        let file = "channels: { \(members.joined(separator: ", ")) }"
        let served = try await Served(file, in: scratch)
        let join = try #require(try await served.channel("a", is: "running")["join"] as? String)
        try await served.channel("b", is: "running")
        let earlier = try Freshet.start(
            "record", join.replacing("***", with: "first-token"), scratch.file("a.ts"), "--stay")
        try await wait(for: "the first viewer", within: 30) { fileSize(scratch.file("a.ts")) > 0 }
        try write("second-token", to: "token")
        try write("other-token", to: "other")
        try await served.reload(file, until: "0 added, 1 changed")
        try await wait(for: "the new tree", within: 30) {
            served.process.errors.ranges(of: "join with").count == 3
        }
        for (token, status) in [("first-token", 1), ("second-token", 0)] {
            let url = join.replacing("***", with: token)
            let viewer = try await Freshet.run("record", url, scratch.file("\(token).ts"), "--duration", "1")
            #expect(viewer.status == status, "\(viewer)")
        }
        try await wait(for: "its refusal: \(earlier.errors)", within: 30) { earlier.errors.contains("token") }
        try await earlier.stop()
        try FileManager.default.removeItem(atPath: scratch.file("other"))
        try await served.reload(file, until: "channel b: ")
        #expect(served.process.errors.ranges(of: "has changed; restarting").count == 1)
        #expect(try await served.process.stop().status == 0)
    }
}
