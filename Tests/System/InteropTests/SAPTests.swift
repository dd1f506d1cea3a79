import Foundation
import TestSupport
import Testing

/// Announcements between Freshet, FFmpeg and VLC. SAP has fixed groups, so each test has a network of its own.
@Suite(.timeLimit(.minutes(5)))
struct SAPTests {
    private let ffmpeg = ["-hide_banner", "-nostdin", "-loglevel", "error"]

    /// Returns when `program` waits for announcements: it has a second epoll descriptor only then.
    private func awaitListener(_ program: Running) async throws {
        let folder = "/proc/\(program.identifier)/fd/"
        try await wait(for: "the sockets of \(program.command)", within: 30) {
            ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).count {
                (try? FileManager.default.destinationOfSymbolicLink(atPath: folder + $0))?.contains(
                    "eventpoll") == true
            } == 2
        }
    }

    @Test("FFmpeg finds and decodes an announced stream, VLC lists it, and its end deletes it")
    func peersFind() async throws {
        try await Turnstile.shared.pass {
            let network = try await Namespace()
            let list = try network.start(Freshet.path, ["list", "--json", "--duration", "100"])
            try await awaitListener(list)
            let player = try network.start(
                "ffmpeg",
                ffmpeg + ["-i", "sap://239.255.255.255", "-an", "-frames:v", "5", "-f", "framemd5", "-"])
            let vlc = try network.startAsUser("cvlc", ["-vv", "--no-dbus", "--services-discovery", "sap"])
            // One track only: of two, FFmpeg's SAP input does not always recognise the first.
            let sender = try network.start(
                Freshet.path,
                [
                    "send", TestMedia.clip("clip.ts"), "--loop", "--streams", "v:0", "--announce",
                    "Evening news", "--to",
                    "rtp://239.255.1.1:5004",
                ])
            let played = try await player.end(within: 60)
            #expect(
                played.status == 0 && played.output.split(separator: "\n").count { $0.hasPrefix("0,") } == 5,
                "\(played)")
            try await wait(for: "the stream in VLC's playlist", within: 30) {
                vlc.errors.contains("adding: Evening news")
            }
            try await sender.stop()
            let listed = try await list.stop()
            #expect(listed.status == 0 && listed.output == "[]\n", "\(listed)")
        }
    }

    @Test("list shows FFmpeg's stream, a group and a tree without its token, and sap: opens what is MPEG-TS")
    func freshetFinds() async throws {
        try await Turnstile.shared.pass {
            let (scratch, network) = (try Scratch(), try await Namespace())
            let clip = TestMedia.clip("clip.ts")
            let lists = try [[], ["--json"], ["--m3u"]].map {
                try network.start(Freshet.path, ["list", "--duration", "100"] + $0)
            }
            func record(_ source: String, _ name: String) throws -> Running {
                try network.start(
                    Freshet.path,
                    ["record", source, scratch.file(name), "--duration", "1s", "--timeout", "40"])
            }
            let recorders = [
                try record("sap:CLIP", "a.ts"), try record("sap:show?token=open-sesame", "b.ts"),
            ]
            let refused = try record("sap:No%20Name", "c.ts")
            for list in lists { try await awaitListener(list) }
            let sound = [
                "-re", "-f", "lavfi", "-i", "sine", "-c:a", "mp2", "-f", "sap", "sap://239.77.3.3:5004",
            ]
            let hostile = """
                import socket, time
                text = b"v=0\\ns=\\x1b[2J\\xc2\\x9b\\"\\nc=IN IP4 239.77.4.4\\n"
                text += b"a=x-freshet:file:///etc/passwd\\nm=video 1234 udp mpeg\\n"
                s = socket.socket(type=socket.SOCK_DGRAM)
                for _ in range(400):
                    s.sendto(b"\\x20\\0\\0\\1\\0\\0\\0\\0" + text, ("224.2.127.254", 9875))
                    print("sent", flush=True)
                    time.sleep(0.25)
                """
            let tree = ["--name", "show", "--token", "open-sesame", "--announce"]
            let senders = [
                try network.start(
                    Freshet.path, ["send", "--announce", clip, "--loop", "--to", "rtp://239.77.1.1:5004"]),
                try network.start(
                    "env", ["XDG_STATE_HOME=" + scratch.path, Freshet.path, "send", clip, "--loop"] + tree),
                try network.start("ffmpeg", ffmpeg + sound), try network.start("python3", ["-c", hostile]),
            ]
            for recorder in recorders {
                let outcome = try await recorder.end(within: 60)
                #expect(outcome.status == 0, "\(outcome)")
            }
            #expect(scratch.bytes("a.ts").count > 10_000 && scratch.bytes("b.ts").count > 10_000)
            let refusal = try await refused.end(within: 60)
            #expect(refusal.status == 1 && refusal.errors.contains("not MPEG-TS"), "\(refusal)")
            try await wait(for: "the hostile announcement", within: 60) { senders[3].output.contains("sent") }
            try await check(
                table: lists[0].stop().output, json: lists[1].stop().output, playlist: lists[2].stop().output)
            for sender in senders { sender.signal(SIGTERM) }
        }
    }

    private func check(table: String, json: String, playlist: String) throws {
        let streams = try #require(
            try JSONSerialization.jsonObject(with: Data(json.utf8)) as? [[String: String]])
        #expect(streams.map { $0["title"] } == ["\u{1B}[2J\u{9B}\"", "clip", "No Name", "show"])
        let urls = streams.compactMap { $0["url"] }
        #expect(
            urls.prefix(3) == ["udp://239.77.4.4:1234", "rtp://239.77.1.1:5004", "rtp://239.77.3.3:5004"])
        #expect(urls.last?.contains(":7400/show?pin=") == true && urls.allSatisfy(table.contains))
        let entries = [
            #"#EXTINF:-1,\u001B[2J\u009B""#, "udp://@239.77.4.4:1234", "#EXTINF:-1,clip",
            "rtp://@239.77.1.1:5004",
        ]
        #expect(playlist == (["#EXTM3U"] + entries + [""]).joined(separator: "\n"))
        #expect(![table, json].contains { $0.contains("\u{1B}") || $0.contains("\u{9B}") })
    }

    @Test(
        "No token is on the wire, a signed group is announced with its signer, and a missing title is an error"
    )
    func wire() async throws {
        let (scratch, network) = (try Scratch(), try await Namespace())
        let missing = try network.start(Freshet.path, ["watch", "sap:nothing", "--timeout", "1"])
        let capture = """
            import socket
            s = socket.socket(type=socket.SOCK_DGRAM)
            s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            s.bind(("239.255.255.255", 9875))
            s.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton("239.255.255.255") + bytes(4))
            print("ready", flush=True)
            for _ in range(100): print(s.recv(2000)[24:].decode(), flush=True)
            """
        let listener = try network.start("python3", ["-c", capture])
        let signer = try await Freshet.run("keys", scratch.file("show")).output.trimmingCharacters(
            in: .newlines)
        try await wait(for: "the capture") { listener.output.contains("ready") }
        let send = [
            "XDG_STATE_HOME=" + scratch.path, Freshet.path, "send", TestMedia.clip("clip.ts"), "--announce",
        ]
        let senders = try [
            ["--name", "show", "--token", "open-sesame"], ["--to", "rtp://239.255.1.1:5004"],
        ].map {
            try network.start("env", send + ["--sign", scratch.file("show.key")] + $0)
        }
        try await wait(for: "both announcements", within: 30) {
            ["&\(signer)\r\n", "x-freshet:rtp://239.255.1.1:5004?\(signer)\r\n"].allSatisfy(
                listener.output.contains)
        }
        #expect(!["open-sesame", "token=", "source="].contains(where: listener.output.contains))
        for sender in senders { sender.signal(SIGINT) }
        let outcome = try await missing.end()
        #expect(
            outcome.status == 1 && outcome.errors.contains("no stream is announced as 'nothing'"),
            "\(outcome)")
    }

    @Test("A service announces its channels by their titles, and deletes them when it stops")
    func service() async throws {
        let (scratch, network) = (try Scratch(), try await Namespace())
        let text = """
            { channels: {
              one: { source: "\(TestMedia.clip("clip.ts"))", loop: true, to: "rtp://239.77.1.1:5004",
                title: "First", announce: true },
              two: { source: "rtp://239.77.1.1:5004", to: "udp://239.77.1.2:5004", announce: "Second" },
              three: { source: "rtp://239.77.1.1:5004", to: "udp://239.77.1.3:5004", announce: false },
            } }
            """
        try Data(text.utf8).write(to: URL(fileURLWithPath: scratch.file("service.json5")))
        let lists = try (0..<2).map { _ in
            try network.start(Freshet.path, ["list", "--m3u", "--duration", "100"])
        }
        for list in lists { try await awaitListener(list) }
        let recorders = try ["First", "Second"].map {
            try network.start(
                Freshet.path, ["record", "sap:" + $0, scratch.file($0 + ".ts"), "--duration", "0.5s"])
        }
        let service = try network.start(Freshet.path, ["serve", scratch.file("service.json5")])
        for recorder in recorders {
            let outcome = try await recorder.end(within: 60)
            #expect(outcome.status == 0, "\(outcome) \(service.errors)")
        }
        let titles = try await lists[0].stop().output.split(separator: "\n").filter {
            $0.hasPrefix("#EXTINF")
        }
        #expect(titles == ["#EXTINF:-1,First", "#EXTINF:-1,Second"])
        try await service.stop()
        #expect(try await lists[1].stop().output == "#EXTM3U\n")
    }
}
