import FreshetCore
import FreshetWire
import TestSupport
import Testing

@testable import FreshetMedia

@Suite struct EntryJoinerTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    private func options(_ locations: [String], rounds: Int = 1) -> MediaInput.Options {
        var options = MediaInput.Options(location: locations[0])
        options.furtherLocations = Array(locations.dropFirst())
        options.rounds = rounds
        return options
    }

    @Test(arguments: ["a.mp4", "a.mkv", "a.flv"], [44100, 48000])
    func `a loop has neither gaps nor overlaps, so that nothing drifts`(name: String, rate: Int) throws {
        let rounds = TestSize.value(25, full: 100)
        let played = try clips.play(options([clips.show(name, seconds: 0.6, rate: rate)], rounds: rounds))
        let pictures = try Probe.steps("v", played)
        #expect(pictures.count == 15 * rounds - 1 && pictures.allSatisfy { abs($0 - 0.04) < 0.0015 })
        let sounds = try Probe.steps("a", played)
        #expect(sounds.allSatisfy { abs($0 - 1024 / Double(rate)) < 0.003 })
        #expect(abs(Double(sounds.count) * 1024 / Double(rate) - 0.6 * Double(rounds)) < 0.05)
    }

    @Test func `decoding times rise evenly enough where B-frames begin`() throws {
        let played = try clips.play(
            options([clips.show("a.mp4", seconds: 0.6, "-bf 0"), clips.show("b.mp4", seconds: 0.6)]))
        let times = try Contents.times(played, 0).compactMap(\.decoding)
        #expect(zip(times, times.dropFirst()).allSatisfy { $1 - $0 > 0.009 }, "\(times)")
        #expect(try Probe.steps("v", played).allSatisfy { abs($0 - 0.04) < 0.001 })
    }

    @Test func `audio that is ahead at a new PMT version does not make the next video late`() throws {
        let long = "\(Clips.video) \(Clips.audio) \(Clips.h264) -vf trim=end=0.6 -af atrim=end=0.69"
        let paths = [try clips.make("a.mp4", long), try clips.show("b.mp4", seconds: 0.6, "-s 96x64")]
        let sent = try clips.send(options(paths, rounds: 3))
        #expect(sent.notices.contains { $0.contains("new PMT version") })
        let bytes = try Clips.read(sent.path)
        let clocks = stride(from: 0, to: bytes.count, by: TSPacket.byteCount)
            .compactMap { TSPacket(parsing: bytes.span.bytes, at: $0) }
            .filter { $0.flags.contains(.hasClockReference) }.map(\.clockReference)
        // The PCR of a late frame is one tick of 90 kHz after the last.
        #expect(clocks.count > 80 && zip(clocks, clocks.dropFirst()).allSatisfy { $1 - $0 > 300 })
    }

    @Test func `transcoded audio stays with its video`() throws {
        let click = "-f lavfi -i aevalsrc=between(t\\,0.2\\,0.25)*sin(3000*t):s=48000:d=0.593"
        let path = try clips.make("a.mkv", "\(Clips.video) \(click) -t 0.6 \(Clips.h264) -c:a flac")
        let sent = try clips.send(options([path], rounds: 30)).path
        let filter = "amovie=\(sent),silencedetect=d=0.1:n=0.1"
        let found = try Clips.run(
            "ffprobe",
            [
                "-v", "quiet", "-f", "lavfi", "-i", filter, "-show_entries", "frame_tags=lavfi.silence_end",
                "-of", "csv=p=0",
            ])
        let starts = found.split(whereSeparator: \.isNewline).compactMap { Double($0) }
        #expect(starts.count == 30)
        #expect(starts.enumerated().allSatisfy { abs($1 - starts[0] - 0.6 * Double($0)) < 0.02 }, "\(starts)")
    }

    @Test(arguments: ["libx264 -x264-params open-gop=1:b-adapt=0:scenecut=0", "mpeg2video"], [2, 3])
    func `segments in Matroska that begin with leading pictures keep their rhythm`(codec: String, count: Int)
        throws
    {
        let whole = try clips.make("whole.mkv", "\(Clips.video) -c:v \(codec) -bf \(count) -g 12")
        _ = try Clips.run(
            "ffmpeg",
            [
                "-v", "error", "-i", whole, "-c", "copy", "-f", "segment", "-segment_time", "0.4",
                clips.path("%d.mkv"),
            ])
        let steps = try Probe.steps("v", clips.play(options([clips.path("0.mkv"), clips.path("1.mkv")])))
        #expect(steps.count > 15 && steps.allSatisfy { abs($0 - 0.04) < 0.002 }, "\(steps)")
    }

    @Test func `the segments of a recording play as one stream`() throws {
        let whole = try Clips.read(clips.show("whole.ts", seconds: 3))
        // The cuts fall inside frames and PES packets.
        let cuts = [0, 31, 64, 100].map { whole.count / 188 * $0 / 100 * 188 }
        let tables = Array(whole[..<(3 * 188)])
        let parts = try (0..<3).map {
            try clips.write("\($0).ts", ($0 > 0 ? tables : []) + whole[cuts[$0]..<cuts[$0 + 1]])
        }
        let bench = Bench()
        #expect(try Contents(clips.play(options(parts), on: bench)) == Contents(clips.path("whole.ts")))
        #expect(bench.notices().isEmpty)
    }

    @Test(arguments: [["mp3", "flac", "m4a", "mp3"], ["flac", "mp3", "ac3"], ["ac3", "ogg", "mp2"]])
    func `audio keeps the codec and the PID of the first entry`(endings: [String]) throws {
        let list = options(try endings.enumerated().map { try clips.make("\($0).\($1)", Clips.audio) })
        let sent = try clips.send(list).path
        #expect(try Probe.lines(sent, "stream=codec_name") == [endings[0] == "flac" ? "aac" : endings[0]])
        let steps = try Probe.steps("a", sent)
        #expect(
            abs(steps.reduce(0, +) - 1.2 * Double(endings.count)) < 0.15
                && steps.allSatisfy { (0.01..<0.06).contains($0) })
    }

    @Test func `a codec that is not transcoded gets one notice that names the remedy`() throws {
        let paths = [
            try clips.show("a.mp4", seconds: 0.4),
            try clips.make("b.mkv", "\(Clips.video) \(Clips.audio) -c:v mpeg2video -c:a mp2"),
        ]
        let sent = try clips.send(options(paths, rounds: 3), .off)
        #expect(sent.notices.count { $0.contains("from h264") && $0.contains("--transcode all") } == 1)
        #expect(try Probe.lines(sent.path, "stream=index", streams: "a").count == 2)
    }

    @Test func `an entry without audio gets silence, also the first one`() throws {
        let mute = try clips.show("a.mp4", seconds: 1, "-an")
        let played = try clips.play(options([mute, clips.show("b.mkv", seconds: 1, "-c:a ac3"), mute]))
        #expect(try Probe.lines(played, "stream=codec_name") == ["h264", "ac3"])
        let steps = try Probe.steps("a", played)
        #expect((92...94).contains(steps.count) && steps.allSatisfy { abs($0 - 0.032) < 0.002 })
        #expect(try Contents.kinds(clips.play(options([mute, mute]))) == ["video"])
    }

    @Test(arguments: ["a.avi", "a.mkv"])
    func `packed B-frames get even times`(name: String) throws {
        let packed = try clips.make("packed.avi", "\(Clips.video) -c:v libxvid -bf 2")
        let path = try clips.make(name, "-fflags +genpts -i \(packed) -c copy")
        let played = try clips.play(options([path]))
        let shown = try Probe.lines(played, "frame=pts_time", streams: "v").compactMap { Double($0) }
        #expect(
            shown.count >= 28 && zip(shown, shown.dropFirst()).allSatisfy { abs($1 - $0 - 0.04) < 0.002 },
            "\(shown)")
        #expect(try Probe.pictures([played]).starts(with: Probe.pictures([packed]).dropLast(2)))
    }

    @Test func `each program of a looped multiplex keeps its clock`() throws {
        let parts = try [0, 1].map { index in
            let own =
                "-mpegts_start_pid \(256 + 16 * index) -mpegts_pmt_start_pid \(4096 + index)"
                + " -output_ts_offset \(3600 * index)"
            return try Clips.read(clips.show("\(index).ts", own))
        }
        let mixed = stride(from: 0, to: parts[0].count, by: 188).flatMap { place in
            parts.enumerated().flatMap { index, bytes in
                index == 1 && TSPacket.pid(of: bytes.span.bytes, at: place) < 32
                    ? [] : bytes[place..<place + 188]
            }
        }
        let played = try Bench().transportStream(options([clips.write("both.ts", mixed)], rounds: 5))
        var clocks: [UInt16: [Int64]] = [:]
        for place in stride(from: 0, to: played.count, by: 188) {
            guard let packet = TSPacket(parsing: played.span.bytes, at: place),
                packet.flags.contains(.hasClockReference)
            else { continue }
            clocks[packet.pid, default: []].append(packet.clockReference / 27_000)
        }
        let (one, two) = (try #require(clocks[256]), try #require(clocks[272]))
        #expect(zip(one, one.dropFirst()).allSatisfy { (1...130).contains($1 - $0) })
        let lengths = [one, two].map { $0[$0.count / 5 * 4] - $0[0] }
        #expect(abs(lengths[0] - lengths[1]) <= 1 && (8000..<8200).contains(lengths[0]))
    }

    @Test(arguments: ["aac", "flac"])
    func `audio that begins late, pauses and ends early gets silence, and loses nothing`(codec: String) throws
    {
        let sound = "-f lavfi -i sine=r=48000:d=4,aselect=between(t\\,1\\,2)+gte(t\\,3)"
        let path = try clips.make(
            "a.mkv", "-f lavfi -i testsrc2=s=32x32:d=6 \(sound) \(Clips.h264) -c:a \(codec)")
        let sent = try clips.send([path, path]).path
        let steps = try Probe.steps("a", sent)
        #expect(abs(steps.reduce(0, +) - 12) < 0.15 && steps.allSatisfy { $0 < 0.07 }, "\(steps.max() ?? 0)")
        let loud = try Probe.lines(sent, "packet=size", streams: "a").count { Int($0) ?? 0 > 60 }
        #expect((186...210).contains(loud))
    }

    @Test(arguments: ["a.mp4", "a.mkv"])
    func `the last picture stays while the audio goes on`(name: String) throws {
        let path = try clips.make(name, "\(Clips.video) -f lavfi -i sine=r=48000:d=4 \(Clips.h264) -c:a aac")
        let sent = try clips.send([path, path]).path
        let steps = try Probe.steps("v", sent)
        #expect(abs(steps.reduce(0, +) - 8) < 0.15 && steps.allSatisfy { $0 < 0.07 }, "\(steps.max() ?? 0)")
        #expect(try Probe.pictures([sent]).starts(with: Probe.pictures([path])))
    }
}
