import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct KeyframeStartTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    @Test(
        arguments: ["mkv", "mp4", "mov"],
        [
            "", "-g 150", "-x264-params open-gop=1:bframes=2:b-adapt=0", "-c:v mpeg2video",
            "-c:v libx265 -x265-params log-level=none",
        ])
    func `a recording that joins between keyframes has its pictures from the next, and all its audio`(
        ending: String, coding: String
    ) throws {
        let source = try Clips.read(clips.show("a.ts", seconds: 8, coding))
        let rest = Array(source.dropFirst(source.count / 188 / 6 * 188))
        let out = clips.path("out.\(ending)")
        let bench = Bench()
        try bench.record(rest, .init(path: out))
        #expect(bench.notices().first?.hasPrefix("the video begins at the first keyframe") == true)
        let pictures = try Probe.pictures([out])
        let times = try (0...1).map { try Contents.times(out, $0).map(\.presentation) }
        #expect(pictures.count == times[0].count && pictures.count >= (coding == "-g 150" ? 50 : 145))
        #expect(try pictures == Probe.pictures([clips.path("a.ts")]).suffix(pictures.count))
        #expect(times[0][0] == times[0].min() && (ending == "mkv" || times[0][0] < 0.15), "\(times)")
        let ends = try (0...1).map {
            try Contents.times(clips.path("a.ts"), $0).map(\.presentation).max() ?? 0
        }
        let drift = (times[0].max() ?? 0) - (times[1].max() ?? 0) - (ends[0] - ends[1])
        #expect(abs(drift) < 0.005)
        #expect(try times[1].count == Contents.times(clips.write("rest.ts", rest), 1).count)
    }

    @Test(arguments: ["mkv", "mp4"]) func `video alone starts at zero`(ending: String) throws {
        let source = try Clips.read(clips.show("a.ts", seconds: 6, "-an -g 75"))
        let out = clips.path("out.\(ending)")
        try Bench().record(Array(source.dropFirst(source.count / 188 / 6 * 188)), .init(path: out))
        #expect(try Contents.times(out, 0)[0].presentation < 0.15)
    }

    @Test(arguments: ["mkv", "mp4"]) func `a duration counts from the keyframe`(ending: String) throws {
        let source = try Clips.read(clips.show("a.ts", seconds: 6, "-g 75"))
        var options = Recorder.Options(path: clips.path("out.\(ending)"))
        options.duration = .seconds(1)
        try Bench().record(Array(source.dropFirst(source.count / 188 / 6 * 188)), options)
        #expect(try Probe.frameCount("v", [options.path]) == 25)
        #expect(try (45...48).contains(Probe.frameCount("a", [options.path])))
    }

    @Test func `audio that precedes a late video is kept`() throws {
        let path = try clips.show("a.ts", seconds: 4, "-vf select=gt(t\\,2) -vsync passthrough")
        try Bench().record(Clips.read(path), .init(path: clips.path("out.mkv")))
        #expect(try Contents(clips.path("out.mkv")) == Contents(path))
    }

    @Test func `audio is kept where no keyframe comes`() throws {
        let source = try Clips.read(clips.show("a.ts", seconds: 4, "-g 250"))
        let path = try clips.write("rest.ts", Array(source.dropFirst(source.count / 188 / 4 * 188)))
        try Bench().record(Clips.read(path), .init(path: clips.path("out.mkv")))
        #expect(try Contents.kinds(clips.path("out.mkv")) == ["audio"])
        #expect(try Contents.times(clips.path("out.mkv"), 0).count == Contents.times(path, 1).count)
    }
}
