import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct FLVRemuxerTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    /// The FLV file of the transport streams at `paths` in turn, and the failures on the way.
    private func remux(_ paths: String..., transcodes: Bool = false) throws -> (
        path: String, failures: [String]
    ) {
        var output: [UInt8] = []
        var failures: [String] = []
        let reader = try FLVRemuxer.makeReader(transcodes: transcodes) {
            output += $0
            return true
        } report: {
            if case .failure(let reason) = $0 { failures.append(reason) }
        }
        for packet in try TransportEdits.packets(paths.flatMap(Clips.read)) {
            try packet.withUnsafeBytes { try reader.append($0) }
        }
        try reader.finish()
        return (try clips.write("out.flv", output), failures)
    }

    /// Each track starts near zero, never goes back, and ends near `seconds`.
    private func expectContinuous(_ path: String, seconds: Int) throws {
        let tags = try FLV(path).tags
        for isAudio in [false, true] {
            let times = tags.filter { FLV.isAudio($0) == isAudio }.map {
                $0[4...6].reduce(0) { $0 << 8 | Int($1) }
            }
            #expect(times == times.sorted())
            #expect(abs(try #require(times.last) - seconds * 1000) < 500)
        }
        #expect(tags.first?[4...7] == [0, 0, 0, 0])
    }

    @Test(arguments: [
        "-ar 44100", "-s 320x240", "-ac 1 -profile:v high -x264-params cabac=1", "-output_ts_offset 5000",
        "-s 320x240 -mpegts_start_pid 512", "-c:a libmp3lame",
    ])
    func `a change of the tracks and back loses no picture, and time goes on`(change: String) throws {
        let (first, second) = (try clips.show("a.ts"), try clips.show("b.ts", change))
        let (output, failures) = try remux(first, second, first)
        #expect(failures.isEmpty)
        #expect(try Probe.pictures([output]) == Probe.pictures([first, second, first]))
        #expect(try Contents.kinds(output).sorted() == ["audio", "video"])
        try expectContinuous(output, seconds: 6)
    }

    @Test(arguments: [
        ("-x264-params cabac=1", [3, 1]), ("-ar 44100", [1, 3]), ("-mpegts_start_pid 512", [1, 1]),
    ])
    func `only the track that has changed gets new sequence headers`(change: String, counts: [Int]) throws {
        let (first, second) = (try clips.show("a.ts"), try clips.show("b.ts", change))
        let headers = try FLV(remux(first, second, first).path).tags.filter(FLV.isHeader)
        #expect([headers.count { !FLV.isAudio($0) }, headers.count(where: FLV.isAudio)] == counts)
    }

    @Test func `audio that begins late, ends and returns with another rate is sent`() throws {
        let silent = try clips.show("a.ts", "-an")
        let (first, second) = (try clips.show("b.ts"), try clips.show("c.ts", rate: 44100))
        let (output, failures) = try remux(silent, silent, silent, first, silent, silent, silent, second)
        #expect(failures.isEmpty)
        #expect(try Probe.pictures([output]).count == 400)
        let audio = try FLV(output).tags.filter(FLV.isAudio)
        #expect(Set(audio.filter(FLV.isHeader).map { $0.dropFirst(13) }).count == 2)
        #expect(audio.count >= (try Probe.frameCount("a", [first, second])) - 4)
        try expectContinuous(output, seconds: 16)
    }

    @Test func `tracks that FLV cannot carry are transcoded`() throws {
        let (output, failures) = try remux(clips.show("a.ts", "-c:v mpeg2video -c:a ac3"), transcodes: true)
        #expect(try failures.isEmpty && Probe.lines(output, "stream=codec_name") == ["h264", "aac"])
        try expectContinuous(output, seconds: 2)
    }

    @Test(arguments: [("-c:a mp2", "mp2 audio"), ("-c:v mpeg4", "mpeg4 video")])
    func `without transcoding, such a track is one failure, and the stream resumes after it`(
        coding: String, name: String
    ) throws {
        let (good, bad) = (try clips.show("a.ts"), try clips.show("b.ts", coding))
        let (output, failures) = try remux(good, bad, good)
        #expect(failures == ["RTMP cannot carry \(name); re-encode the stream with --transcode all"])
        #expect(try Probe.pictures([output]) == Probe.pictures([good, good]))
    }
}
