import Foundation
import TestSupport
import Testing

/// Inputs from servers: certificates, timeouts and normal ends.
@Suite(.timeLimit(.minutes(15)))
struct ServerInputTests {
    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    /// Serves a folder, over TLS where a certificate and its key are given.
    private static let webServer = """
        import functools, http.server, ssl, sys
        folder, port, *identity = sys.argv[1:]
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=folder)
        server = http.server.ThreadingHTTPServer(('127.0.0.1', int(port)), handler)
        if identity:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*identity)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        print('ready', flush=True)
        server.serve_forever()
        """

    private func serve(_ identity: String? = nil) async throws -> (server: Running, url: String) {
        let port = Place.local().port
        let files = identity.map { [scratch.file("\($0).pem"), scratch.file("\($0).key")] } ?? []
        let server = try Running("python3", ["-c", Self.webServer, scratch.path, "\(port)"] + files)
        try await wait(for: "the server") { !server.output.isEmpty }
        return (server, "\(identity == nil ? "http" : "https")://127.0.0.1:\(port)")
    }

    private func tool(_ program: String, _ arguments: String) async throws {
        let ended = try await run(program, arguments.split(separator: " ").map(String.init), within: 60)
        try #require(ended.status == 0, "\(ended)")
    }

    private func makeCertificate(_ name: String, for host: String) async throws {
        try await tool(
            "openssl",
            "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=\(name) -addext "
                + "subjectAltName=\(host) -keyout \(scratch.file("\(name).key")) -out \(scratch.file("\(name).pem"))"
        )
    }

    private func write(_ name: String, _ text: String) throws {
        try Data(text.utf8).write(to: URL(fileURLWithPath: scratch.file(name)))
    }

    private func makeClip(_ name: String, seconds: Int) async throws -> String {
        try await tool(
            "ffmpeg",
            "-v error -f lavfi -i testsrc2=s=160x120:r=25:d=\(seconds) -c:v libx264 -preset ultrafast -g 25 "
                + scratch.file(name))
        return scratch.file(name)
    }

    private func pictureCount(_ name: String) async throws -> Int {
        try await Frames.decodedVideo(of: scratch.file(name)).first?.hashes.count ?? 0
    }

    @Test("An HTTPS server's certificate is verified, also for the segments of a playlist")
    func certificates() async throws {
        try await makeCertificate("own", for: "IP:127.0.0.1")
        try await makeCertificate("other", for: "DNS:other.invalid")
        let clip = try await makeClip("in.ts", seconds: 1)
        let (own, other) = (try await serve("own"), try await serve("other"))
        func record(_ url: String, _ options: String...) async throws -> Outcome {
            try await Running(Freshet.path, ["record", url, scratch.file("out.ts")] + options).end()
        }
        let refusals = [
            try await record(own.url + "/in.ts"),
            try await record(other.url + "/in.ts", "--ca-file", scratch.file("other.pem")),
        ]
        for refused in refusals {
            #expect(refused.status == 1 && refused.errorLines.count == 1, "\(refused)")
            #expect(refused.errors.contains("--ca-file") && scratch.bytes("out.ts").isEmpty, "\(refused)")
        }
        #expect(try await record(other.url + "/in.ts", "--insecure").status == 0)
        #expect(difference(clip, scratch.file("out.ts")) == nil)
        for (server, status) in [(own, Int32(0)), (other, 1)] {
            try write(
                "a.m3u8",
                "#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXTINF:1,\n\(server.url)/in.ts\n#EXT-X-ENDLIST\n")
            let ended = try await record(own.url + "/a.m3u8", "--ca-file", scratch.file("own.pem"))
            #expect(ended.status == status, "\(ended)")
        }
        for server in [own, other] { try await server.server.stop(SIGTERM) }
    }

    @Test("RTMP that is probed for longer than the timeout is recorded whole, and its close is a normal end")
    func rtmp() async throws {
        try await Turnstile.shared.pass {
            let clip = try await makeClip("in.flv", seconds: 4)
            let port = Place.local().port
            let url = "rtmp://127.0.0.1:\(port)/live/a"
            let server = try Running(
                "ffmpeg", ["-v", "quiet", "-re", "-i", clip, "-c", "copy", "-f", "flv", "-listen", "1", url])
            let listening = ":\(String(format: "%04X", port)) 00000000:0000 0A"
            try await wait(for: "the server") {
                (try? kernelTable("/proc/net/tcp"))?.contains(listening) == true
            }
            let ended = try await Freshet.run("record", url, scratch.file("out.mkv"), "--timeout", "2s")
            #expect(ended.status == 0 && ended.complaints.isEmpty, "\(ended)")
            #expect(try await pictureCount("out.mkv") == 100)
            _ = try await server.end()
        }
    }

    @Test("A session description with a byte order mark is read from a server, and silence ends it")
    func sessionDescription() async throws {
        try await Turnstile.shared.pass {
            let (clip, place) = (try await makeClip("in.mp4", seconds: 1), Place.local())
            try write(
                "a.sdp",
                "\u{FEFF}v=0\r\no=- 0 0 IN IP4 127.0.0.1\r\ns=Camera\r\nc=IN IP4 127.0.0.1\r\nt=0 0\r\n"
                    + "m=video \(place.port) RTP/AVP 96\r\na=rtpmap:96 H264/90000\r\na=fmtp:96 packetization-mode=1\r\n"
            )
            let (server, url) = try await serve()
            let recorder = try await Freshet.startReceiver(
                "record", url + "/a.sdp", scratch.file("out.mkv"), "--timeout", "4s", listeningOn: place)
            try await tool(
                "ffmpeg",
                "-v error -re -i \(clip) -c copy -bsf:v h264_mp4toannexb -f rtp rtp://127.0.0.1:\(place.port)"
            )
            let ended = try await recorder.end()
            #expect(ended.errors.contains("nothing came for 4000 ms"), "\(ended)")
            #expect(try await pictureCount("out.mkv") >= 24)
            try await server.stop(SIGTERM)
        }
    }

    @Test("A playlist on a server and a file that needs transcoding are sent in turn")
    func playlistAndTranscoding() async throws {
        try await Turnstile.shared.pass {
            _ = try await makeClip("one.mkv", seconds: 1)
            let (webm, place) = (scratch.file("two, too.webm"), Place.group())
            let making = ["-v", "error", "-i", scratch.file("one.mkv"), "-c:v", "libvpx", webm]
            try #require(try await run("ffmpeg", making).status == 0)
            try write("a.m3u", "#EXTM3U\none.mkv\none.mkv\n")
            let (server, url) = try await serve()
            let refused = try await Freshet.run("send", webm, "--transcode", "off", "--to", place.url())
            #expect(refused.status == 1 && refused.errors.contains("cannot carry vp8 video"), "\(refused)")
            let recorder = try await Freshet.startReceiver(
                "record", place.url(), scratch.file("out.ts"), listeningOn: place)
            let sent = try await Freshet.run(
                "send", url + "/a.m3u", webm, "--speed", "2", "--to", place.url())
            #expect(sent.status == 0 && sent.errors.contains("transcoding vp8 video to h264"), "\(sent)")
            #expect(try await recorder.end().status == 0)
            #expect(try await pictureCount("out.ts") == 75)
            try await server.stop(SIGTERM)
        }
    }
}
