import Foundation
import TestSupport
import Testing

/// Recordings of files.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct RecordingTests {
    @Test("A recording has the streams that were chosen", arguments: ["out.mkv", "out.ts"])
    func chosenStreams(name: String) async throws {
        let scratch = try Scratch()
        let ended = try await Freshet.run(
            "record", TestMedia.clip("clip.ts"), scratch.file(name), "--streams", "a")
        #expect(ended.status == 0, "\(ended)")
        let kinds = try await run(
            "ffprobe",
            ["-v", "error", "-show_entries", "stream=codec_type", "-of", "flat", scratch.file(name)])
        #expect(kinds.output.contains("audio") && !kinds.output.contains("video"), "\(kinds)")
    }

    @Test("Two branches that record the same frames, each on a thread of its own, both have all of them")
    func branches() async throws {
        let (input, scratch) = (TestMedia.clip("clip.mp4"), try Scratch())
        let outputs = ["a.mkv", "b.mkv"].map(scratch.file)
        let branches = outputs.map { "[ record output=\($0) ]" }.joined(separator: " ")
        let ended = try await Freshet.run("run", "demux input=\(input) ! tee policy=wait \(branches)")
        #expect(ended.status == 0, "\(ended)")
        let expected = try await Frames.decodedVideo(of: input).map(\.hashes)
        for output in outputs {
            let recorded = try await Frames.decodedVideo(of: output).map(\.hashes)
            #expect(recorded == expected)
        }
    }

    @Test(arguments: ["ts", "mkv"])
    func `retention covers the segment that a crash has cut short, with extended attributes`(ending: String)
        async throws
    {
        let scratch = try Scratch()
        let clip = TestMedia.clip("clip.ts")
        let stage =
            "record output=\(scratch.file("a." + ending)) segment=1h index=\(scratch.file("a.csv")) keep-size=1kB"
        let cut = scratch.file("a-00001." + ending)
        let foreign = scratch.file("a-00002." + ending)
        let killed = try Freshet.start(
            "run", "demux input=\(clip) loop=true ! packetize ! pace ! depacketize ! " + stage)
        try await wait(for: "the first cluster: \(killed.errors)", within: 60) { fileSize(cut) > 100_000 }
        killed.signal(SIGKILL)
        _ = try await killed.end(within: 60)
        try "kept".write(toFile: foreign, atomically: false, encoding: .utf8)

        for _ in 0..<2 { #expect(try await Freshet.run("run", "demux input=\(clip) ! " + stage).status == 0) }
        let index = String(decoding: scratch.bytes("a.csv"), as: UTF8.self)
        #expect(index.ranges(of: cut).count == 1 && !index.contains(foreign), "\(index)")
        #expect(!FileManager.default.fileExists(atPath: cut) && fileSize(foreign) == 4)
    }
}
