import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct PixelAspectTests {
    let clips: Clips
    private static let video = "-f lavfi -i testsrc2=s=160x120:r=25:d=0.6 -pix_fmt yuv420p"
    private static let hevc = "-c:v libx265 -preset ultrafast -x265-params log-level=none:pools=none"

    init() throws { clips = try Clips() }

    /// The pixel aspect ratio of each frame.
    private func ratios(_ path: String) throws -> [String] {
        try Probe.lines(path, "frame=sample_aspect_ratio", streams: "v")
    }

    /// A 16:9 clip whose frames state square pixels.
    private func widened(_ name: String, _ coding: String) throws -> String {
        let square = try clips.make("square-\(name)", "\(Self.video) \(coding)")
        return try clips.make(name, "-i \(square) -c copy -aspect 16:9")
    }

    @Test(arguments: [
        ("a.mp4", Clips.h264), ("a.mkv", Clips.h264), ("a.mp4", hevc), ("a.mkv", "-c:v mpeg2video"),
    ])
    func `a ratio that only the container states reaches a transport stream`(name: String, coding: String)
        throws
    {
        let (source, bench) = (try widened(name, coding), Bench())
        let out = try clips.write("out.ts", try bench.transportStream(.init(location: source)))
        #expect(try ratios(out) == Array(repeating: "4:3", count: 15))
        #expect(try Probe.pictures([out]) == Probe.pictures([source]))
        #expect(bench.muxerNotices.isEmpty)
    }

    @Test func `a ratio that cannot be written is reported, and transcoding keeps it`() throws {
        let (source, bench) = (try widened("a.mkv", "-c:v mpeg4"), Bench())
        _ = try bench.transportStream(.init(location: source))
        #expect(bench.muxerNotices.count == 1 && bench.muxerNotices[0].contains("pixel aspect ratio 4:3"))
        var options = Recorder.Options(path: clips.path("out.ts"))
        options.transcoding = try TranscodeOptions(.all)
        try Bench().recordFrames(.init(location: source), options)
        #expect(try ratios(options.path) == Array(repeating: "4:3", count: 15))
    }

    @Test func `members of a playlist keep their own ratios`() throws {
        var input = MediaInput.Options(location: try widened("a.mp4", Clips.h264))
        input.furtherLocations = [clips.path("square-a.mp4")]
        let out = try clips.write("out.ts", try Bench().transportStream(input))
        #expect(try ratios(out) == ["4:3", "1:1"].flatMap { repeatElement($0, count: 15) })
    }

    @Test(arguments: ["ts", "mkv"]) func `transcoding follows a change of the ratio`(_ ending: String) throws
    {
        let parts = try ["4:3", "16:9"].enumerated().map {
            try clips.make("\($0).m2v", "\(Self.video) -c:v mpeg2video -aspect \($1)")
        }
        let joined = try clips.join("a.m2v", parts[0], parts[1])
        let source = try clips.make("a.ts", "-fflags +genpts -i \(joined) -c copy")
        var options = Recorder.Options(path: clips.path("out.\(ending)"))
        options.transcoding = try TranscodeOptions(.all)
        try Bench().record(try Clips.read(source), options)
        let expected = try ratios(source)
        #expect(Set(expected) == ["1:1", "4:3"])
        #expect(try clips.recording("out", ending).flatMap(ratios) == expected)
    }
}
