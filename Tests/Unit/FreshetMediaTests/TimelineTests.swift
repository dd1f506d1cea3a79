import FreshetCore
import Testing

@testable import FreshetMedia

/// Ordinary files whose tracks and times are not simple, sent as a transport stream.
@Suite struct TimelineTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    private func send(_ paths: String...) throws -> (path: String, notices: [String]) {
        let bench = Bench()
        var options = MediaInput.Options(location: paths[0])
        options.furtherLocations = Array(paths.dropFirst())
        let bytes = try bench.transportStream(options)
        let facts = TransportFacts(bytes)
        #expect(facts.continuityErrorCount == 0 && facts.clockSteps.allSatisfy { $0 > 0 && $0 <= 100 })
        return (try clips.write("sent.ts", bytes), bench.notices() + bench.muxerNotices)
    }

    private func seconds(_ path: String) throws -> Double {
        let times = try Contents.times(path, 0).map(\.presentation).sorted()
        return try #require(times.last) - times[0] + 0.04
    }

    @Test func `subtitles that overlap, or outlast their file, move no picture`() throws {
        let text = try clips.write(
            "a.srt", text: "1\n00:00:03,000 --> 00:00:09,000\nA\n\n2\n00:00:03,500 --> 00:00:04,000\nB\n")
        let film = try clips.make(
            "a.mkv", "-i \(clips.show("plain.mkv", seconds: 5)) -i \(text) -map 0 -map 1 -map 1 -c copy")
        #expect(try abs(seconds(send(film, film).path) - 10) < 0.1)
    }

    @Test(arguments: [14, 200])
    func `silent video that stands still keeps its length, in a list, a recording and HLS`(pause: Int) throws
    {
        let screen = try clips.show(
            "a.mkv", "-an -bf 0 -vf setpts=PTS+gte(N\\,30)*\(pause)/TB -vsync passthrough")
        let stream = try Clips.read(send(screen, screen).path)
        try Bench().record(stream, .init(path: clips.path("out.mkv")))
        #expect(try abs(seconds(clips.path("out.mkv")) - Double(4 + 2 * pause)) < 0.05)
        let bench = try LiveBench()
        var segments: [HLSSegment] = []
        bench.outputs = [
            try .hls(of: bench.ring, variants: { [] }, deliver: { segments.append($0) }, report: { _ in })
        ]
        try bench.play(stream)
        try bench.finish()
        #expect(
            segments.reduce(0) { $0 + $1.milliseconds } == 4000 + 2000 * pause
                && segments.count(where: \.isDiscontinuous) == 1)
    }

    @Test func `a pause of over ten minutes is left out, with a notice`() throws {
        let sent = try send(
            clips.show("a.mkv", "-an -bf 0 -vf setpts=PTS+gte(N\\,30)*700/TB -vsync passthrough"))
        #expect(
            try seconds(sent.path) < 2.1
                && sent.notices == ["the input has pauses of over 600 s, which are left out"])
    }

    @Test func `segments with all their video before their audio are interleaved`() throws {
        let list = try clips.show("a.m3u8", seconds: 14, size: "64x48", "-hls_time 7 -hls_segment_type fmp4")
        let sent = try send(list)
        #expect(try sent.notices == [] && abs(seconds(sent.path) - 14) < 0.1)
    }

    @Test func `each language returns to its PID, and the default is the first`() throws {
        func film(_ name: String, _ first: String, _ second: String) throws -> String {
            try clips.show(
                name,
                "-map 0 -map 1 -map 1 -metadata:s:a:0 language=\(first) -metadata:s:a:1 language=\(second)"
                    + " -disposition:a:0 0 -disposition:a:1 default"
            )
        }
        let sent = try send(
            film("a.mkv", "deu", "eng"), clips.show("slate.mkv", "-an"), film("b.mkv", "eng", "deu"))
        let tail = try clips.write("tail.ts", Array(Clips.read(sent.path).suffix(188 * 400)))
        #expect(try Probe.lines(sent.path, "stream=id") == ["0x100", "0x101", "0x102"])
        #expect(try Probe.lines(tail, "stream=id", streams: "m:language:eng") == ["0x101"])
    }

    @Test func `what an edit list hides is not recorded, and takes no time in a copy`() throws {
        let cut = try clips.make("a.mp4", "-ss 3 -i \(clips.show("whole.mp4", seconds: 5, "-g 250")) -c copy")
        try Bench().recordFrames(.init(location: cut), .init(path: clips.path("out.mkv")))
        #expect(try Probe.frameCount("v", [clips.path("out.mkv")]) == 50)
        let sent = try send(cut)
        #expect(try seconds(sent.path) < 2.2 && Probe.frameCount("a", [sent.path]) < 100)
        #expect(sent.notices.count == 1 && sent.notices[0].contains("edit list hides"))
    }

    @Test(
        arguments: ["mkv", "mp4", "mov"],
        [
            "a.ts -c:a s302m -strict -2", "a.m2ts -c:a pcm_bluray", "a.m2ts -c:a truehd -strict -2",
            "a.avi -c:v utvideo",
            "a.flv -c:v flv -bf 0 -c:a nellymoser -ac 1 -ar 44100",
        ])
    func `a track that the container refuses is transcoded`(ending: String, coding: String) throws {
        let words = coding.split(separator: " ", maxSplits: 1).map(String.init)
        var input = MediaInput.Options(location: try clips.show(words[0], seconds: 1, words[1]))
        input.isDemuxed = true
        let output = clips.path("out.\(ending)")
        try Bench().recordFrames(input, .init(path: output))
        #expect(try Probe.frameCount("v", [output]) == 25 && Probe.frameCount("a", [output]) > 30)
    }
}
