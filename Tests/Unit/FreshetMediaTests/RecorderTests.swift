import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct RecorderTests {
    let clips: Clips
    static let arguments =
        "-f lavfi -i testsrc2=s=160x120:r=25:d=4 -f lavfi -i sine=f=440:r=48000:d=4"
        + " \(Clips.h264) -force_key_frames expr:gte(t,n_forced*0.52) -c:a aac -muxdelay 0.2"

    init() throws { clips = try Clips() }

    private func files(_ prefix: String) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: clips.folder).filter { $0.hasPrefix(prefix) }
            .sorted()
            .map { clips.path($0) }
    }

    /// The flags of the first coded picture: "K__" for a keyframe.
    private func firstFlags(_ path: String) throws -> String {
        let flags = try Clips.run(
            "ffprobe",
            [
                "-v", "error", "-select_streams", "v:0", "-show_entries", "packet=flags", "-of", "csv=p=0",
                path,
            ])
        return String(flags.prefix(1))
    }

    @Test(arguments: ["mkv", "mp4"])
    func `a recording that is stopped at any packet has only whole frames, and says nothing of that`(
        ending: String
    ) throws {
        let path = try clips.make("a.ts", Self.arguments)
        let source = try Clips.read(path)
        let pictures = Set(try Contents(path).pictures)
        for count in stride(from: 300, to: 360, by: 5) {
            let bench = Bench()
            let recorded = clips.path("\(count).\(ending)")
            try bench.record(Array(source[..<(count * 188)]), .copying(to: recorded), stopDelay: .zero)
            let found = try Contents(recorded).pictures
            #expect(found.count > 10 && pictures.isSuperset(of: found), "after \(count) packets")
            #expect(bench.notices() == [], "after \(count) packets")
        }
    }

    @Test(arguments: [nil, Nanoseconds.seconds(1)])
    func `a stream that has ended keeps a last frame that may be whole`(stopDelay: Nanoseconds?) throws {
        let source = try Clips.read(try clips.make("a.ts", "\(Clips.video) \(Clips.h264) -qp 5"))
        // Without its last packet, the stream ends as one whose last frame needs no stuffing.
        try Bench().record(source.dropLast(188), .copying(to: clips.path("b.mkv")), stopDelay: stopDelay)
        #expect(try Contents.times(clips.path("b.mkv"), 0).count == 30)
    }

    @Test func segmentsOfATransportStreamHoldEachPacketOnceAndPlayAlone() throws {
        let source = try Clips.read(try clips.make("a.ts", Self.arguments))
        var options = Recorder.Options(path: clips.path("part.ts"))
        options.segment = .seconds(1)
        options.indexPath = clips.path("index.jsonl")
        try Bench().record(source, options)
        let parts = try files("part")
        #expect(parts.count == 4)
        var whole: [UInt8] = []
        for (number, part) in parts.enumerated() {
            let bytes = try Clips.read(part)
            whole += bytes.dropFirst(number == 0 ? 0 : 2 * 188)
            #expect(try firstFlags(part) == "K")
        }
        #expect(whole == source)
        let index = try String(contentsOfFile: options.indexPath, encoding: .utf8)
        #expect(index.split(separator: "\n").count == parts.count)
        #expect(parts.allSatisfy { index.contains($0) })
    }

    @Test(arguments: ["mkv", "mp4"])
    func segmentsOfOtherContainersHoldEachFrameOnceAndPlayAlone(_ kind: String) throws {
        let path = try clips.make("a.ts", Self.arguments)
        var options = Recorder.Options(path: clips.path("part-%Y.\(kind)"))
        options.segment = .seconds(1)
        options.indexPath = clips.path("index.csv")
        try Bench().record(try Clips.read(path), options)
        let parts = try files("part")
        #expect(parts.count == 4)
        var pictures: [String] = []
        var sounds = 0
        for part in parts {
            #expect(try firstFlags(part) == "K")
            pictures += try Contents(part).pictures
            sounds += try Contents.times(part, 1).count
            #expect(try #require(Contents.times(part, 0).map(\.presentation).min()) < 0.1)
        }
        // The first file's name has no number, so it sorts last or first; the pictures are compared as a set.
        #expect(try pictures.sorted() == Contents(path).pictures.sorted())
        #expect(try sounds == Contents.times(path, 1).count)
        let index = try String(contentsOfFile: options.indexPath, encoding: .utf8)
        #expect(index.hasPrefix("file,start,duration,bytes,time,missing,gaps\n"))
        #expect(index.split(separator: "\n").count == parts.count + 1)
    }

    /// An encoder's priming is before the first picture, and no container may make the recording longer by it.
    @Test(arguments: ["mkv", "mp4"])
    func aRecordingIsAsLongAsItsSource(_ kind: String) throws {
        let source = try clips.make(
            "a.mp4",
            "-f lavfi -i testsrc2=s=160x120:r=50:d=2 -f lavfi -i sine=f=440:r=48000:d=2 \(Clips.h264) -c:a aac"
        )
        let stream = try clips.make("a.ts", "-i \(source) -c copy")
        let options = Recorder.Options(path: clips.path("b.\(kind)"))
        try Bench().record(try Clips.read(stream), options)
        /// Where the last frame ends. What ffprobe calls the duration of fragments depends on its version.
        func end(_ path: String) throws -> Double {
            let words = "-v error -show_entries packet=pts_time,duration_time -of csv=p=0".split(
                separator: " ")
            let rows = try Clips.run("ffprobe", words.map(String.init) + [path]).split(separator: "\n")
            let ends = rows.map { $0.split(separator: ",").compactMap { Double($0) }.reduce(0, +) }
            return try #require(ends.max())
        }
        #expect(try abs(end(options.path) - end(source)) < 0.02)
        func lead(_ path: String) throws -> Double {
            let first = try (0...1).map { try #require(Contents.times(path, $0).map(\.presentation).min()) }
            return first[0] - first[1]
        }
        #expect(try abs(lead(options.path) - lead(source)) < 0.001)
        #expect(try Contents(options.path) == Contents(stream))
        guard kind == "mkv" else { return }
        // FFmpeg 8.1 no longer counts the priming into the start of what it reads.
        try Bench().record(try Clips.read(options.path), .init(path: clips.path("c.mkv")))
        #expect(try abs(end(clips.path("c.mkv")) - end(options.path)) < 0.005)
    }

    @Test(arguments: ["ts", "mkv", "mp4", "mov"])
    func whatWasRecordedIsReadableBeforeTheEnd(_ kind: String) throws {
        let path = try clips.make("a.ts", Self.arguments)
        let source = try Clips.read(path)
        let recorder = try Recorder(.init(path: clips.path("out.\(kind)")))
        let bench = Bench()
        var batch = PacketBatch(capacity: 8)
        let deadline = Date().addingTimeInterval(20)
        var place = 0
        var readable = 0
        // The stream comes in and stops a little before its end; the recorder is never finished.
        while readable < 75 && Date() < deadline {
            let end = place < source.count - 40 * 1316 ? min(source.count, place + 20 * 1316) : source.count
            while place < end || !batch.isEmpty {
                while place < end, !batch.isFull, var packet = bench.context.allocate() {
                    let next = min(end, place + 1316)
                    packet.append(source.span.bytes.extracting(place..<next))
                    batch.append(packet)
                    place = next
                }
                try recorder.take(&batch, context: &bench.context)
            }
            bench.context.now = bench.context.now + .milliseconds(300)
            try recorder.flushIfDue(now: bench.context.now)
            if place == source.count {
                readable = (try? Contents.times(clips.path("out.\(kind)"), 0).count) ?? 0
            }
        }
        // Of 100 pictures, those of the last second may be missing.
        #expect(readable >= 75)
    }

    @Test(arguments: ["ts", "mkv"]) func aFullDiskIsReportedInOneSentence(_ kind: String) throws {
        let source = try Clips.read(try clips.make("a.ts", Self.arguments))
        var options = Recorder.Options(path: "/dev/full")
        options.formatName = kind
        let error = #expect(throws: StageError.self) { try Bench().record(source, options) }
        #expect(error?.message == "cannot write /dev/full: the disk is full; what was written so far is kept")
        #expect(error?.kind == .failure)
    }

    @Test func aPathThatCannotBeWrittenIsReported() throws {
        let error = #expect(throws: StageError.self) {
            try Bench().record(
                [UInt8](repeating: 0x47, count: 188), .init(path: clips.path("no/such/folder.ts")))
        }
        #expect(error?.message.contains("No such file or directory") == true)
    }

    @Test func aClockThatWrapsIsNoJump() throws {
        // 2^33 ticks of 90 kHz are 95 443.718 s.
        let path = try clips.make("a.ts", Self.arguments + " -output_ts_offset 95442")
        let plain = try clips.make("b.ts", Self.arguments)
        for name in ["out.mkv", "out.mp4"] {
            try Bench().record(try Clips.read(path), .init(path: clips.path(name)))
            try compare(plain, clips.path(name))
        }
    }

    /// Same frames, same times but for one shift.
    private func compare(_ source: String, _ path: String) throws {
        #expect(try Contents(path) == Contents(source))
        var shifts: [Double] = []
        for stream in 0...1 {
            let before = try Contents.times(source, stream).map(\.presentation).sorted()
            let after = try Contents.times(path, stream).map(\.presentation).sorted()
            try #require(before.count == after.count)
            shifts += zip(before, after).map { $1 - $0 }
        }
        let spread = try #require(shifts.max()) - #require(shifts.min())
        #expect(spread <= 0.001_1, "frames moved against each other by \(spread) s")
    }

    @Test func aSourceThatRestartsGoesOnInTheRecording() throws {
        let first = try clips.make("a.ts", Self.arguments + " -output_ts_offset 5000")
        let second = try clips.make("b.ts", Self.arguments)
        let out = clips.path("out.mkv")
        try Bench().record(try Clips.read(first) + Clips.read(second), .init(path: out))
        let times = try Contents.times(out, 0).map(\.presentation).sorted()
        #expect(times.count == 200)
        let steps = zip(times, times.dropFirst()).map { $1 - $0 }
        #expect(steps.allSatisfy { $0 > 0.02 && $0 < 0.5 })
        #expect(try Contents(out).pictures == Contents(first).pictures + Contents(second).pictures)
    }

    @Test func audioThatBeginsLateIsThereInItsPlace() throws {
        let path = try clips.make(
            "a.ts",
            "-f lavfi -i testsrc2=s=160x120:r=25:d=4 -itsoffset 1.5 -f lavfi -i sine=f=440:r=48000:d=2 \(Clips.h264)"
                + " -c:a aac")
        let out = clips.path("out.mkv")
        try Bench().record(try Clips.read(path), .init(path: out))
        try compare(path, out)
    }

    @Test(arguments: ["mkv", "mp4"]) func aStreamThatIsAnnouncedAndNeverComesIsLeftOut(_ kind: String) throws
    {
        let source = try Clips.read(try clips.make("a.ts", Self.arguments))
        // libavformat gives the second stream PID 0x101.
        func isAudio(_ start: Int) -> Bool { source[start + 1] & 0x1F == 1 && source[start + 2] == 1 }
        let starts: [Int] = stride(from: 0, to: source.count, by: 188).filter { !isAudio($0) }
        let silent: [UInt8] = starts.flatMap { source[$0...].prefix(188) }
        let out = clips.path("out.\(kind)")
        let bench = Bench()
        try bench.record(silent, .init(path: out))
        #expect(bench.notices() == ["the aac audio has not begun: left out until it does"])
        #expect(try Contents.times(out, 0).count == 100)
    }

    @Test func framesAreRecordedWithoutATransportStreamBetween() throws {
        let path = try clips.make("a.mp4", Self.arguments)
        let out = clips.path("out.mkv")
        let bench = Bench()
        try bench.recordFrames(.init(location: path), .init(path: out))
        try compare(path, out)
    }

    @Test func audioAloneIsRecordedFromATransportStreamWithVideo() throws {
        let path = try clips.make("a.ts", Self.arguments)
        let out = clips.path("out.aac")
        let bench = Bench()
        try bench.record(try Clips.read(path), .init(path: out))
        #expect(bench.notices() == ["aac cannot carry h264 video: left out"])
        #expect(try Contents(out).audio == Contents(path).audio)
    }

    @Test func `a container that refuses the stream leaves no file, and an older one as it was`() throws {
        let stream = try Clips.read(try clips.make("a.ts", Self.arguments))
        let (new, old) = (clips.path("new.mp3"), clips.path("old.mp3"))
        try Data([1, 2, 3]).write(to: URL(fileURLWithPath: old))
        for path in [new, old] {
            let error = #expect(throws: StageError.self) { try Bench().record(stream, .copying(to: path)) }
            #expect(error?.message.contains("cannot carry aac audio") == true)
        }
        #expect(!FileManager.default.fileExists(atPath: new))
        #expect(try Clips.read(old) == [1, 2, 3])
    }

    @Test func aStreamWithNothingInItIsReportedAtTheEnd() throws {
        let error = #expect(throws: StageError.self) {
            try Bench().record([], .init(path: clips.path("out.mkv")))
        }
        #expect(error?.message.contains("nothing came") == true)
    }

    /// By the stream's own time: all of it comes at one moment here.
    @Test(arguments: ["ts", "mkv"]) func aRecordingEndsAfterItsLength(_ kind: String) throws {
        let path = try clips.make("a.ts", Self.arguments)
        var options = Recorder.Options(path: clips.path("out.\(kind)"))
        options.duration = .seconds(2)
        options.indexPath = clips.path("index.csv")
        let bench = Bench()
        try bench.record(try Clips.read(path), options)
        let isStopRequested = bench.context.isStopRequested
        #expect(isStopRequested)
        #expect(try (49...52).contains(Contents.times(options.path, 0).count))
        let index = try String(contentsOfFile: options.indexPath, encoding: .utf8)
        let spans = index.split(separator: "\n").dropFirst().map { $0.split(separator: ",")[2] }
        #expect(spans.count == 1 && spans.allSatisfy { $0.hasPrefix("2.0") }, "\(index)")
    }

    @Test func whatIsBeingReadIsNotWrittenOver() throws {
        let path = try clips.make("a.ts", "\(Clips.video) \(Clips.h264)")
        let before = try Clips.read(path)
        let input = try MediaInput(.init(location: path))
        #expect(throws: StageError.self) { try Bench().record(before, .init(path: path)) }
        _ = consume input
        #expect(try Clips.read(path) == before)
        var options = Recorder.Options(path: path)
        options.policy = .replace
        try Bench().record(Array(before.prefix(1_316)), options)
        #expect(try Clips.read(path).count == 1_316)
    }

    @Test func aRefusedRecordingLeavesTheOldOne() throws {
        let old = try clips.write("song.mp3", Array("old".utf8))
        let film = try clips.make("a.mp4", "\(Clips.video) \(Clips.h264)")
        #expect(throws: StageError.self) {
            try Bench().recordFrames(.init(location: film), .init(path: old))
        }
        #expect(try Clips.read(old) == Array("old".utf8))
    }

    @Test(arguments: ["mp3 -c:a libmp3lame", "ogg -c:a libopus", "opus -c:a libopus"])
    func audioFormatsTakeTheirOwnCodec(_ kind: String) throws {
        let words = kind.split(separator: " ", maxSplits: 1).map(String.init)
        let song = try clips.make("a.mka", "\(Clips.audio) \(words[1])")
        try Bench().recordFrames(.init(location: song), .init(path: clips.path("b.\(words[0])")))
        #expect(try Contents(clips.path("b.\(words[0])")).audio.count == 1)
    }

    @Test func anEndingThatPromisesAnotherContainerIsRefused() {
        for path in ["a.avi", "b.FLV", "-"] {
            #expect(throws: StageError.self) { try Recorder(.init(path: path)) }
        }
        for path in ["a.ts", "b", "c.2026", "d.part"] {
            #expect(throws: Never.self) { try Recorder(.init(path: clips.path(path))) }
        }
    }

    /// Two streams of four seconds, the second of which begins three seconds before the first one's end.
    private func streamThatGoesBack() throws -> [UInt8] {
        let first = try clips.make("a.ts", Self.arguments + " -output_ts_offset 5000")
        let second = try clips.make("b.ts", Self.arguments + " -output_ts_offset 5001")
        return try Clips.read(first) + Clips.read(second)
    }

    @Test(arguments: ["ts", "mkv", "mp4"])
    func `parts are cut by what was played where the clock goes back`(_ kind: String) throws {
        var options = Recorder.Options(path: clips.path("part.\(kind)"))
        options.segment = .seconds(2)
        try Bench().record(try streamThatGoesBack(), options)
        let counts = try files("part").map { try Contents.times($0, 0).count }
        #expect(counts.count == 4 && counts.allSatisfy { $0 < 70 }, "\(counts)")
    }

    @Test(arguments: ["ts", "mkv"])
    func `a recording ends after its length where the clock goes back`(_ kind: String) throws {
        var options = Recorder.Options(path: clips.path("out.\(kind)"))
        options.duration = .seconds(6)
        try Bench().record(try streamThatGoesBack(), options)
        #expect(try (145...155).contains(Contents.times(options.path, 0).count))
    }

    /// MP4 describes these codecs by a frame, which such a part does not have.
    @Test(arguments: ["ac3", "eac3"]) func `a part without audio keeps its video`(_ codec: String) throws {
        let path = try clips.make(
            "a.ts",
            "-f lavfi -i testsrc2=s=160x120:r=25:d=7 -f lavfi -i sine=r=48000:d=0.5 \(Clips.h264) -c:a \(codec)"
        )
        var options = Recorder.Options(path: clips.path("part.mp4"))
        options.segment = .seconds(2)
        try Bench().record(try Clips.read(path), options)
        let parts = try files("part")
        #expect(parts.count == 3)
        #expect(try parts.reduce(0) { try $0 + Contents.times($1, 0).count } == 175)
    }

    /// x264 puts keyframes ten seconds apart by itself; from where this stream begins it is almost eight to the next.
    private func streamLongBeforeAKeyframe(_ arguments: String = "") throws -> [UInt8] {
        let source = try Clips.read(
            try clips.make(
                "a.ts",
                "-f lavfi -i testsrc2=s=160x120:r=25:d=12 -f lavfi -i sine=r=48000:d=12"
                    + " -c:v libx264 -preset ultrafast -pix_fmt yuv420p -c:a aac \(arguments)"))
        return Array(source.dropFirst(source.count / 188 / 6 * 188))
    }

    @Test(arguments: [
        "-c:v libx265 -preset ultrafast -x265-params log-level=none -s 160x120",
        "\(Clips.h264) -s 320x240",
    ])
    func `a stream that changes its coding goes on in a file of its own`(_ coding: String) throws {
        let first = try clips.make("a.ts", Self.arguments)
        let second = try clips.make(
            "b.ts", "\(Clips.video) \(Clips.audio) \(coding) -pix_fmt yuv420p -c:a aac")
        let (out, rest) = (clips.path("out.mkv"), clips.path("out-2.mkv"))
        let bench = Bench()
        try bench.record(try Clips.read(first) + Clips.read(second), .init(path: out))
        let change =
            "the video changes from h264 160x120 to \(coding.contains("265") ? "hevc 160x120" : "h264 320x240")"
        #expect(bench.notices() == ["\(change); the recording continues in \(rest)"])
        #expect(try Contents(out) == Contents(first))
        #expect(try Contents(rest) == Contents(second))
    }

    /// Four seconds, and then pictures of another size.
    private func streamWhoseCodingChanges() throws -> [UInt8] {
        let first = try clips.make("a.ts", Self.arguments)
        let second = try clips.make(
            "b.ts", "\(Clips.video) \(Clips.audio) \(Clips.h264) -s 320x240 -c:a aac")
        return try Clips.read(first) + Clips.read(second)
    }

    @Test(arguments: [(0, [0, 4.1]), (1, [0, 1, 2, 3.1, 4.1])] as [(Int64, [Double])])
    func `the index says where each file begins, where the stream changes its coding too`(
        _ segment: Int64, _ starts: [Double]
    ) throws {
        var options = Recorder.Options(path: clips.path("out.mkv"))
        options.segment = .seconds(segment)
        options.indexPath = clips.path("index.csv")
        try Bench().record(try streamWhoseCodingChanges(), options)
        let index = try String(contentsOfFile: options.indexPath, encoding: .utf8)
        let found = index.split(separator: "\n").compactMap { Double($0.split(separator: ",")[1]) }
            .map { ($0 * 10).rounded() / 10 }
        #expect(found == starts, "\(index)")
    }

    /// Its last picture begins before the four seconds are over, and is all that they wait for.
    @Test func `a recording that has its length where the stream changes its coding ends there`() throws {
        var options = Recorder.Options(path: clips.path("out.mkv"))
        options.duration = .seconds(4)
        try Bench().record(try streamWhoseCodingChanges(), options)
        #expect(try files("out") == [options.path])
    }

    /// So short that the next one is seen before this one is opened.
    @Test func `what follows a short part holds all that can be played`() throws {
        let rest = try streamLongBeforeAKeyframe("-mpegts_start_pid 512")
        let first = try Clips.read(try clips.make("b.ts", Self.arguments))
        let path = try clips.write("rest.ts", rest)
        try Bench().record(Array(first.prefix(188 * 100)) + rest, .init(path: clips.path("out.mkv")))
        #expect(try Contents.times(clips.path("out-2.mkv"), 0).count == 50)
        #expect(try Contents.times(clips.path("out-2.mkv"), 1).count == Contents.times(path, 1).count)
    }

    /// Its first frame is one of audio, which is decoded later than the first picture.
    @Test(arguments: ["mkv", "mp4"])
    func `the first part is as long as the others`(_ kind: String) throws {
        let source = try clips.make(
            "a.ts",
            "-f lavfi -i testsrc2=s=160x120:r=25:d=6 -f lavfi -i sine=r=48000:d=6 \(Clips.h264) -g 25"
                + " -c:a aac -pes_payload_size 0")
        var options = Recorder.Options(path: clips.path("part.\(kind)"))
        options.segment = .seconds(2)
        try Bench().record(try Clips.read(source), options)
        #expect(try files("part").map { try Contents.times($0, 0).count } == [50, 50, 50])
    }

    /// So little audio comes in long pieces, behind pictures that are shown after it.
    @Test func `audio lasts as long as the pictures where a recording ends after its length`() throws {
        let source = try clips.make(
            "a.ts",
            "-f lavfi -i testsrc2=s=160x120:r=25:d=4 -f lavfi -i sine=r=48000:d=4 \(Clips.h264) -bf 0 -c:a aac -b:a 16k"
        )
        var options = Recorder.Options(path: clips.path("out.mkv"))
        options.duration = .seconds(2)
        try Bench().record(try Clips.read(source), options)
        let ends = try (0...1).map {
            try #require(Contents.times(options.path, $0).map(\.presentation).max())
        }
        #expect(abs(ends[0] - ends[1]) < 0.1, "\(ends)")
    }

    @Test(arguments: ["mkv", "mp4"])
    func `a recording of nothing that can be read fails, and says why`(_ kind: String) throws {
        let source = TransportEdits.scrambled(try Clips.read(try clips.make("a.ts", Self.arguments)))
        let options = Recorder.Options(path: clips.path("out.\(kind)"))
        let error = #expect(throws: StageError.self) { try Bench().record(source, options) }
        #expect(error?.message == "the stream is scrambled; descramble it first")
        var input = MediaInput.Options(location: try clips.write("b.ts", source))
        input.formatName = "mpegts"
        let demuxing = input
        let other = #expect(throws: StageError.self) { try Bench().recordFrames(demuxing, options) }
        #expect(other?.message == "no frame came: \(options.path) was not written")
        #expect(try files("out").isEmpty)
    }

    @Test func `a scrambled part is left out with a notice`() throws {
        let clear = try Clips.read(try clips.make("a.ts", Self.arguments))
        let bench = Bench()
        try bench.record(
            clear + TransportEdits.scrambled(clear), Recorder.Options(path: clips.path("out.mkv")))
        #expect(bench.notices().count { $0.contains("has scrambled parts") } == 1)
    }

    @Test func `of a line of frames only the chosen streams are recorded`() throws {
        let path = try clips.make("a.mp4", Self.arguments)
        var options = Recorder.Options(path: clips.path("out.mkv"))
        options.streams = "a:0"
        try Bench().recordFrames(.init(location: path), options)
        #expect(try Contents.kinds(options.path) == ["audio"])
        #expect(try Contents(options.path).audio == Contents(path).audio)
    }
}
