import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

/// What players expect of a remux.
@Suite struct OutputStreamTests {
    let clips: Clips
    private static let hevc = "-c:v libx265 -preset ultrafast -x265-params log-level=none:pools=none"

    init() throws { clips = try Clips() }

    @Test(arguments: ["a.h264", "a.avi", "a.hevc", "copied.mp4"])
    func `B-frames without presentation times get them in the order of showing`(_ name: String) throws {
        let coding = name == "a.hevc" ? Self.hevc : "-c:v libx264 -preset veryfast -g 12 -bf 3"
        let isCopied = name == "copied.mp4"
        var source = try clips.make(isCopied ? "a.h264" : name, "\(Clips.video) -pix_fmt yuv420p \(coding)")
        if isCopied { source = try clips.make(name, "-i \(source) -c copy") }
        let stream = try clips.write("a.ts", try Bench().transportStream(.init(location: source)))
        let shown = try Probe.lines(stream, "frame=pts").compactMap { Int($0) }
        #expect(
            shown.count == 30 && zip(shown, shown.dropFirst()).allSatisfy { abs($1 - $0 - 3600) <= 1 },
            "\(shown)")
    }

    @Test(arguments: ["mp4", "mov"]) func `HEVC is tagged hvc1`(_ ending: String) throws {
        let source = try clips.make("a.ts", "\(Clips.video) -pix_fmt yuv420p \(Self.hevc)")
        let out = clips.path("out.\(ending)")
        try Bench().record(try Clips.read(source), .init(path: out))
        #expect(try Probe.lines(out, "stream=codec_tag_string") == ["hvc1"])
        #expect(try Contents(out) == Contents(source))
    }

    @Test func `rotation is kept, or told, or applied`() throws {
        var file = try Clips.read(try clips.make("plain.mp4", "\(Clips.video) \(Clips.h264)"))
        // The matrix of the track header (ISO/IEC 14496-12, 8.3.2) turns the picture clockwise.
        let matrix = try #require(Clips.contents(of: "tkhd", in: file)) + 40
        let turned: [Int32] = [0, 0x10000, 0, -0x10000, 0]
        file.replaceSubrange(
            matrix..<matrix + 20, with: turned.flatMap { withUnsafeBytes(of: $0.bigEndian, Array.init) })
        let source = try clips.write("a.mp4", file)
        try Bench().recordFrames(.init(location: source), .init(path: clips.path("out.mp4")))
        #expect(try Probe.lines(clips.path("out.mp4"), "stream_side_data=rotation") == ["-90"])
        let bench = Bench()
        _ = try bench.transportStream(.init(location: source))
        #expect(bench.muxerNotices.count == 1 && bench.muxerNotices[0].contains("rotation by 90 degrees"))
        var upright = Recorder.Options(path: clips.path("out.ts"))
        upright.transcoding = try TranscodeOptions(.all)
        try Bench().recordFrames(.init(location: source), upright)
        #expect(try Probe.lines(upright.path, "stream=width,height") == ["120", "160"])
        #expect(try TranscoderTests.similarity(upright.path, source) > 30)
    }

    @Test func `a long title is cut between characters`() throws {
        let title = String(repeating: "語", count: 86)
        let source = try clips.make("a.mp4", "\(Clips.video) \(Clips.h264) -metadata title=\(title)")
        let bench = Bench()
        let stream = try clips.write("a.ts", try bench.transportStream(.init(location: source)))
        #expect(try Probe.lines(stream, "program_tags=service_name") == [String(title.prefix(66))])
        #expect(bench.muxerNotices == ["the title is too long for a service name: it is cut to 198 bytes"])
    }

    @Test func `one program of a multiplex keeps its name and number`() throws {
        let source = try clips.make(
            "a.ts",
            "\(Clips.video) \(Clips.audio) -map 0 -map 1 -map 0 -map 1 \(Clips.h264) -c:a aac"
                + " -program title=One:program_num=11:st=0:st=1 -program title=Two:program_num=22:st=2:st=3")
        var options = MediaInput.Options(location: source)
        options.streams = "p:22"
        let stream = try clips.write("b.ts", try Bench().transportStream(options))
        #expect(try Probe.lines(stream, "program=program_num:program_tags=service_name") == ["22", "Two"])
        #expect(try Contents.kinds(stream) == ["video", "audio"])
        options.streams = "p:3"
        #expect(Bench().failure(options).hasSuffix("has no stream 'p:3'; its programs are 11, 22"))
    }

    @Test func `of an HLS master the best rendition is taken unless another is chosen`() throws {
        var master = "#EXTM3U\n"
        for (name, size, rate) in [
            ("low", "160x120", 200_000), ("high", "320x240", 600_000), ("mid", "240x180", 400_000),
        ] {
            _ = try clips.show("\(name).m3u8", seconds: 1, size: size, "-hls_playlist_type vod")
            master += "#EXT-X-STREAM-INF:BANDWIDTH=\(rate)\n\(name).m3u8\n"
        }
        var options = MediaInput.Options(location: try clips.write("master.m3u8", text: master))
        for (streams, width) in [("", "320"), ("v", "320"), ("p:0", "160")] {
            options.streams = streams
            let bench = Bench()
            let stream = try clips.write("a.ts", try bench.transportStream(options))
            #expect(try Probe.lines(stream, "stream=width", streams: "v") == [width])
            #expect(bench.notices().contains { $0.contains("taking p:1; --streams") } == (width == "320"))
        }
    }

    @Test func `messages keep FFmpeg's causes and drop its advice`() {
        let causes = [
            "Connection to tcp://127.0.0.1:9 failed: Connection refused",
            "moov atom not found", "HTTP error 404 Not Found",
        ]
        #expect(causes.map(FFmpeg.withoutAdvice) == causes)
        let line =
            "Malformed AAC bitstream detected. Use the audio bitstream filter 'aac_adtstoasc' ('-bsf:a')"
        #expect(FFmpeg.withoutAdvice(line) == "Malformed AAC bitstream detected")
        #expect(FFmpeg.withoutAdvice("Consider increasing the value for the 'analyzeduration' option") == "")
        #expect(
            FFmpeg.withoutAdvice("truehd in MP4 support is experimental, add '-strict -2' if you want it.")
                == "")
    }
}
