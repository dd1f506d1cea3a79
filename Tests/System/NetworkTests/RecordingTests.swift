import Foundation
import TestSupport
import Testing

/// Recordings that are interrupted stay readable.
@Suite(.timeLimit(.minutes(15)))
struct RecordingTests {
    /// Starts a sender of ten seconds and a recorder of it; gives both when about `seconds` were recorded.
    private func begin(
        _ scratch: Scratch, _ name: String, seconds: Double, options: [String] = []
    ) async throws -> (sender: Running, recorder: Running) {
        let input = try await TestMedia.generated("ten.ts")
        let place = Place.group()
        let recorder = try Running(Freshet.path, ["record", place.url(), scratch.file(name)] + options)
        try await place.isHeard(by: recorder)
        let sender = try Freshet.start("send", input, "--to", place.url())
        let began = ContinuousClock.now
        try await wait(for: "\(seconds) s of media", within: seconds + 10) {
            ContinuousClock.now - began > .seconds(seconds)
        }
        return (sender, recorder)
    }

    @Test("SIGINT finalises the recording", .rerunAfterStall, arguments: ["out.ts", "out.mkv", "out.mp4"])
    func interrupted(name: String) async throws {
        try await Turnstile.shared.pass {
            let scratch = try Scratch()
            let (sender, recorder) = try await begin(scratch, name, seconds: 4)
            let ended = try await recorder.stop(SIGINT)
            #expect(ended.status == 0, "\(ended)")
            #expect(!sender.hasEnded, "the recorder waited for the end of the stream: \(ended)")
            let stopped = try await sender.stop(SIGTERM)
            #expect(stopped.status == 0, "\(stopped)")
            let length = try await duration(of: scratch.file(name))
            timing { #expect(length > 2.5 && length < 6, "\(length) s") }
        }
    }

    @Test(
        "After SIGKILL the recording is readable to within the last second", .rerunAfterStall,
        arguments: ["out.ts", "out.mkv", "out.mp4"])
    func killed(name: String) async throws {
        try await Turnstile.shared.pass {
            let scratch = try Scratch()
            let options = name.hasSuffix(".mp4") ? ["--format", "fragmented-mp4"] : []
            let (sender, recorder) = try await begin(scratch, name, seconds: 6, options: options)
            let ended = try await recorder.stop(SIGKILL)
            #expect(ended.status == 128 + SIGKILL, "\(ended)")
            try await sender.stop()
            let length = try await duration(of: scratch.file(name))
            timing { #expect(length > 4.5, "only \(length) s of 6 are readable") }
        }
    }

    @Test(
        "A disk that stalls for ten seconds at 8 Mbit/s loses nothing", .rerunAfterStall,
        arguments: ["ts", "mkv"])
    func stalledDisk(ending: String) async throws {
        try await Turnstile.shared.pass {
            let scratch = try Scratch()
            let (input, library, stall) = (
                scratch.file("in.ts"), scratch.file("disk.so"), scratch.file("stall")
            )
            let clip =
                "-f lavfi -i testsrc2=s=320x180:r=25:d=12 -c:v mpeg2video -b:v 8M -minrate 8M -maxrate 8M -bufsize 2M"
            try #require(
                try await run("ffmpeg", clip.split(separator: " ").map(String.init) + [input]).status == 0)
            let source = Repository.path("Tests/System/Recording/disk.c")
            try #require(try await run("gcc", ["-shared", "-fPIC", "-o", library, source]).status == 0)
            let place = Place.group()
            let recorder = try Running(
                "env",
                [
                    "LD_PRELOAD=\(library)", "DISK_ROOT=\(scratch.file("out"))", "DISK_STALL=\(stall)",
                    Freshet.path,
                    "record", place.url(), scratch.file("out/%02d.\(ending)"), "--segment", "2s", "--latency",
                    "1s",
                ])
            try await place.isHeard(by: recorder)
            try Data().write(to: URL(filePath: stall))
            #expect(try await Freshet.run("send", input, "--to", place.url(), within: 60).status == 0)
            #expect(!FileManager.default.fileExists(atPath: scratch.file("out")))
            try FileManager.default.removeItem(atPath: stall)
            let ended = try await recorder.end(within: 60)
            #expect(ended.status == 0, "\(ended)")
            var hashes: [String] = []
            for name in try FileManager.default.contentsOfDirectory(atPath: scratch.file("out")).sorted() {
                hashes += try await Frames.decodedVideo(of: scratch.file("out/" + name)).flatMap(\.hashes)
            }
            #expect(try await hashes == Frames.decodedVideo(of: input).flatMap(\.hashes))
        }
    }

    @Test(
        "The duration ends a recording whose source has fallen silent", arguments: ["rtp", "udp"],
        ["ts", "mkv"])
    func silentSource(scheme: String, ending: String) async throws {
        try await Turnstile.shared.pass {
            let (scratch, place) = (try Scratch(), Place.group())
            let (input, output) = (try await TestMedia.generated("ten.ts"), scratch.file("out." + ending))
            let recorder = try await Freshet.startReceiver(
                "record", place.url(scheme), output, "--duration", "9s", listeningOn: place)
            let sender = try Freshet.start("send", input, "--to", place.url(scheme))
            try await wait(for: "bytes in the recording", within: 30) { fileSize(output) > 0 }
            try await sender.stop(SIGKILL)
            let ended = try await recorder.end(within: 60)
            #expect(ended.status == 3 && ended.errors.contains("the duration is over"), "\(ended)")
        }
    }

    @Test(
        "The duration ends a recording while FFmpeg waits for a silent source", arguments: ["ts", "mkv"])
    func silentInput(ending: String) async throws {
        try await Turnstile.shared.pass {
            let scratch = try Scratch()
            let (input, index) = (try await TestMedia.generated("ten.ts"), scratch.file("index.csv"))
            let port = Place.local().port
            let script = """
                import socket, sys, time
                server = socket.create_server(('127.0.0.1', int(sys.argv[1])))
                print('ready', flush=True)
                client, _ = server.accept()
                client.sendall(open(sys.argv[2], 'rb').read(188 * 2000))
                time.sleep(120)
                """
            let server = try Running("python3", ["-c", script, "\(port)", input])
            try await wait(for: "the server") { !server.output.isEmpty }
            let recorder = try Freshet.start(
                "record", "tcp://127.0.0.1:\(port)", scratch.file("out." + ending), "--duration", "12s",
                "--segment", "1h", "--index", index)
            let ended = try await recorder.end(within: 60)
            #expect(ended.status == 3 && ended.errors.contains("the duration is over"), "\(ended)")
            #expect(String(decoding: scratch.bytes("index.csv"), as: UTF8.self).contains("out-00001"))
            server.signal(SIGTERM)
        }
    }

    @Test("A second signal ends at once")
    func twice() async throws {
        try await Turnstile.shared.pass {
            let place = Place.group()
            let scratch = try Scratch()
            let recorder = try await Freshet.startReceiver(
                "record", place.url(), scratch.file("out.ts"), listeningOn: place)
            recorder.signal(SIGINT)
            recorder.signal(SIGINT)
            let ended = try await recorder.end(within: 2)
            #expect(ended.seconds < 10)
        }
    }

    @Test("A recorder with a timeout ends by itself when nothing comes any more")
    func timeout() async throws {
        try await Turnstile.shared.pass {
            let scratch = try Scratch()
            let place = Place.group()
            // Made before the recorder's time begins to run.
            let input = try await TestMedia.generated("ten.ts")
            let recorder = try await Freshet.startReceiver(
                "record", place.url(), scratch.file("out.ts"), "--timeout", "3s", listeningOn: place)
            let sender = try Freshet.start("send", input, "--to", place.url())
            try await wait(for: "bytes in the recording", within: 10) {
                scratch.bytes("out.ts").count > 100_000
            }
            sender.signal(SIGKILL)
            let ended = try await recorder.end(within: 15)
            // The sender has not ended its stream.
            #expect(ended.status == 3 && ended.errors.contains("the source was away"), "\(ended)")
            #expect(scratch.bytes("out.ts").count % 188 == 0)
        }
    }

    @Test("Segments begin with keyframes, hold every packet once, and the index lists them")
    func segments() async throws {
        try await Turnstile.shared.pass {
            let scratch = try Scratch()
            let input = try await TestMedia.generated("ten.ts")
            let place = Place.group()
            let recorder = try await Freshet.startReceiver(
                "record", place.url(), scratch.file("part-%Y%m%d-%H%M%S.ts"), "--segment", "2s", "--index",
                scratch.file("index.csv"), listeningOn: place)
            let sent = try await Freshet.run("send", input, "--to", place.url())
            #expect(sent.status == 0, "\(sent)")
            let ended = try await recorder.end(within: 10)
            #expect(ended.status == 0, "\(ended)")
            let parts = try FileManager.default.contentsOfDirectory(atPath: scratch.path)
                .filter { $0.hasSuffix(".ts") }.sorted()
            #expect(parts.count >= 3, "\(parts)")
            // Every file but the first begins with a copy of the two tables: all else is the stream, once.
            let whole = parts.enumerated().reduce(into: Data()) {
                $0 += scratch.bytes($1.element).dropFirst($1.offset == 0 ? 0 : 2 * 188)
            }
            let stream = try Data(contentsOf: URL(fileURLWithPath: input))
            #expect(whole == stream)
            expectOnlyLoss(stream, whole)
            // The parts follow each other without a gap and are as long as the stream.
            let rows = scratch.text("index.csv").split(separator: "\n").dropFirst().map {
                $0.split(separator: ",")
            }
            var end = 0.0
            for row in rows {
                #expect(abs((Double(row[1]) ?? -1) - end) < 0.01, "\(row)")
                end += Double(row[2]) ?? 0
            }
            #expect(abs(end - 10) < 0.7, "\(end) s in \(rows)")
            for part in parts {
                #expect(scratch.text("index.csv").contains(part))
                let keys = try await run(
                    "ffprobe",
                    [
                        "-v", "error", "-select_streams", "v:0", "-show_entries", "packet=flags", "-of",
                        "csv=p=0",
                        scratch.file(part),
                    ])
                #expect(keys.output.hasPrefix("K"), "\(part) begins with no keyframe")
            }
        }
    }

    @Test("A source that takes another's place is reported in a log, the first one is not")
    func replacedSource() async throws {
        try await Turnstile.shared.pass {
            let (scratch, place) = (try Scratch(), Place.group())
            let input = try await TestMedia.generated("ten.ts")
            let recorder = try await Freshet.startReceiver(
                "record", place.url(), scratch.file("out.ts"), listeningOn: place)
            let first = try Freshet.start("send", input, "--to", place.url())
            try await wait(for: "the first source") { scratch.bytes("out.ts").count > 100_000 }
            #expect(!recorder.errors.contains("the source is now"))
            try await first.stop(SIGKILL)
            let second = try Freshet.start("send", input, "--to", place.url())
            try await wait(for: "word of the second source") { recorder.errors.contains("the source is now") }
            try await second.stop()
            let ended = try await recorder.end()
            #expect(ended.status == 3 && ended.errors.contains("incomplete: 1 gap"), "\(ended)")
        }
    }

    @Test("What is watched is written in the format that the file's name says")
    func watchedFile() async throws {
        try await Turnstile.shared.pass {
            let (input, scratch) = (try await TestMedia.generated("single.ts"), try Scratch())
            let watched = try await Freshet.run("watch", input, "--out", scratch.file("out.mkv"))
            #expect(watched.status == 0, "\(watched)")
            // The beginning of EBML (RFC 8794, 11.2.1).
            #expect(scratch.bytes("out.mkv").starts(with: [0x1A, 0x45, 0xDF, 0xA3]))
        }
    }

    private func duration(of path: String) async throws -> Double {
        let decoded = try await Frames.decodedVideo(of: path)
        let times = decoded.first?.times ?? []
        return (times.last ?? 0) - (times.first ?? 0)
    }
}
