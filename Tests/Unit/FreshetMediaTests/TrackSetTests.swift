import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

/// Tracks that change, begin and stop in mid-stream, from each kind of input to each kind of output.
@Suite struct TrackSetTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    /// Sends `source` as a transport stream made of its frames.
    private func send(_ source: String) throws -> (path: String, facts: TransportFacts, notices: [String]) {
        let bench = Bench()
        var options = MediaInput.Options(location: source)
        if source.hasSuffix(".ts") { options.streams = "v,a" }
        let bytes = try bench.transportStream(options)
        let facts = TransportFacts(bytes)
        #expect(facts.continuityErrorCount == 0)
        #expect(facts.clockSteps.allSatisfy { $0 > 0 && $0 <= 100 }, "\(facts.clockSteps)")
        return (try clips.write("sent.ts", bytes), facts, bench.notices() + bench.muxerNotices)
    }

    private func record(_ source: String, _ ending: String) throws -> (files: [String], notices: [String]) {
        let bench = Bench()
        try bench.recordFrames(.init(location: source), .init(path: clips.path("out.\(ending)")))
        return (clips.recording("out", ending), bench.notices())
    }

    /// Two seconds, and two more whose sequence headers say `size` and `rate`.
    private func changingFLV(size: String, rate: Int) throws -> (path: String, parts: [String]) {
        let parts = [
            try clips.show("one.flv"),
            try clips.show("two.flv", size: size, rate: rate, "-output_ts_offset 2.15"),
        ]
        var (whole, second) = (try FLV(parts[0]), try FLV(parts[1]).tags)
        let first = try #require(second.first { !FLV.isHeader($0) })
        second = second.map { FLV.isHeader($0) ? FLV.moved($0, to: first) : $0 }
        whole.tags += second
        return (try clips.write("in.flv", whole.bytes), parts)
    }

    @Test(arguments: [("320x240", 48000), ("160x120", 44100), ("320x240", 22050)])
    func `new sequence headers in FLV give one new PMT version and one new file`(size: String, rate: Int)
        throws
    {
        let (source, parts) = try changingFLV(size: size, rate: rate)
        let sent = try send(source)
        #expect(sent.facts.versions == [0, 1])
        #expect(try Probe.pictures([sent.path]) == Probe.pictures(parts))
        #expect(try Probe.frameCount("a", [sent.path]) == Probe.frameCount("a", parts))
        #expect(sent.notices.count == 1 && sent.notices[0].hasSuffix("a new PMT version"), "\(sent.notices)")
        #expect(sent.notices[0].contains("to h264 320x240") == (size != "160x120"))
        #expect(sent.notices[0].contains("to aac \(rate) Hz stereo") == (rate != 48000))
        for ending in ["mkv", "mp4"] {
            let (files, notices) = try record(source, ending)
            try #require(files.count == 2)
            #expect(notices.count == 1 && notices[0].hasSuffix("the recording continues in \(files[1])"))
            #expect(try Probe.pictures(files) == Probe.pictures(parts))
            #expect(
                try files.reduce(0) { try $0 + Contents.times($1, 1).count } == Probe.frameCount("a", parts))
            #expect(try Probe.lines(files[1], "stream=sample_rate", streams: "a") == ["\(rate)"])
        }
    }

    @Test func `headers that are repeated unchanged change nothing`() throws {
        let (source, parts) = try changingFLV(size: "160x120", rate: 48000)
        let sent = try send(source)
        #expect(sent.facts.versions == [0] && sent.notices == [])
        let (files, notices) = try record(source, "mkv")
        #expect(files.count == 1 && notices == [])
        #expect(try Probe.pictures(files) == Probe.pictures(parts))
        #expect(try Probe.frameCount("a", files) == Probe.frameCount("a", parts))
    }

    @Test(arguments: [
        ("aac", "-ac 6"), ("aac", "-ar 32000"), ("ac3", "-ac 6"), ("eac3", "-ac 1"), ("mp2", "-ar 32000"),
    ])
    func `audio that changes in a transport stream is decodable in every file`(codec: String, change: String)
        throws
    {
        let one = try clips.show("one.ts", "-c:a \(codec)")
        let two = try clips.show("two.ts", "-c:a \(codec) \(change) -output_ts_offset 2.15")
        let (files, notices) = try record(try clips.join("in.ts", one, two), "mkv")
        try #require(files.count == 2)
        #expect(
            notices.count == 1 && notices[0].hasPrefix("the audio changes from \(codec) 48000 Hz stereo to"))
        #expect(try Contents(files[0]).audio == Contents(one).audio)
        #expect(try Contents(files[1]).audio == Contents(two).audio)
        #expect(try Probe.pictures(files) == Probe.pictures([one, two]))
    }

    /// The audio begins after 7.5 s, between two keyframes.
    private func lateAudio(_ name: String) throws -> String {
        try clips.make(
            name,
            "-f lavfi -i testsrc2=s=160x120:r=25:d=10 -itsoffset 7.5 -f lavfi -i sine=r=48000:d=2.5"
                + " \(Clips.h264) -g 25 -c:a \(name.hasSuffix("mpg") ? "mp2" : "aac") -max_interleave_delta 0"
        )
    }

    @Test(arguments: ["ts", "flv", "mpg"])
    func `audio that begins late is sent and recorded, and no picture is lost`(ending: String) throws {
        let plain = try lateAudio("plain.\(ending)")
        var source = plain
        if ending == "flv" {
            var flv = try FLV(plain)
            let header = flv.tags.remove(at: try #require(flv.tags.firstIndex(where: FLV.isAudio)))
            let first = try #require(flv.tags.firstIndex(where: FLV.isAudio))
            flv.tags.insert(FLV.moved(header, to: flv.tags[first]), at: first)
            // Only video is announced.
            flv.header[4] = 1
            source = try clips.write("in.flv", flv.bytes)
        }
        let (files, notices) = try record(source, "mkv")
        #expect(notices.last?.contains("a new audio track begins") == true, "\(notices)")
        #expect(try Probe.frameCount("a", files) >= 104)
        #expect(try Probe.pictures(files) == Probe.pictures([plain]))
        let sent = try send(source)
        #expect(sent.facts.streamCounts == [1, 2])
        #expect(try Probe.lines(sent.path, "packet=codec_type").count { $0 == "audio" } >= 104)
    }

    @Test func `audio that stops leaves the PMT, and the recording stays one file`() throws {
        let source = try clips.make(
            "in.flv",
            "-f lavfi -i testsrc2=s=160x120:r=25:d=9 -f lavfi -i sine=r=48000:d=9,aselect=not(between(t\\,1\\,8))"
                + " \(Clips.h264) -c:a aac -max_interleave_delta 0")
        let sent = try send(source)
        #expect(sent.facts.streamCounts == [2, 1, 2])
        let (files, notices) = try record(source, "mkv")
        #expect(notices == ["the aac audio has stopped", "the aac audio resumes"])
        #expect(try files.count == 1 && Probe.frameCount("a", files) == Probe.frameCount("a", [source]))
    }

    @Test(arguments: [
        "-mpegts_start_pid 512", "-streamid 0:257 -streamid 1:256 -mpegts_pmt_start_pid 32",
        "-s 320x240 -c:a ac3",
    ])
    func `an HLS insert that was muxed otherwise arrives whole and in its place`(muxing: String) throws {
        let (show, insert) = (try clips.show("show.ts"), try clips.show("insert.ts", "-vf negate \(muxing)"))
        let segments = ["show.ts", "insert.ts", "show.ts"].map { "#EXTINF:2,\n\($0)\n" }
        let list =
            "#EXTM3U\n#EXT-X-TARGETDURATION:2\n\(segments.joined(separator: "#EXT-X-DISCONTINUITY\n"))#EXT-X-ENDLIST\n"
        let source = try clips.write("list.m3u8", text: list)
        let sent = try send(source)
        #expect(try Probe.pictures([sent.path]) == Probe.pictures([show, insert, show]))
        #expect(sent.facts.streamCounts == (muxing.contains("ac3") ? [2, 2, 2] : [2]), "\(sent.notices)")
        let (files, _) = try record(source, "mkv")
        #expect(try Probe.packetCount("a", files) >= Probe.packetCount("a", [show, insert, show]) - 1)
    }

    @Test func `HLS segments that begin without tables lose nothing, and a byte order mark does no harm`()
        throws
    {
        let source = try clips.show("show.ts")
        let bytes = try Clips.read(source)
        let cut = bytes.count / 188 / 3 * 188
        _ = try (clips.write("a.ts", Array(bytes[..<cut])), clips.write("b.ts", Array(bytes[cut...])))
        let list =
            "\u{FEFF}#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:1,\na.ts\n#EXTINF:1,\nb.ts\n#EXT-X-ENDLIST\n"
        let sent = try send(try clips.write("list.m3u8", text: list))
        #expect(try sent.notices == [] && Contents(sent.path) == Contents(source))
    }

    @Test func `video that begins late is recorded from its first keyframe`() throws {
        let source = try clips.make(
            "a.ts",
            "-itsoffset 8 -f lavfi -i testsrc2=s=160x120:r=25:d=1 -f lavfi -i sine=r=48000:d=9"
                + " \(Clips.h264) -vsync passthrough -c:a aac -max_interleave_delta 0")
        let (files, notices) = try record(source, "mp4")
        try #require(files.count == 2, "\(notices)")
        #expect(notices.last?.hasPrefix("a new video track begins (h264 160x120)") == true)
        #expect(try Probe.frameCount("v", [files[1]]) == 25)
        #expect(try Probe.frameCount("a", files) == Probe.frameCount("a", [source]))
    }

    @Test func `a program stream whose picture size changes goes on in a new file`() throws {
        let parts = [
            try clips.show("one.mpg", "-c:v mpeg2video -c:a mp2"),
            try clips.show("two.mpg", size: "320x240", "-c:v mpeg2video -c:a mp2"),
        ]
        let (files, notices) = try record(try clips.join("in.mpg", parts[0], parts[1]), "mkv")
        #expect(files.count == 2, "\(notices)")
        #expect(try Probe.pictures(files) == Probe.pictures(parts))
    }

    @Test func `the file for another size states its own frame rate`() throws {
        let parts = [try clips.show("one.ts"), try clips.show("two.ts", size: "320x240", "-r 50")]
        let (files, _) = try record(try clips.join("in.ts", parts[0], parts[1]), "mkv")
        #expect(
            try files.flatMap { try Probe.lines($0, "stream=avg_frame_rate", streams: "v") } == [
                "25/1", "50/1",
            ])
    }

    @Test func `at a constant rate the PCR stays exact across a new PMT version`() throws {
        let (source, _) = try changingFLV(size: "320x240", rate: 44100)
        var options = MediaInput.Options(location: source)
        options.rounds = 3
        var muxing = SampleMuxer.Options()
        (muxing.muxRate, muxing.delay) = (3_000_000, .milliseconds(700))
        let facts = TransportFacts(try Bench().transportStream(options, muxing))
        #expect(facts.versions == [0, 1, 2, 3, 4, 5] && facts.continuityErrorCount == 0)
        let (first, last) = (try #require(facts.references.first), try #require(facts.references.last))
        for reference in facts.references {
            let bitCount: Int64 = Int64(reference.packet - first.packet) * 188 * 8
            let ideal = bitCount * 27_000_000 / 3_000_000
            #expect(abs(reference.ticks - first.ticks - ideal) <= 13)
        }
        let seconds = Double(last.ticks - first.ticks) / 27e6
        let deviation: Double = seconds - 3 * 4.17
        #expect(abs(deviation) < 0.3)
    }

    @Test(arguments: ["aac", "ts"]) func `AAC keeps its pace where its sample rate changes`(ending: String)
        throws
    {
        let parts = try [48000, 22050, 48000].enumerated().map {
            try clips.make(
                "\($0).\(ending)",
                "-f lavfi -i sine=r=\($1):d=2 -c:a aac -output_ts_offset \(1 + 2.2 * Double($0))")
        }
        let (files, _) = try record(try clips.join("in.\(ending)", parts[0], parts[1], parts[2]), "mka")
        try #require(files.count == 3)
        for (file, rate) in zip(files, [48000.0, 22050, 48000]) {
            let times = try Contents.times(file, 0).map(\.presentation)
            #expect(
                zip(times, times.dropFirst()).allSatisfy { abs($1 - $0 - 1024 / rate) < 0.002 }, "\(times)")
        }
    }

    @Test func `a track that begins where the clock restarts stays with its video`() throws {
        let one = try clips.show("one.mpg", seconds: 3, "-c:v mpeg2video -c:a mp2")
        let two = try clips.show("two.mpg", "-c:v mpeg2video -c:a ac3")
        let sent = try clips.write(
            "sent.ts", try Bench().transportStream(.init(location: clips.join("in.mpg", one, two))))
        let ends = try (0...2).map { try #require(Contents.times(sent, $0).map(\.presentation).max()) }
            .sorted()
        #expect(abs(ends[2] - ends[1]) < 0.2 && ends[1] - ends[0] > 1.5, "\(ends)")
    }

    @Test func `one damaged audio header starts no new file`() throws {
        var bytes = try Clips.read(try clips.make("a.aac", "-f lavfi -i sine=r=48000:d=2 -ac 2"))
        var place = 0
        for _ in 0..<20 {
            place += Int(bytes[place + 3] & 3) << 11 | Int(bytes[place + 4]) << 3 | Int(bytes[place + 5] >> 5)
        }
        bytes[place + 2] ^= 0x1C
        let (files, notices) = try record(try clips.write("b.aac", bytes), "mkv")
        #expect(files.count == 1 && notices.count == 1 && notices[0].contains("damaged"), "\(notices)")
    }
}
