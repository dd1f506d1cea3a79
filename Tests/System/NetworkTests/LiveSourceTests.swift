import Foundation
import TestSupport
import Testing

/// Live sources whose timestamps or delivery are wrong.
@Suite(.timeLimit(.minutes(10)))
struct LiveSourceTests {
    private let scratch: Scratch
    private let port = Place.local().port

    init() throws { scratch = try Scratch() }

    /// Serves one response: FLV with 10 pictures a second, or multipart JPEG with 5. The rule is Python that runs before
    /// picture `n`, and may set `stamp` (seconds) and `skip`. Prints the number of pictures and the seconds so far, and
    /// stays connected after the last.
    private static let program = #"""
        import socket, struct, sys, time
        port, path, count, rule = int(sys.argv[1]), sys.argv[2], int(sys.argv[3]), sys.argv[4]
        data, tags, place = open(path, 'rb').read(), [], 13
        while data[:3] == b'FLV' and place < len(data):
            size = int.from_bytes(data[place + 1:place + 4], 'big') + 15
            if data[place] == 9 and data[place + 12] < 2: tags.append(data[place:place + size])
            place += size
        server = socket.create_server(('127.0.0.1', port))
        print(0, 0, flush=True)
        link = server.accept()[0]
        link.recv(4096)
        link.sendall(b'HTTP/1.0 200 OK\r\n\r\n' + (data[:13] + tags.pop(0) if tags else b''))
        start, sent = time.monotonic(), 0
        for n in range(count):
            v = dict(n=n, stamp=n / 10, skip=False)
            exec(rule, v)
            time.sleep(max(0, start + n / (10 if tags else 5) - time.monotonic()))
            if v['skip']: continue
            if tags:
                tag, ms = tags[n % len(tags)], round(v['stamp'] * 1000)
                link.sendall(tag[:4] + struct.pack('>I', ms << 8 & 0xFFFFFFFF | ms >> 24) + tag[8:])
            else: link.sendall(b'--a\r\nContent-Type: image/jpeg\r\nContent-Length: %d\r\n\r\n%s\r\n' % (len(data), data))
            sent += 1
            print(sent, time.monotonic() - start, flush=True)
        time.sleep(120)
        """#

    private func startCamera(_ file: String, count: Int, rule: String = "") async throws -> Running {
        let coding =
            file.hasSuffix("flv")
            ? ["-t", "1", "-c:v", "libx264", "-preset", "ultrafast", "-g", "10"] : ["-frames:v", "1"]
        _ = try await run(
            "ffmpeg",
            ["-v", "error", "-f", "lavfi", "-i", "testsrc2=s=160x120:r=10"] + coding + [scratch.file(file)])
        let camera = try Running(
            "python3", ["-c", Self.program, "\(port)", scratch.file(file), "\(count)", rule])
        try await wait(for: "the camera: \(camera.errors)", within: 30) { !camera.output.isEmpty }
        return camera
    }

    /// Records the camera in a channel until it has sent `count` pictures, and stops the service at once. Returns the
    /// recording's times, the camera's own duration, the channel's statistics and the log.
    private func record(_ camera: Running, count: Int, settings: String = "") async throws
        -> (times: [Double], seconds: Double, counts: [String: Any], log: String)
    {
        let served = try await Served(
            "channels: { a: { source: 'http://127.0.0.1:\(port)/', record: '\(scratch.file("a.ts"))', \(settings) } }",
            in: scratch)
        try await wait(for: "the last picture: \(served.process.errors)", within: 120) {
            camera.output.contains("\n\(count) ")
        }
        let counts = try await served.channel("a") { $0["state"] as? String == "waiting" }["statistics"]
        let ended = try await served.process.stop(SIGTERM, within: 30)
        let seconds = Double(camera.output.split(whereSeparator: \.isWhitespace).last ?? "") ?? 0
        let times = try await Frames.decodingTimes(of: scratch.file("a.ts"))[0]
        return (times, seconds, counts as? [String: Any] ?? [:], ended.errors)
    }

    @Test(.rerunAfterStall, arguments: [false, true])
    func `a dropout stays a gap, is reported, and leaves no backlog`(isPaced: Bool) async throws {
        let settings = isPaced ? "to: '\(Place.group().url())'" : ""
        let camera = try await startCamera("in.flv", count: 150, rule: "skip = 70 <= n < 140")
        let (times, _, counts, log) = try await record(camera, count: 80, settings: settings)
        try #require(times.count == 80, "\(times) \(log)")
        timing { #expect(abs(times[79] - times[0] - 14.9) < 0.01, "\(times) \(log)") }
        #expect(
            log.contains("the live source stalled for") && counts["delayCorrections"] as? Int ?? 0 >= 1,
            "\(log)")
        timing { #expect(counts["clockCorrections"] as? Int == 0) }
    }

    @Test(.rerunAfterStall) func `a step of the timestamps is removed and counted`() async throws {
        let camera = try await startCamera("in.flv", count: 120, rule: "stamp += 9 * (n >= 110)")
        let (times, _, counts, log) = try await record(camera, count: 120)
        #expect(times.count == 120 && times[119] - times[0] < 14, "\(times) \(log)")
        #expect(log.contains("video timestamps jumped forward"), "\(log)")
        timing { #expect(counts["clockCorrections"] as? Int == 1, "\(log)") }
    }

    @Test(.rerunAfterStall) func `a fast clock is corrected`() async throws {
        let camera = try await startCamera("in.flv", count: 200, rule: "stamp *= 1.5")
        let (times, _, _, log) = try await record(camera, count: 200, settings: "live: 'on'")
        try #require(times.count == 200, "\(times) \(log)")
        timing { #expect(abs(times[199] - times[179] - 2) < 0.3, "\(times) \(log)") }
        #expect(log.contains("% of real time"), "\(log)")
    }

    @Test(.rerunAfterStall) func `multipart JPEG is timed by its arrival`() async throws {
        let camera = try await startCamera("in.jpg", count: 30)
        let (times, seconds, _, log) = try await record(camera, count: 30)
        try #require(times.count == 30, "\(times) \(log)")
        timing { #expect(abs((times[29] - times[0]) / seconds - 1) < 0.2, "\(times) \(log)") }
    }

    @Test func `stopping writes what probing has read`() async throws {
        let camera = try await startCamera("in.flv", count: 5)
        let recorder = try Freshet.start(
            "record", "http://127.0.0.1:\(port)/", scratch.file("a.ts"), "--live", "on")
        try await wait(for: "the last picture", within: 60) { camera.output.contains("\n5 ") }
        for _ in 0..<600 {
            let socket = try await run("ss", ["-Htn", "dport", "=", ":\(port)"]).output
            if socket.split(separator: " ").dropFirst().first == "0" { break }
            try await Task.sleep(for: .milliseconds(100))
        }
        let ended = try await recorder.stop(SIGTERM)
        #expect(try await Frames.decodingTimes(of: scratch.file("a.ts"))[0].count == 5, "\(ended)")
    }
}
