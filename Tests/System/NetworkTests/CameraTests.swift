import Foundation
import TestSupport
import Testing

/// RTSP cameras.
@Suite(.timeLimit(.minutes(10)))
struct CameraTests {
    private let scratch: Scratch
    private let url: String
    private let port = Place.local().port

    init() throws {
        scratch = try Scratch()
        url = "rtsp://127.0.0.1:\(port)/"
    }

    /// A camera with two G.711 tracks, which prints the transport and the User-Agent of each session. It answers a
    /// request for TCP with the given status. By UDP it leaves out three packets. In its first session the second track
    /// stops after the given number of packets.
    private static let program = #"""
        import re, socket, struct, sys, threading, time
        port, status, count = map(int, sys.argv[1:])
        sdp = 'v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=a\r\nc=IN IP4 0.0.0.0\r\nt=0 0\r\n'
        sdp += ''.join(f'm=audio 0 RTP/AVP 0\r\na=control:{track}\r\n' for track in (0, 1))
        def play(link, ports, visit):
            udp = socket.socket(type=socket.SOCK_DGRAM)
            for n in range(3000):
                for track in (0, 1) if visit or n < count else (0,):
                    packet = struct.pack('>BBHII', 128, 0, n, n * 320, track + 1) + bytes([30, 158]) * 160
                    if not ports: link.sendall(struct.pack('>cBH', b'$', 2 * track, len(packet)) + packet)
                    elif track or n not in (10, 11, 20): udp.sendto(packet, ('127.0.0.1', ports[track]))
                time.sleep(0.04)
        def talk(link, visit):
            ports, text = [], link.makefile('rb')
            while first := text.read(1):
                if first == b'$': text.read(struct.unpack('>BH', text.read(3))[1]); continue
                request = first.decode()
                while (line := text.readline().decode()).strip(): request += line
                field = lambda name: re.search(name + r': (\S+)', request)[1]
                verb, code, extra, body = request.split()[0], 200, '', ''
                if verb == 'DESCRIBE': extra, body = f'Content-Length: {len(sdp)}\r\n', sdp
                if verb == 'SETUP':
                    extra = f"Transport: {field('Transport')}\r\n"
                    ports += map(int, re.findall(r'client_port=(\d+)', extra))
                    if not ports: code = status
                link.sendall(f"RTSP/1.0 {code} A\r\nCSeq: {field('CSeq')}\r\nSession: 1\r\n{extra}\r\n{body}".encode())
                if verb == 'PLAY':
                    print('udp' if ports else 'tcp', field('User-Agent'), flush=True)
                    threading.Thread(target=play, args=(link, ports, visit)).start()
        server = socket.create_server(('127.0.0.1', port))
        print('ready', flush=True)
        for visit in range(20): threading.Thread(target=talk, args=(server.accept()[0], visit)).start()
        """#

    private func startCamera(tcpStatus: Int = 200, packetCount: Int = 3000) async throws -> Running {
        let camera = try Running(
            "python3", ["-c", Self.program, "\(port)", "\(tcpStatus)", "\(packetCount)"])
        try await wait(for: "the camera", within: 30) { !camera.output.isEmpty }
        return camera
    }

    @Test(arguments: [
        (200, "", "tcp"), (200, "rtsp_transport=udp", "udp"), (461, "", "udp"), (500, "", "udp"),
    ])
    func `TCP is preferred, and loss on UDP is counted and reported`(
        status: Int, options: String, used: String
    )
        async throws
    {
        let camera = try await startCamera(tcpStatus: status)
        let ended = try await Freshet.run(
            "record", url, scratch.file("a.mkv"), "--duration", "2s", "--user-agent", "Box/1.0",
            "--input-options=\(options)", "--stats", scratch.file("stats"), within: 60)
        #expect(ended.status == (used == "udp" ? 3 : 0), "\(ended)")
        #expect(camera.output == "ready\n\(used) Box/1.0\n", "\(camera.output)")
        #expect(try Statistics(scratch.file("stats"))["lost"] == (used == "udp" ? 3 : 0))
        #expect(ended.errors.contains("3 packets lost") == (used == "udp"), "\(ended)")
    }

    @Test func `a channel reopens a camera of which one track has stopped`() async throws {
        let camera = try await startCamera(packetCount: 25)
        let served = try await Served("channels: { a: '\(url)' }", in: scratch)
        try await wait(for: "a second session: \(served.process.errors)", within: 90) {
            camera.output.split(separator: "\n").count == 3
                && served.process.errors.contains("no audio came for 10 s; reopening it")
        }
        #expect(try await served.channel("a", is: "running")["restarts"] as? Int == 0)
    }
}
