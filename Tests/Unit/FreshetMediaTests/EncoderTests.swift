import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct EncoderTests {
    /// Matroska states the highest frame rate, and MP4 the mean.
    @Test(arguments: [("a.mkv", "out.ts"), ("a.mp4", "out.ts"), ("a.mkv", "out.webm")])
    func `keyframes come each second at a variable frame rate`(source: String, output: String) throws {
        let clips = try Clips()
        // 25 frames a second for two seconds, then one.
        let frames =
            "-f lavfi -i smptebars=s=160x120:r=25:d=6 -vf select=lt(t\\,2)+not(mod(n\\,25)) -vsync vfr"
        var options = Recorder.Options(path: clips.path(output))
        options.transcoding = try TranscodeOptions(.all)
        let input = try clips.make(source, "\(frames) \(Clips.h264) -bf 0")
        try Bench().recordFrames(.init(location: input), options)
        let times = try zip(Contents.times(options.path, 0), Probe.lines(options.path, "packet=flags"))
            .filter { $1.hasPrefix("K") }.map(\.0.presentation)
        #expect(times.map { Int((($0 - times[0]) * 100).rounded()) } == [0, 100, 200, 300, 400, 500])
    }
}
