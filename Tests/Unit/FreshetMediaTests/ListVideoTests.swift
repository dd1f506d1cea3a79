import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct ListVideoTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    private func video(_ name: String, _ options: String) throws -> String {
        try clips.make(name, "\(Clips.video) \(Clips.audio) -preset ultrafast -c:a aac \(options)")
    }

    @Test(arguments: [
        (["libx264", "mpeg2video", "libx265", "libx264"], "h264"), (["libx265", "libx264"], "h264"),
        (["libx265", "libx265"], "hevc"), (["mpeg2video", "mpeg2video"], "mpeg2video"),
    ])
    func `the video has one codec, and its times rise`(encoders: [String], codec: String) throws {
        let sent = try clips.send(encoders.enumerated().map { try video("\($0).mkv", "-c:v \($1) -bf 2") })
            .path
        #expect(try Probe.lines(sent, "stream=codec_name") == [codec, "aac"])
        #expect(try Probe.frameCount("v", [sent]) == 30 * encoders.count)
        let times = try Contents.times(sent, 0).compactMap(\.decoding)
        #expect(zip(times, times.dropFirst()).allSatisfy { $1 - $0 > 0.009 }, "\(times)")
    }

    @Test(arguments: ["libx265", "mpeg2video", "mpeg4"])
    func `video beyond the preview is encoded in the list's codec`(encoder: String) throws {
        let first = try video("a.mkv", "-c:v \(encoder) -t 0.2")
        let paths =
            Array(repeating: first, count: PlaylistPreview.mediaLimit + 1) + [
                try video("b.mkv", "-c:v libx264")
            ]
        let sent = try clips.send(paths).path
        #expect(try Probe.lines(sent, "stream=codec_name") == Probe.lines(first, "stream=codec_name"))
        #expect(try Probe.frameCount("v", [sent]) == 5 * (paths.count - 1) + 30)
    }

    @Test func `music gets its cover art, the cover beside it, or a card, also before the first video`()
        throws
    {
        let art = "-f lavfi -i color=s=48x48:d=0.04 -map 0 -map 1 -c:v png -disposition:v attached_pic"
        var paths = [
            try clips.make("a.mp3", Clips.audio), try video("b.mp4", "-c:v libx264"),
            try clips.make("c.flac", "\(Clips.audio) \(art)"), try clips.make("d.mp2", Clips.audio),
        ]
        var sent = try clips.send(paths).path
        #expect(try Probe.runs(sent, "width", streams: "v") == ["160", "48", "160"])
        let steps = try Probe.steps("v", sent)
        #expect((118...122).contains(steps.count) && steps.allSatisfy { $0 < 0.09 }, "\(steps)")
        #expect(try Probe.frameCount("v", [clips.send(paths, .off).path]) == 30)
        _ = try clips.make("Cover.jpg", "-f lavfi -i color=s=64x64 -frames:v 1")
        sent = try clips.send(paths).path
        #expect(try Probe.runs(sent, "width", streams: "v") == ["64", "160", "48", "64"])
        paths.remove(at: 1)
        #expect(try Contents.kinds(clips.send(paths).path) == ["audio"])
    }

    @Test(arguments: zip([nil, "240p", "320x180"], [["160", "120"], ["320", "240"], ["320", "180"]]))
    func `with all tracks re-encoded, the video keeps one size and one frame rate`(
        size: String?, expected: [String]
    )
        throws
    {
        let paths = [
            try video("a.mp4", "-c:v libx264"),
            try video("b.mkv", "-c:v libx264 -vf scale=90:160,setsar=1,fps=60"),
            try video("c.mkv", "-c:v mpeg4 -vf scale=200:100,setsar=4/3,fps=10"),
            try clips.make("d.mp3", Clips.audio),
        ]
        var options = try TranscodeOptions(.all)
        options.size = try size.map(FreshetMedia.PictureSize.init)
        let sent = try clips.send(paths, options)
        #expect(try ["width", "height"].flatMap { try Probe.runs(sent.path, $0, streams: "v") } == expected)
        let steps = try Probe.steps("v", sent.path)
        #expect(steps.count > 115 && steps.allSatisfy { abs($0 - 0.04) < 0.001 }, "\(steps)")
        #expect(!sent.notices.contains { $0.contains("PMT") })
    }
}
