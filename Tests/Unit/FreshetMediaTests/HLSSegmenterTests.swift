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
        let segmenter = try HLSSegmenter {
            result.segments.append($0)
        } report: {
            result.notices.append($0)
        }
        try segmenter.run(StoredEnds(stream))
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

    /// `stream` with a further stream in its PMT, which has one PES packet after every tenth PMT.
    private func adding(type: UInt8, descriptors: [UInt8], to stream: [UInt8]) -> [UInt8] {
        var (output, count): ([UInt8], Int) = ([], 0)
        func append(_ packet: [UInt8]) { output += packet + repeatElement(0xFF, count: 188 - packet.count) }
        for offset in stride(from: 0, to: stream.count, by: 188) {
            let packet = Array(stream[offset..<offset + 188])
            guard packet[1...2] == [0x50, 0] else {
                append(packet)
                continue
            }
            var section = Array(packet[5..<4 + Int(packet[7])])
            section += [type, 0xE1, 0x50, 0xF0, UInt8(descriptors.count)] + descriptors
            section[2] = UInt8(section.count + 1)
            let checksum = SectionChecksum.of(section.span.bytes)
            append(Array(packet[..<5]) + section + withUnsafeBytes(of: checksum.bigEndian) { Array($0) })
            if count % 10 == 0 {
                let header: [UInt8] = [0x47, 0x41, 0x50, 0x10 | UInt8(count / 10 % 16)]
                append(header + [0, 0, 1, 0xBD, 0, 178, 0x80, 0x80, 5, 0x27, 0, 1, 0, 1])
            }
            count += 1
        }
        return output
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
        let result = try segment(adding(type: type, descriptors: descriptors, to: Clips.read(clip)))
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
                "HLS has only the h264 video and aac audio; stream.ts has the other tracks too"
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
        // A PMT without the audio is read before the frames in front of it.
        #expect(result.discontinuityCount == 2 || change == "-an" && result.discontinuityCount == 3)
        let last = try clips.write("last.ts", #require(result.segments.last).bytes)
        let entries = "stream=codec_name,width,sample_rate"
        #expect(try Probe.lines(last, entries) == Probe.lines(second, entries))
        #expect(try Probe.frameCount("v", [result.path]) >= 199)
        try expectNoTimeGap(result.path)
    }

    @Test func `a frame that the source has not completed is left out, at a restart and at the end`() throws {
        let stream = try Clips.read(clips.show("a.ts", seconds: 4, "-an"))
        let keyframes = stride(from: 0, to: stream.count, by: 188).filter {
            TSPacket(parsing: stream.span.bytes, at: $0)?.flags.contains(.isRandomAccess) == true
        }
        let part = Array(stream[..<(keyframes[3] + 3 * 188)])
        #expect(try Contents.times(segment(part + part).path, 0).count == 150)
    }

    @Test func `a program without video and audio is a failure, and no stream at all is none`() throws {
        var stream = try Clips.read(clips.show("a.ts", seconds: 1, "-an"))
        for map in stride(from: 5, to: stream.count, by: 188) where stream[map - 4] == 0x50 {
            stream[map + 12] = 0xC3
            let checksum = SectionChecksum.of(stream.span.bytes.extracting(map..<map + 17))
            stream.replaceSubrange(
                map + 17..<map + 21, with: withUnsafeBytes(of: checksum.bigEndian) { Array($0) })
        }
        let failure = #expect(throws: StageError.self) { try segment(stream) }
        #expect(failure?.message == "the stream's first program has no video and no audio")
        #expect(try segment([]).segments.isEmpty)
    }
}
