import Foundation
import TestSupport
import Testing

/// Web servers that close early or restart.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct ReconnectTests {
    /// Starts a web server, which writes the file "ready" when it may be asked.
    private func serve(
        _ media: String, by program: String, at place: Place, _ scratch: Scratch
    ) throws -> Running {
        try Running("python3", ["-c", program, media, "\(place.port)", scratch.file("ready")])
    }

    /// Sends 200,000 bytes of what is asked for, and closes.
    private static let hastyServer = """
        import http.server, sys
        media = open(sys.argv[1], 'rb').read()
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                start = int(self.headers.get('Range', 'bytes=0-').split('=')[1].split('-')[0])
                self.send_response(206)
                self.send_header('Content-Length', len(media) - start)
                self.send_header('Content-Range', f'bytes {start}-{len(media) - 1}/{len(media)}')
                self.end_headers()
                self.wfile.write(media[start:start + 200000])
        server = http.server.HTTPServer(('127.0.0.1', int(sys.argv[2])), Handler)
        open(sys.argv[3], 'w').write('ready')
        server.serve_forever()
        """

    @Test("A web server that closes before the end is asked for the rest")
    func hastyServer() async throws {
        let scratch = try Scratch()
        let place = Place.local()
        let clip = TestMedia.clip("clip.ts")
        let server = try serve(clip, by: ReconnectTests.hastyServer, at: place, scratch)
        try await wait(for: "the server", within: 30) { !scratch.bytes("ready").isEmpty }
        let url = "http://127.0.0.1:\(place.port)/clip.ts"
        let taken = try await Freshet.run("run", "demux input=\(url) ! file path=\(scratch.file("out.ts"))")
        #expect(taken.status == 0, "\(taken)")
        #expect(difference(clip, scratch.file("out.ts")) == nil)
        let once = "demux input=\(url) reconnect=true ! file path=\(scratch.file("once.ts"))"
        #expect(try await Freshet.run("run", once).status == 0, "a file on a server has an end")
        #expect(difference(clip, scratch.file("once.ts")) == nil)
        try await server.stop()
    }

    /// Sends the first half of a file to the first who asks, goes away, comes back, and sends the next the second.
    private static let restartedServer = """
        import socket, sys, time
        media = open(sys.argv[1], 'rb').read()
        half = len(media) // 188 // 2 * 188
        for part in media[:half], media[half:]:
            time.sleep(0.5)
            server = socket.create_server(('127.0.0.1', int(sys.argv[2])))
            open(sys.argv[3], 'w').write('ready')
            client = server.accept()[0]
            server.close()
            client.recv(4096)
            client.sendall(b'HTTP/1.1 200 OK\\r\\nConnection: close\\r\\n\\r\\n' + part)
            client.close()
        """

    @Test("A live source is waited for at the start, and opened again when it has ended")
    func reconnect() async throws {
        let scratch = try Scratch()
        let place = Place.local()
        let clip = TestMedia.clip("clip.ts")
        let server = try serve(clip, by: ReconnectTests.restartedServer, at: place, scratch)
        let input = "demux input=http://127.0.0.1:\(place.port)/ reconnect=true"
        let taker = try Freshet.start("run", "\(input) ! file path=\(scratch.file("out.ts"))")
        #expect(try await server.end(within: 30).status == 0)
        try await wait(for: "all of it", within: 30) { fileSize(scratch.file("out.ts")) >= fileSize(clip) }
        #expect(difference(clip, scratch.file("out.ts")) == nil)
        let ended = try await taker.stop()
        #expect(ended.status == 0)
        #expect(ended.errors.contains("has ended; waiting for it"), "\(ended)")
        #expect(ended.errors.contains("is there again"), "\(ended)")
    }

    @Test("A live source of unknown length ends as it should")
    func unknownLength() async throws {
        let scratch = try Scratch()
        let place = Place.local()
        let clip = TestMedia.clip("clip.ts")
        let server = try serve(clip, by: ReconnectTests.restartedServer, at: place, scratch)
        try await wait(for: "the server", within: 30) { !scratch.bytes("ready").isEmpty }
        let input = "demux input=http://127.0.0.1:\(place.port)/"
        let taken = try await Freshet.run("run", "\(input) ! file path=\(scratch.file("out.ts"))")
        #expect(taken.status == 0 && taken.errors.isEmpty, "\(taken)")
        #expect(scratch.bytes("out.ts").count > 400_000)
        try await server.stop()
    }

    @Test("A file is not waited for")
    func reconnectToFile() async throws {
        let refused = try await Freshet.run(
            "send", TestMedia.clip("clip.ts"), "--reconnect", "--to", "udp://127.0.0.1:9")
        #expect(refused.status == 2)
        #expect(refused.errors.contains("loop plays a file again"), "\(refused)")
    }
}
