import Foundation
import FreshetCore
import FreshetWire
import Testing

@testable import FreshetMedia

/// Gives a stream one packet at a time, and keeps the runs that are made of it.
private final class Chunked {
    struct Run {
        var header: ChunkHeader
        var chunks: [MediaChunk] = []
        /// How many video frames had begun in the stream when each chunk with video was complete.
        var begunCounts: [Int] = []
        var names: [String] { header.tracks.map(\.name) }
    }

    private(set) var runs: [Run] = []
    private var begunCount = 0

    init(_ stream: [UInt8], transcoding: ChunkRemuxer.Transcoding = .off) throws {
        let bench = try LiveBench()
        let chunks = try ChunkRemuxer.makeOutput(of: bench.ring, transcoding: transcoding) {
            [unowned self] output in
            switch output {
            case .header(let header): runs.append(Run(header: header))
            case .notice: break
            case .chunk(let chunk):
                runs[runs.count - 1].chunks.append(chunk)
                if !chunk.video.isEmpty { runs[runs.count - 1].begunCounts.append(begunCount) }
            }
        }
        bench.outputs = [chunks]
        try bench.play(stream) { if $0.starts(with: [0x47, 0x41, 0x00]) { begunCount += 1 } }
        try bench.finish()
    }
}

@Suite struct ChunkRemuxerTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    private func video(_ run: Chunked.Run) throws -> String {
        try clips.write("video.mp4", run.header.video + run.chunks.flatMap(\.video))
    }

    private func audio(_ run: Chunked.Run) throws -> String {
        try clips.write("audio.mp4", run.header.audio + run.chunks.flatMap(\.audio))
    }

    private func steps(_ path: String) throws -> [Double] {
        let times = try Contents.times(path, 0).compactMap(\.decoding)
        return zip(times, times.dropFirst()).map { $1 - $0 }
    }

    @Test(arguments: [ChunkRemuxer.Transcoding.off, .all])
    func `a film's text rides in a box that decoders skip, and each keyframe has it`(
        transcoding: ChunkRemuxer.Transcoding
    ) throws {
        let film = try clips.show("a.mp4", seconds: 4, "-bf 0")
        try clips.subrip("a.de.srt", (520, 2600, "\"Tag\" <3"))
        let run = try Chunked(Bench().transportStream(.sending(film)), transcoding: transcoding).runs[0]
        let pictures = run.chunks.filter { !$0.video.isEmpty }
        func captions(_ chunk: MediaChunk) -> String {
            guard chunk.video[4..<12].elementsEqual("freetext".utf8) else { return "" }
            return String(
                decoding: chunk.video[12..<Int(chunk.video[3]) | Int(chunk.video[2]) << 8], as: UTF8.self)
        }
        let cue = #"{"offset":-1480000,"text":"\"Tag\" <3"}"#
        #expect(captions(pictures[50]).hasPrefix(#"[{"id":"258","language":"de","cues":["#))
        #expect(captions(pictures[50]).hasSuffix(cue + "]}]"))
        #expect(captions(pictures[75]).contains(#"{"offset":-400000,"text":""}"#))
        #expect(pictures.count { !captions($0).isEmpty } <= 7)
        #expect(try Probe.pictures([video(run)]).count == 100)
    }

    @Test func `B-frames and AAC come out whole and in step, each frame before the next begins`() throws {
        let clip = try clips.show("in.ts", seconds: 4, "-x264-params bframes=2:b-adapt=0")
        let runs = try Chunked(try Clips.read(clip)).runs
        let run = try #require(runs.count == 1 ? runs.first : nil)
        #expect(run.header.tracks.map { $0.codec?.prefix(7) } == ["avc1.4d", "mp4a.40"])
        #expect(try Probe.pictures([video(run)]) == Probe.pictures([clip]))
        #expect(try Contents.times(audio(run), 0).count >= Contents.times(clip, 1).count - 1)
        let lead =
            try Contents.times(video(run), 0)[0].presentation - Contents.times(audio(run), 0)[0].presentation
        let sourceLead = try Contents.times(clip, 0)[0].presentation - Contents.times(clip, 1)[0].presentation
        #expect(abs(lead - sourceLead) < 0.001)
        #expect(run.chunks[0].isKeyframe && run.chunks.count { $0.isKeyframe } == 4)
        // A frame that fills its last packet has no stuffing, and waits.
        #expect(run.begunCounts.enumerated().dropFirst(25).count { $1 != $0 + 1 } <= 3)
    }

    @Test(arguments: [
        ("-an", ["H.264"]), ("-vn", ["AAC"]), ("-mpegts_flags latm", ["H.264", "AAC"]),
        ("-c:a ac3", ["H.264", "AC-3"]), ("-c:a libopus", ["H.264", "Opus"]),
        ("-c:v libx265 -x265-params log-level=none", ["HEVC", "AAC"]),
        ("-map 0 -map 1 -map 1 -map 0 -program st=0:st=1 -program st=2:st=3 -s:v:1 64x64", ["H.264", "AAC"]),
    ])
    func `each kind of stream gives one run that decodes`(options: String, names: [String]) throws {
        let runs = try Chunked(try Clips.read(try clips.show("in.ts", options))).runs
        try #require(runs.map(\.names) == [names])
        if options != "-vn" { #expect(try Probe.frameCount("v", [video(runs[0])]) == 50) }
        if options != "-an" { #expect(try Probe.frameCount("a", [audio(runs[0])]) >= 60) }
        if options == "-vn" { #expect(runs[0].chunks.allSatisfy { $0.isKeyframe }) }
    }

    @Test(arguments: [
        ("-c:v mpeg2video -c:a mp2", ChunkRemuxer.Transcoding.all, ["MPEG-2", "MPEG"]),
        ("-c:a mp2", .audio, ["H.264", "MPEG"]),
    ])
    func `what no browser takes is named, and transcoded on request`(
        options: String, transcoding: ChunkRemuxer.Transcoding, names: [String]
    ) throws {
        let clip = try clips.show("in.ts", options)
        let plain = try Chunked(try Clips.read(clip)).runs
        #expect(plain.map(\.names) == [names] && plain.allSatisfy(\.chunks.isEmpty))
        let runs = try Chunked(try Clips.read(clip), transcoding: transcoding).runs
        try #require(runs.map(\.names) == [["H.264", "AAC"]])
        #expect(runs[0].header.source.map(\.name) == names)
        let pictures = try Probe.pictures([video(runs[0])])
        #expect(try pictures.count == 50 && (pictures == Probe.pictures([clip])) == (transcoding == .audio))
        #expect(try Probe.frameCount("a", [audio(runs[0])]) >= 85)
    }

    @Test func `a picture that was taken for whole too early comes again, and no later one is`() throws {
        let clip = try clips.show("in.ts", seconds: 4, "-bf 0")
        let stream = TransportEdits.stuffingPicture(
            80, of: TransportEdits.stuffingPicture(35, of: try Clips.read(clip)))
        let runs = try Chunked(stream).runs
        try #require(runs.count == 2)
        let pictures = try Probe.pictures([clip])
        #expect(try Probe.pictures([video(runs[0])]).starts(with: pictures[..<35]))
        #expect(try Probe.pictures([video(runs[1])]) == Array(pictures[25...]))
    }

    @Test func `a private data stream holds no frame back`() throws {
        let clip = try clips.show("in.ts", seconds: 4, "-map 0 -map 1 -map 1 -c:a:1 pcm_s16le")
        let runs = try Chunked(try Clips.read(clip)).runs
        try #require(runs.map(\.names) == [["H.264", "AAC"]])
        #expect(runs[0].begunCounts[25] == 26)
    }

    @Test func `keyframes of an open GOP are marked`() throws {
        let clip = try clips.show("in.ts", seconds: 3, "-x264-params bframes=2:open-gop=1")
        let chunks = try Chunked(try Clips.read(clip)).runs.flatMap(\.chunks)
        #expect(chunks.filter(\.isKeyframe).map(\.isRecoveryPoint) == [false, true, true])
    }

    @Test func `a scrambled stream is refused`() throws {
        let stream = TransportEdits.scrambled(try Clips.read(try clips.show("in.ts", seconds: 6)))
        let error = #expect(throws: StageError.self) { _ = try Chunked(stream + stream) }
        #expect(error?.message == "the stream is scrambled")
    }

    @Test func `a restarted source goes on in its run, and other tracks begin a new one`() throws {
        let first = try Clips.read(try clips.show("first.ts"))
        let larger = try Clips.read(try clips.show("larger.ts", size: "320x240"))
        let radio = try Clips.read(try clips.show("radio.ts", "-vn -mpegts_start_pid 512"))
        let runs = try Chunked(first + first + larger + radio).runs
        try #require(runs.map(\.names) == [["H.264", "AAC"], ["H.264", "AAC"], ["AAC"]])
        #expect(runs.allSatisfy { $0.chunks.first?.isKeyframe == true })
        let steps = try steps(video(runs[0]))
        #expect(steps.count >= 97 && steps.allSatisfy { $0 > 0 && $0 < 0.3 })
        #expect(try Probe.lines(video(runs[1]), "stream=width") == ["320"])
    }

    @Test func `a run with another size continues the times and the audio of the last one`() throws {
        let paths = [try clips.show("a.mp4"), try clips.show("b.mp4", size: "320x240")]
        let runs = try Chunked(Clips.read(clips.send(paths).path)).runs
        try #require(runs.map(\.header.continuesRun) == [false, true])
        #expect(runs[1].chunks[0].isKeyframe)
        let pictures = try runs.flatMap { try Contents.times(video($0), 0).map(\.presentation).sorted() }
        let sounds = try runs.flatMap { try Contents.times(audio($0), 0).map(\.presentation) }
        #expect(pictures.count == 100 && sounds.count >= 185)
        // The duration of a run's first picture is a guess.
        #expect(zip(pictures, pictures.dropFirst()).allSatisfy { abs($1 - $0 - 0.04) < 0.01 }, "\(pictures)")
        #expect(zip(sounds, sounds.dropFirst()).allSatisfy { abs($1 - $0 - 1024 / 48000) < 0.001 })
    }

    @Test func `a keyframe behind a gap in the decoding times is shown after the pictures before it`() throws
    {
        let clip = try clips.show("a.mp4", "-x264-params bframes=3:b-adapt=0:b-pyramid=normal")
        let trimmed = try clips.make("cut.mp4", "-ss 0.1 -i \(clip) -c copy")
        let runs = try Chunked(Clips.read(clips.send([clip, trimmed]).path)).runs
        try #require(runs.count == 1)
        let times = try Contents.times(video(runs[0]), 0).map(\.presentation)
        #expect(try times[50] > #require(times[..<50].max()) + 0.03)
    }

    @Test func `a run with other audio continues none`() throws {
        let first = try Clips.read(try clips.show("first.ts"))
        let other = try Clips.read(try clips.show("other.ts", size: "320x240", "-c:a ac3 -tables_version 1"))
        let runs = try Chunked(first + other).runs
        #expect(runs.last?.names == ["H.264", "AC-3"] && runs.last?.header.continuesRun == false)
    }

    @Test func `the picture goes on with silence when the PMT drops the audio`() throws {
        let silent = try Clips.read(try clips.show("silent.ts", "-an"))
        let loud = try Clips.read(try clips.show("loud.ts", size: "320x240", "-tables_version 1"))
        let runs = try Chunked(silent + loud + silent).runs
        #expect(runs.map(\.names) == [["H.264"], ["H.264", "AAC"], ["H.264", "AAC"]])
        #expect(runs.last?.chunks.count { !$0.video.isEmpty } == 50)
    }

    @Test func `loss leaves no gap in the audio, and shortens neither track`() throws {
        let stream = try Clips.read(try clips.show("in.ts", seconds: 4, "-pes_payload_size 0"))
        let kept = stride(from: 0, to: stream.count / 188, by: 1).filter { $0 < 200 || $0 % 37 != 0 }
        let runs = try Chunked(kept.flatMap { stream[$0 * 188..<$0 * 188 + 188] }).runs
        try #require(runs.count == 1)
        let (pictures, sounds) = (try steps(video(runs[0])), try steps(audio(runs[0])))
        #expect(pictures.count < 99 && abs(pictures.reduce(0, +) - 4) < 0.3)
        #expect(sounds.allSatisfy { abs($0 - 1024 / 48000) < 0.001 } && abs(sounds.reduce(0, +) - 4) < 0.15)
    }
}
