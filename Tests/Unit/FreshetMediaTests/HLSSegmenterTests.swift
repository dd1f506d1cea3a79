import Foundation
import FreshetCore
import FreshetWire
import Testing

@testable import FreshetMedia

@Suite struct HLSSegmenterTests {
    /// What a segmenter has made, and the file of all segments in turn.
    private struct Result {
        var segments: [HLSSegment] = []
        var notices: [String] = []
        var path = ""

        var discontinuityCount: Int { segments.count(where: \.isDiscontinuous) }
    }

    let clips: Clips

    init() throws { clips = try Clips() }

    /// Segments `stream`, and checks what holds for all segments (RFC 8216 §3).
    private func segment(_ stream: [UInt8]) throws -> Result {
        var result = Result()
        let bench = try LiveBench()
        bench.outputs = [
            try .hls(
                of: bench.ring, variants: { [] }, deliver: { result.segments.append($0) },
                report: { result.notices.append($0) })
        ]
        try bench.play(stream)
        try bench.finish()
        result.notices += bench.notices
        for segment in result.segments {
            #expect((1..<2500).contains(segment.milliseconds))
            #expect(segment.startsWithKeyframe || !segment.isDiscontinuous)
            #expect(
                [0, 188].map { TSPacket(parsing: segment.bytes.span.bytes, at: $0)?.pid } == [0, 0x1000])
        }
        let whole = result.segments.flatMap(\.bytes)
        #expect(TransportFacts(whole).continuityErrorCount == 0)
        result.path = try clips.write("out.ts", whole)
        return result
    }

    private func segment(_ paths: String...) throws -> Result { try segment(paths.flatMap(Clips.read)) }

    private func codecs(_ path: String) throws -> [String] { try Probe.lines(path, "stream=codec_name") }

    private func expectNoTimeGap(_ path: String) throws {
        let times = try Contents.times(path, 0).compactMap(\.decoding)
        #expect(zip(times, times.dropFirst()).allSatisfy { (0.001..<0.3).contains($1 - $0) })
    }

    @Test(arguments: [
        ("", ["h264", "aac"]), ("-mpegts_flags latm", ["h264", "aac"]), ("-an", ["h264"]), ("-vn", ["aac"]),
        ("-c:v mpeg2video -c:a mp2", ["mpeg2video", "mp2"]),
        ("-c:a ac3 -mpegts_flags system_b", ["h264", "ac3"]),
        ("-output_ts_offset 95440", ["h264", "aac"]),
    ])
    func `the segments have the stream's frames, with AAC in ADTS`(coding: String, expected: [String]) throws
    {
        let clip = try clips.show("a.ts", seconds: 5, coding)
        let result = try segment(clip)
        #expect(result.segments.count == 3 && result.discontinuityCount == 1 && result.notices.isEmpty)
        #expect(try codecs(clips.write("second.ts", result.segments[1].bytes)) == expected)
        let (made, given) = (try Contents(result.path), try Contents(clip))
        #expect(made.pictures == given.pictures)
        #expect(made.audio.joined().count >= given.audio.joined().count - 2)
        try expectNoTimeGap(result.path)
    }

    @Test func `a stream that is joined in a long GOP starts at its keyframe, and is cut within the next`()
        throws
    {
        let clip = try clips.show("a.ts", seconds: 16, "-g 200")
        let result = try segment(Array(Clips.read(clip).dropFirst(188 * 40)))
        #expect(result.segments.map(\.milliseconds) == [2000, 2000, 2000, 2000])
        #expect(result.segments.map(\.startsWithKeyframe) == [true, false, false, false])
        #expect(try Probe.pictures([result.path]) == Array(Probe.pictures([clip]).suffix(200)))
    }

    @Test(
        arguments: [
            (0x06, [0x56, 5, 101, 110, 103, 9, 0]), (0x06, [0x59, 8, 101, 110, 103, 16, 0, 1, 0, 1]),
            (0x06, []),
            (0x86, []), (0x15, []), (0xC3, []), (0x1B, []), (0x81, []),
        ] as [(UInt8, [UInt8])])
    func `teletext, subtitles, cues, data and tracks that never begin are left out`(
        type: UInt8, descriptors: [UInt8]
    ) throws {
        let clip = try clips.show("a.ts", seconds: 3)
        let result = try segment(
            TransportEdits.adding(type: type, descriptors: descriptors, to: Clips.read(clip)))
        #expect(try codecs(result.path) == ["h264", "aac"])
        #expect(result.segments.map(\.milliseconds) == [2000, 1000])
    }

    @Test(arguments: [
        "-map 0:v -map 1:a -map 1:a -map 1:a -c:a:0 mp2",
        "-map 0:v -map 1:a -map 0:v -map 1:a -c:v:1 mpeg2video -c:a:1 mp2 -program st=0:st=1 -program st=2:st=3",
    ])
    func `of several tracks and programs, the first video and its AAC are taken`(tracks: String) throws {
        let result = try segment(clips.show("a.ts", seconds: 3, tracks))
        #expect(try codecs(result.path) == ["h264", "aac"])
        #expect(try Probe.frameCount("v", [result.path]) == 75)
        #expect(
            result.notices == [
                "only the h264 video and main aac audio are played; the other tracks are left out"
            ])
    }

    @Test(arguments: [
        "", "-output_ts_offset 9", "-output_ts_offset 5000", "-s 320x240", "-ar 44100",
        "-mpegts_start_pid 512",
        "-c:a mp2", "-an",
    ])
    func `a restart of the encoder is a discontinuity, and time goes on`(change: String) throws {
        let (first, second) = (try clips.show("a.ts", seconds: 4), try clips.show("b.ts", seconds: 4, change))
        let result = try segment(first, second)
        #expect(result.discontinuityCount == 2)
        let last = try clips.write("last.ts", #require(result.segments.last).bytes)
        let entries = "stream=codec_name,width,sample_rate"
        // Audio that ends goes on as silence, and another codec as AAC.
        #expect(
            try Probe.lines(last, entries)
                == Probe.lines(["-an", "-c:a mp2"].contains(change) ? first : second, entries))
        #expect(try Probe.frameCount("v", [result.path]) >= 199)
        try expectNoTimeGap(result.path)
    }

    @Test func `main audio in another codec becomes AAC where the stream has AAC too`() throws {
        let result = try segment(
            clips.show("a.ts", "-map 0 -map 1 -map 1 -c:a:0 ac3 -ac:a:1 1 -metadata:s:a:1 language=deu"))
        #expect(try Probe.lines(result.path, "stream=codec_name,channels", streams: "a") == ["aac", "2"])
    }

    @Test func `a frame that the source has not completed is left out at a restart`() throws {
        let stream = try Clips.read(clips.show("a.ts", seconds: 4, "-an"))
        let keyframes = stride(from: 0, to: stream.count, by: 188).filter {
            TSPacket(parsing: stream.span.bytes, at: $0)?.flags.contains(.isRandomAccess) == true
        }
        let part = Array(stream[..<(keyframes[3] + 3 * 188)])
        // The frame before it goes too at a restart, since continuity counters may hide the damage. At the end,
        // nothing tells it from a whole one.
        #expect(try Contents.times(segment(part + part).path, 0).count == 74 + 76)
    }

    @Test func `a program without video and audio is a failure, and no stream at all is none`() throws {
        let clip = try Clips.read(clips.show("a.ts", seconds: 1, "-an"))
        // Teletext.
        let stream = TransportEdits.changingMap(of: clip) { $0[12...] = [0x06, 0xE1, 0, 0xF0, 2, 0x56, 0] }
        let failure = #expect(throws: StageError.self) { try segment(stream) }
        #expect(failure?.message == "the stream's main program has no video and no audio")
        #expect(try segment([]).segments.isEmpty)
    }
}
