import Foundation
import TestSupport
import Testing

/// `--filter` with real programs.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct FilterTests {
    private static let null = Data([0x47, 0x1F, 0xFF, 0x10]) + Data(repeating: 0xFF, count: 184)

    private let scratch: Scratch
    /// The guide's filter, which drops null packets.
    private let dropNulls: String
    private let clip: Data

    init() throws {
        scratch = try Scratch()
        let guide = try Repository.text("docs/guides/write-a-filter.md")
        let program = try #require(guide.firstMatch(of: #/(?s)```python\n(.*?)```/#)).1
        try Data(program.utf8).write(to: URL(filePath: scratch.file("filter.py")))
        dropNulls = "exec command='python3 \(scratch.file("filter.py"))'"
        clip = try Data(contentsOf: URL(filePath: TestMedia.clip("clip.ts")))
    }

    /// The clip with a null packet after each of its own, and with bytes that are no packet after the hundredth.
    private func paddedClip() throws -> String {
        var padded = Data()
        for start in stride(from: 0, to: clip.count, by: 188) {
            padded += clip[start..<start + 188] + FilterTests.null
            if start == 100 * 188 { padded += Data(repeating: 0, count: 50) }
        }
        try padded.write(to: URL(filePath: scratch.file("padded.ts")))
        return scratch.file("padded.ts")
    }

    @Test(arguments: ["send", "relay", "watch", "record"])
    func `each command filters, and gives the filter whole packets`(filtering: String) async throws {
        let places = [Place.local(), Place.local()]
        let output = scratch.file("out.ts")
        let viewer =
            filtering == "watch"
            ? ["watch", places[1].url(), "--out", output] : ["record", places[1].url(), output]
        let commands = [
            viewer + ["--latency", "5s"],
            ["relay", places[0].url(), "--to", places[1].url(), "--latency", "5s"],
            ["send", try paddedClip(), "--speed", "4", "--to", places[0].url()],
        ]
        var processes: [Running] = []
        for (index, words) in commands.enumerated() {
            processes.append(
                try Running(Freshet.path, words + (words[0] == filtering ? ["--filter", dropNulls] : [])))
            if index < 2 { try await places[1 - index].isHeard(by: processes[index]) }
        }
        for process in processes {
            let ended = try await process.end(within: 120)
            #expect(ended.status == 0, "\(ended)")
        }
        #expect(scratch.bytes("out.ts") == clip)
    }

    @Test func `a file of frames is muxed for the filter`() async throws {
        let input = TestMedia.clip("clip.mp4")
        let ended = try await Freshet.run("record", input, scratch.file("a.mkv"), "--filter", dropNulls)
        #expect(ended.status == 0 && ended.complaints.isEmpty, "\(ended)")
        let recorded = try await Frames.decodedVideo(of: scratch.file("a.mkv")).map(\.hashes)
        #expect(try await recorded == Frames.decodedVideo(of: input).map(\.hashes))
    }

    @Test func `a constant rate is restored after the filter`() async throws {
        let place = Place.local()
        let recorder = try await Freshet.startReceiver(
            "record", place.url(), scratch.file("a.ts"), "--latency", "5s", listeningOn: place)
        let sent = try await Freshet.run(
            "send", TestMedia.clip("clip.mp4"), "--to", place.url(), "--speed", "4", "--mux-rate", "2M",
            "--filter", dropNulls,
            within: 120)
        #expect(sent.status == 0 && sent.complaints.isEmpty, "\(sent)")
        #expect(try await recorder.end().status == 0)
        let stream = try TransportStream(scratch.file("a.ts"))
        #expect(
            stream.continuityErrors == 0
                && stream.clockDeviation(bitsPerSecond: 2_000_000).deviation < 0.000_001)
    }

    @Test(arguments: [
        ("nothing", "there is no stage 'nothing'"),
        ("demux input=a", "must take MPEG-TS, but demux is a source"),
        ("sign key-file=a", "must take MPEG-TS, but sign takes rtp"),
        ("stdout ! health", "but stdout gives nothing"),
        ("packetize", "but packetize gives rtp; put depacketize after it"),
        ("exec command=cat gives=bytes", "gives bytes"),
        ("tee [ stdout ]", "cannot have branches"), ("exec command='a", "quote is not closed"),
        ("pace speed=x", "pace: speed must be"), ("python3 filter.py", "write exec command="),
        ("filter.py", "write exec command="),
    ])
    func `a filter that does not fit is refused with the reason`(filter: String, reason: String) async throws
    {
        let ended = try await Freshet.run("watch", Place.local().url(), "--filter", filter)
        #expect(ended.status == 2 && ended.errorLines.count == 1, "\(ended)")
        #expect(ended.errors.hasPrefix("freshet: --filter: ") && ended.errors.contains(reason), "\(ended)")
    }

    @Test(arguments: [
        ("false", 1, "the filter exec failed: false exited with status 1"),
        ("true", 1, "true has written nothing"),
    ])
    func `a filter that dies is named, also before the first packet`(
        command: String, status: Int32, message: String
    )
        async throws
    {
        let ended = try await Freshet.run(
            "relay", Place.local().url(), "--to", Place.local().url(), "--filter", "exec command=\(command)")
        #expect(ended.status == status && ended.errors.contains(message), "\(ended)")
    }

    @Test(arguments: [
        ("echo starting; cat", 1, "wrote something other than MPEG-TS"),
        ("cat; echo done", 1, "other than MPEG-TS"),
        ("cat >/dev/null", 1, "sh has written nothing"),
    ])
    func `a program that does not write the stream alone is named`(
        script: String, status: Int32, message: String
    )
        async throws
    {
        let ended = try await Freshet.run(
            "record", TestMedia.clip("clip.ts"), scratch.file("a.ts"), "--filter",
            "exec command='sh -c \"\(script)\"'")
        #expect(ended.status == status && ended.errors.contains(message), "\(ended)")
        // What came before the message is kept.
        if script.hasPrefix("cat;") { #expect(scratch.bytes("a.ts").starts(with: clip.dropLast(7 * 188))) }
    }

    @Test(arguments: [
        ("cat >/dev/null", 1, "sh has written nothing"),
        ("head -c 1 >/dev/null", 1, "sh has written nothing"),
        ("head -c 18800", 0, "sh has exited before the end of its input"),
    ])
    func `a sender fails if its filter has written nothing`(script: String, status: Int32, message: String)
        async throws
    {
        let ended = try await Freshet.run(
            "send", TestMedia.clip("clip.ts"), "--pace", "off", "--to", Place.local().url(), "--filter",
            "exec command='sh -c \"\(script)\"'")
        #expect(ended.status == status && ended.errors.contains(message), "\(ended)")
    }

    @Test func `the pipeline is shown with its filter, whose text is taken as it is`() async throws {
        let shown = try await Freshet.run(
            "send", "a.ts", "--to", "rtp://127.0.0.1:5004", "--filter", "exec command='awk $1'", "--filter",
            "stats",
            "--show-pipeline")
        #expect(shown.output.contains("whole=true ! exec command='awk $$1' ! stats ! packetize"), "\(shown)")
    }

    @Test func `a channel restarts a filter that has died`() async throws {
        let script = "test -e \(scratch.file("again")) && exec cat; touch \(scratch.file("again")); exit 3"
        try Data(script.utf8).write(to: URL(filePath: scratch.file("filter.sh")))
        let filter = "exec command='sh \(scratch.file("filter.sh"))'"
        let served = try await Served(
            "channels: { a: { source: '\(TestMedia.clip("clip.ts"))', loop: true, filter: \"\(filter)\" } }",
            in: scratch)
        try await served.channel("a") { $0["state"] as? String == "running" && $0["restarts"] as? Int == 1 }
        #expect(served.process.errors.contains("the filter exec failed: sh exited with status 3"))
        #expect(try await served.process.stop().status == 0)
    }
}
