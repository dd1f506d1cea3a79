import Foundation
import TestSupport
import Testing

/// One program of a multiplex, in commands and channels.
@Suite(.timeLimit(.minutes(5)))
struct ProgramTests {
    /// Those of the second program: video, audio that the first has too, DVB subtitles, and the PMT.
    private static let pids: Set = [0x101, 0x102, 0x103, 0x1001]

    private let scratch: Scratch
    private var multiplex: String { scratch.file("mux.ts") }

    init() async throws {
        scratch = try Scratch()
        // FFmpeg encodes DVB subtitles from pictures only. These are two of 2 by 1 pixels, in Blu-ray's format.
        let segments: [(type: UInt8, body: [UInt8])] = [
            (0x16, [0, 96, 0, 64, 0x10, 0, 0, 0x80, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0]),
            (0x14, [0, 0, 1, 200, 128, 128, 255]), (0x15, [0, 0, 0, 0xC0, 0, 0, 8, 0, 2, 0, 1, 1, 1, 0, 0]),
            (0x80, []),
        ]
        var pictures: [UInt8] = []
        for time: UInt8 in [0x40, 0xF0] {
            for (type, body) in segments {
                pictures += [0x50, 0x47, 0, 0, time, 0, 0, 0, 0, 0, type, 0, UInt8(body.count)] + body
            }
        }
        try Data(pictures).write(to: URL(filePath: scratch.file("s.sup")))
        let words =
            "-v error -f lavfi -i testsrc2=s=160x120:d=2 -f lavfi -i sine=d=2 -f lavfi -i testsrc2=s=96x64:d=2 "
            + "-f sup -i \(scratch.file("s.sup")) -map 0 -map 1 -map 2 -map 3 -c:v mpeg2video -c:a mp2 "
            + "-b:a 64k -c:s dvbsub "
            + "-program title=One:program_num=1:st=0:st=1 -program title=Two:program_num=2:st=2:st=1:st=3 \(multiplex)"
        let made = try await run("ffmpeg", words.split(separator: " ").map(String.init), within: 60)
        try #require(made.status == 0, "\(made)")
    }

    private func packets(_ name: String, where isWanted: (Int) -> Bool) -> [Data] {
        let bytes = scratch.bytes(name)
        return stride(from: 0, to: bytes.count - 187, by: 188).compactMap { (start: Int) -> Data? in
            let high = Int(bytes[start + 1] & 31)
            let low = Int(bytes[start + 2])
            return isWanted(high << 8 | low) ? bytes[start...].prefix(188) : nil
        }
    }

    private func expectSecondProgram(in name: String) async throws {
        let expected = packets("mux.ts", where: Self.pids.contains)
        try await wait(for: "all of \(name)", within: 30) {
            packets(name, where: Self.pids.contains).count >= expected.count
        }
        #expect(packets(name) { $0 != 0 && $0 != 0x11 }.elementsEqual(expected), "\(name)")
        #expect(try TransportStream(scratch.file(name)).continuityErrors == 0, "\(name)")
    }

    @Test func `of a file, the program has its name and its subtitles`() async throws {
        let ended = try await Freshet.run("record", multiplex, scratch.file("two.ts"), "--streams", "p:2")
        #expect(ended.status == 0 && ended.complaints.isEmpty, "\(ended)")
        try await expectSecondProgram(in: "two.ts")
        #expect(!packets("two.ts") { $0 == 0x103 }.isEmpty)
        let entries = "program=program_num:program_tags=service_name:program_stream=codec_name"
        let probed = try await run(
            "ffprobe",
            ["-v", "error", "-show_entries", entries, "-of", "default=nw=1:nk=1", scratch.file("two.ts")])
        #expect(
            Set(probed.output.split(separator: "\n")) == ["2", "Two", "mpeg2video", "mp2", "dvb_subtitle"])
        let missing = try await Freshet.run("record", multiplex, scratch.file("none.ts"), "--streams", "p:3")
        #expect(
            missing.status == 1 && missing.errors.hasSuffix("its programs are 1 (One), 2 (Two)\n"),
            "\(missing)")
    }

    @Test func `a program that is played again stays continuous`() async throws {
        let stages = "demux input=\(multiplex) streams=p:2 loop=3 ! file path=\(scratch.file("thrice.ts"))"
        let ended = try await Freshet.run("run", stages)
        #expect(ended.status == 0, "\(ended)")
        #expect(packets("thrice.ts") { $0 == 0x102 }.count == 3 * packets("mux.ts") { $0 == 0x102 }.count)
        #expect(try TransportStream(scratch.file("thrice.ts")).continuityErrors == 0)
    }

    @Test(arguments: ["udp", "rtp"])
    func `channels and commands take their programs from one group at once`(scheme: String) async throws {
        let (group, sent, relayed) = (Place.group(), Place.local(), Place.local())
        let url = group.url(scheme)
        let served = try await Served(
            """
            channels: {
              one: { source: '\(url)', streams: 'p:1', record: '\(scratch.file("one.ts"))' },
              two: { source: '\(url)', streams: 'p:2', record: '\(scratch.file("two.ts"))', to: '\(sent.url())' },
            }
            """, in: scratch)
        try await group.isHeard(by: served.process, sockets: 2)
        let commands = [
            try await Freshet.startReceiver("record", sent.url(), scratch.file("sent.ts"), listeningOn: sent),
            try await Freshet.startReceiver(
                "record", relayed.url(), scratch.file("relayed.ts"), listeningOn: relayed),
            try await Freshet.startReceiver(
                "relay", url, "--streams", "p:2", "--to", relayed.url(), listeningOn: group),
            try await Freshet.startReceiver(
                "watch", url, "--streams", "p:2", "--latency", "1s", listeningOn: group,
                output: scratch.file("watched.ts")),
        ]
        try await Freshet.run("send", multiplex, "--to", url)
        for name in ["two.ts", "sent.ts", "relayed.ts", "watched.ts"] {
            try await expectSecondProgram(in: name)
        }
        try await served.process.stop(SIGTERM)
        let first = [0x100, 0x101, 0x1000]
        #expect(packets("one.ts") { $0 != 0 && $0 != 0x11 } == packets("mux.ts", where: first.contains))
        for command in commands { try await command.stop() }
    }
}
