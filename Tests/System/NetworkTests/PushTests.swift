import Foundation
import TestSupport
import Testing

/// SRT and RTMP with real peers.
@Suite(.timeLimit(.minutes(10))) struct PushTests {
    private let scratch: Scratch
    private let clip = TestMedia.clip("clip.ts")

    init() throws { scratch = try Scratch() }

    private func tool(_ program: String, _ arguments: String) async throws {
        let ended = try await run(program, arguments.split(separator: " ").map(String.init), within: 60)
        try #require(ended.status == 0, "\(ended)")
    }

    private func makeClip(_ name: String, size: String = "160x120", rate: Int = 48000) async throws -> String
    {
        try await tool(
            "ffmpeg",
            "-v error -f lavfi -i testsrc2=s=\(size):r=25:d=1 -f lavfi -i sine=r=\(rate):d=1 -c:v libx264 "
                + "-preset ultrafast -c:a aac \(scratch.file(name))")
        return scratch.file(name)
    }

    /// FFmpeg as an RTMP server for one connection, which it records in `got.flv`.
    private func startServer(at place: Place) async throws -> Running {
        let server = try Running(
            "ffmpeg",
            ["-v", "error", "-y", "-listen", "1", "-i", place.url("rtmp") + "/live/key", "-c", "copy"]
                + [scratch.file("got.flv")])
        let listening = ":\(String(format: "%04X", place.port)) 00000000:0000 0A"
        try await wait(for: "the server", within: 30) {
            try kernelTable("/proc/net/tcp").contains(listening)
        }
        return server
    }

    private func receivedPictureCount() async throws -> Int {
        let words = "-v quiet -select_streams v -show_entries frame=media_type -of csv=p=0"
        return try await run(
            "ffprobe", words.split(separator: " ").map(String.init) + [scratch.file("got.flv")]
        )
        .output.split(separator: "\n").count { $0.hasPrefix("video") }
    }

    @Test func `one RTMP connection carries a playlist whose sample rate and picture size change`()
        async throws
    {
        let (first, second) = (
            try await makeClip("a.mp4"), try await makeClip("b.mp4", size: "320x240", rate: 44100)
        )
        let place = Place.local()
        let server = try await startServer(at: place)
        let sent = try await Freshet.run(
            "send", first, second, first, "--speed", "3", "--to", place.url("rtmp") + "/live/key")
        #expect(sent.status == 0 && !sent.errors.contains("cannot send"), "\(sent)")
        _ = try await server.end()
        #expect(try await receivedPictureCount() == 75)
    }

    /// Ends TLS in front of a server.
    private static let proxy = """
        import asyncio, ssl, sys
        outer, inner, *identity = sys.argv[1:]
        async def copy(reader, writer):
            while data := await reader.read(65536): writer.write(data)
            writer.close()
        async def serve(reader, writer):
            first = await reader.readexactly(1)
            server = await asyncio.open_connection('127.0.0.1', inner)
            server[1].write(first)
            await asyncio.gather(copy(reader, server[1]), copy(server[0], writer))
        async def main():
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*identity)
            server = await asyncio.start_server(serve, '127.0.0.1', outer, ssl=context)
            print('ready', flush=True)
            await server.serve_forever()
        asyncio.run(main())
        """

    @Test func `an RTMPS server with its own authority needs ca-file or insecure`() async throws {
        let (certificate, key) = (scratch.file("own.pem"), scratch.file("own.key"))
        try await tool(
            "openssl",
            "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=own -addext "
                + "subjectAltName=IP:127.0.0.1 -keyout \(key) -out \(certificate)")
        let (input, outer, inner) = (try await makeClip("a.ts"), Place.local(), Place.local())
        let proxy = try Running(
            "python3", ["-c", Self.proxy, "\(outer.port)", "\(inner.port)", certificate, key])
        try await wait(for: "the proxy", within: 30) { !proxy.output.isEmpty }
        let pipeline = "demux input=\(input) ! packetize ! pace ! push to=\(outer.url("rtmps"))/live/key "
        for (option, words) in [("", "--ca-file FILE"), ("ca-file=\(scratch.file("none"))", "cannot read")] {
            let refused = try await Freshet.run("run", pipeline + option)
            #expect(refused.status == 1 && refused.errors.contains(words), "\(refused)")
        }
        for option in ["ca-file=\(certificate)", "insecure=true"] {
            let server = try await startServer(at: inner)
            let sent = try await Freshet.run("run", pipeline + option)
            #expect(sent.status == 0, "\(sent)")
            _ = try await server.end()
            #expect(try await receivedPictureCount() == 25)
        }

        // A command passes its ca-file on. That may be its input's, so the system's authorities are still trusted.
        let other = scratch.file("other.pem")
        try await tool(
            "openssl",
            "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=other "
                + "-keyout \(other).key -out \(other)"
        )
        let send = [Freshet.path, "send", input, "--to", "\(outer.url("rtmps"))/live/key", "--ca-file"]
        let script = "mount --bind \(certificate) /etc/ssl/certs/ca-certificates.crt && exec \"$@\""
        for words in [
            send + [certificate],
            ["unshare", "--map-root-user", "--mount", "sh", "-c", script, "sh"] + send + [other],
        ] {
            let server = try await startServer(at: inner)
            let sent = try await run(words[0], Array(words.dropFirst()), within: 60)
            #expect(sent.status == 0, "\(sent)")
            _ = try await server.end()
        }
        try await proxy.stop(SIGTERM)
    }

    @Test func `a listening input reports a wrong passphrase once, and takes the next caller`() async throws {
        let place = Place.local()
        let recorder = try await Freshet.startReceiver(
            "record", place.url("srt", "mode=listener&passphrase=0123456789"), scratch.file("out.ts"),
            "--timeout", "60", listeningOn: place)
        let input = try await makeClip("a.ts")
        let refused = try await Freshet.run("send", input, "--to", place.url("srt", "passphrase=9876543210"))
        #expect(refused.status == 1 && refused.errors.contains("the passphrases differ"), "\(refused)")
        try await wait(for: "the notice") { recorder.errors.contains("a caller was refused") }
        let sent = try await Freshet.run("send", input, "--to", place.url("srt", "passphrase=0123456789"))
        let recorded = try await recorder.end()
        #expect(sent.status == 0 && recorded.status == 0 && !scratch.bytes("out.ts").isEmpty, "\(recorded)")
        #expect(recorded.errorLines.count { $0.contains("refused") } == 1, "\(recorded)")
        #expect(!(refused.errors + recorded.errors).contains("SRT:"), "\(refused) \(recorded)")
    }

    @Test func `an input reports packets that it cannot decrypt`() async throws {
        let (place, options) = (Place.local(), "enforced_encryption=0&passphrase=012345678")
        let recorder = try await Freshet.startReceiver(
            "record", place.url("srt", "mode=listener&\(options)A"), scratch.file("out.ts"), "--timeout", "0",
            listeningOn: place)
        let sender = try Freshet.start("send", clip, "--loop", "--to", place.url("srt", "\(options)B"))
        try await wait(for: "the notice", within: 60) { recorder.errors.contains("cannot be decrypted") }
        try await sender.stop()
        #expect(try await !recorder.stop().errors.contains("SRT:"))
    }

    /// A name server that says "no such name" to its first `argv[1]` queries and then stays silent.
    private static let nameServer = """
        import socket, sys
        server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        server.bind(('127.0.0.1', 53))
        print('ready', flush=True)
        for number in range(1000):
            query, client = server.recvfrom(512)
            if number < int(sys.argv[1]): server.sendto(query[:2] + b'\\x81\\x83' + query[4:], client)
            else: print('silent', flush=True)
        """

    @Test(arguments: ["srt://peer.invalid:9000", "rtmp://peer.invalid/live/key"])
    func `a name is looked up at each attempt, and a stop does not wait for a lookup`(url: String)
        async throws
    {
        let network = try await Namespace()
        let server = try network.start("python3", ["-c", Self.nameServer, "8"])
        try await wait(for: "the name server", within: 30) { !server.output.isEmpty }
        // One lookup takes 150 s.
        try "nameserver 127.0.0.1\nsearch .\noptions timeout:30 attempts:5\n".write(
            toFile: scratch.file("resolv.conf"), atomically: true, encoding: .utf8)
        let script = #"mount --bind "$0" /etc/resolv.conf && exec "$@""#
        let sender = try network.start(
            "unshare",
            [
                "-m", "sh", "-c", script, scratch.file("resolv.conf"), Freshet.path, "send", clip, "--loop",
                "--to", url,
            ])
        try await wait(for: "a lookup that hangs", within: 60) { server.output.contains("silent") }
        let ended = try await sender.stop(within: 25)
        #expect(ended.status == 0, "\(ended)")
        #expect(ended.errorLines.count { $0.contains("cannot look up peer.invalid") } == 1, "\(ended)")
        try await server.stop(SIGTERM)
    }
}
