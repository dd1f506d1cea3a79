import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct FrameSeekTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    private func options(_ locations: String..., start: Int64 = 0, duration: Int64? = nil)
        -> MediaInput.Options
    {
        var options = MediaInput.Options(location: locations[0])
        options.furtherLocations = Array(locations.dropFirst())
        options.start = .milliseconds(start)
        options.duration = duration.map { .milliseconds($0) }
        return options
    }

    private func refusal(_ options: MediaInput.Options) -> String {
        let error = #expect(throws: StageError.self) { try Bench().transportStream(options) }
        #expect(error?.kind == .usage)
        return error?.message ?? ""
    }

    @Test(arguments: ["a.mp4", "a.mkv", "a.flv", "a.avi", "a.ts", "a.m2ts"])
    func `the start is the keyframe at or before its time, and a start past the end is refused`(name: String)
        throws
    {
        let path = try clips.show(name, seconds: 4, name == "a.m2ts" ? "-c:a ac3" : "")
        let all = try Probe.pictures([path])
        for (start, first) in [(2500, 50), (3200, 75), (400, 0)] as [(Int64, Int)] {
            #expect(try Probe.pictures([clips.play(options(path, start: start))]) == Array(all[first...]))
        }
        #expect(
            refusal(options(path, start: 5000)).contains(
                "past the end of \(path), whose length is 0:00:04 (4."))
    }

    @Test(arguments: ["a.mp4", "a.ts"])
    func `a duration ends video and audio together`(name: String) throws {
        let path = try clips.show(name, seconds: 4, "-bf 0")
        let played = try clips.play(options(path, start: 1000, duration: 2000))
        #expect(try Probe.pictures([played]) == Array(Probe.pictures([path])[25..<75]))
        let ends = try ["v", "a"].map {
            try Probe.lines(played, "packet=pts_time", streams: $0).compactMap { Double($0) }.max() ?? 0
        }
        #expect((-0.05...0.4).contains(ends[1] - ends[0]), "\(ends)")
    }

    @Test func `the keyframe of an open GOP counts from when it is shown`() throws {
        let path = try clips.make(
            "a.ts", "\(Clips.video) -c:v mpeg2video -bf 2 -g 12 -sc_threshold 1000000000")
        let all = try Probe.pictures([path])
        for (start, first) in [(920, 12), (960, 24)] as [(Int64, Int)] {
            var demuxed = options(path, start: start)
            demuxed.isDemuxed = true
            #expect(try Probe.pictures([clips.play(demuxed)]) == Array(all[first...]))
        }
    }

    @Test func `a transport stream stays bit for bit behind its tables`() throws {
        let path = try clips.show("a.ts", seconds: 4)
        let played = try Bench().transportStream(options(path, start: 2000))
        #expect(try Clips.read(path).suffix(played.count - 2 * 188).elementsEqual(played.dropFirst(2 * 188)))
        #expect(TransportFacts(played).continuityErrorCount == 0)
    }

    @Test func `a start counts the played time of a transport stream whose clock jumps`() throws {
        let late = try clips.show("a.ts", "-output_ts_offset 5000")
        let early = try clips.show("b.ts", "-vf negate")
        let both = try clips.join("c.ts", late, early)
        #expect(
            try Probe.pictures([clips.play(options(both, start: 3100))])
                == Array(Probe.pictures([early])[25...]))
        #expect(refusal(options(both, start: 4500)).contains("(4.0 s)"))
    }

    @Test func `a jump that is short beside a long transport stream is found too`() throws {
        let slow = "-f lavfi -i testsrc2=s=32x32:r=2:d=100 \(Clips.h264)"
        let both = try clips.join(
            "c.ts", clips.make("a.ts", slow), clips.make("b.ts", "\(slow) -output_ts_offset 140"))
        #expect(refusal(options(both, start: 220_000)).contains("whose length is 0:03:2"))
    }

    @Test func `a duration that no clock shows is not believed`() throws {
        var bytes = try Clips.read(clips.make("a.mkv", "\(Clips.video) \(Clips.h264)"))
        let duration = try #require(bytes.firstRange(of: [0x44, 0x89, 0x88]))
        bytes.replaceSubrange(duration.upperBound..<duration.upperBound + 2, with: [0x43, 0x30])
        #expect(
            try Probe.frameCount("v", [clips.play(options(clips.write("b.mkv", bytes), start: 500))]) == 18)
    }

    @Test func `start and duration count across entries and passes`() throws {
        let paths = [try clips.show("a.mp4", "-bf 0"), try clips.show("b.ts", "-bf 0 -vf negate")]
        let all = try Probe.pictures(paths + paths)
        var looped = options(paths[0], paths[1], start: 3000, duration: 4000)
        looped.rounds = nil
        #expect(try Probe.pictures([clips.play(looped)]) == Array(all[75..<175]))
        looped.start = .seconds(4)
        #expect(refusal(looped).hasSuffix("the list of inputs, whose length is 0:00:04 (4.0 s)"))
    }

    @Test func `a looped transport stream plays whole from its second pass on`() throws {
        let path = try clips.show("a.ts", "-bf 0")
        var looped = options(path, start: 1000, duration: 4000)
        looped.rounds = nil
        let played = try clips.play(looped)
        // Each pass lasts as long as its audio, which is 27 ms longer than its video.
        #expect(try Probe.pictures([played]) == Array(Probe.pictures([path, path, path])[25..<124]))
        #expect(try Probe.steps("v", played).allSatisfy { (0.039..<0.08).contains($0) })
    }

    @Test func `audio starts at the frame of its time`() throws {
        let path = try clips.make("a.mp3", "-f lavfi -i sine=r=48000:d=4")
        let count = try Probe.frameCount("a", [clips.play(options(path, start: 1000, duration: 2400))])
        #expect((100...101).contains(count))
    }

    @Test func `an entry plays from its start-time to its stop-time`() throws {
        let all = try Probe.pictures([clips.show("a.mp4", seconds: 4, "-bf 0")])
        let list = try clips.write(
            "a.m3u",
            text:
                "#EXTVLCOPT:start-time=1.0\n#EXTVLCOPT:stop-time=3\na.mp4\n#EXTVLCOPT:stop-time=soon\na.mp4\n"
        )
        let bench = Bench()
        #expect(try Probe.pictures([clips.play(options(list), on: bench)]) == all[25..<75] + all)
        #expect(bench.notices() == ["\(list): a stop-time that is no number of seconds is not used"])
        #expect(try Probe.pictures([clips.play(options(list, start: 1000))]) == all[50..<75] + all)
        #expect(try Probe.pictures([clips.play(options(list, start: 5000))]) == Array(all[75...]))
    }
}
