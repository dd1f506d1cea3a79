import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

/// Reads a loop step by step, while a test changes its files.
private final class LoopBench {
    let bench = Bench()
    private(set) var bytes: [UInt8] = []
    private var input: MediaInput
    private let muxer: SampleMuxer

    init(_ location: String) throws {
        var options = MediaInput.Options(location: location)
        options.rounds = nil
        muxer = try SampleMuxer(.init())
        input = try MediaInput(options)
    }

    /// Reads until `condition` holds, which takes a few passes at most.
    func read(until condition: () -> Bool) throws {
        var batch = PacketBatch(capacity: 4)
        for _ in 0..<2000 where !condition() {
            bench.context.now = bench.context.now + .seconds(1)
            #expect(try input.read(into: &batch, context: &bench.context))
            while let packet = batch.popFirst() {
                if packet.unsafeAttachment == nil {
                    bytes += packet.unsafeBytes
                } else {
                    try muxer.take(packet)
                }
                bytes += muxer.unread
                muxer.removeFirst(muxer.unread.count)
            }
        }
        #expect(condition())
    }

    /// Reads three passes of a second or two, and returns the widths of the pictures so far, each run once.
    func widths(in clips: Clips) throws -> [String] {
        let goal = bytes.count + 250_000
        try read { bytes.count > goal }
        return try Probe.runs(clips.write("seen.ts", bytes), "width", streams: "v")
    }

    var isWaiting: Bool { bench.context.problem != nil }
}

@Suite struct PlaylistWalkTests {
    let clips: Clips
    let folder: String

    init() throws {
        clips = try Clips()
        folder = clips.path("media")
        try FileManager.default.createDirectory(atPath: folder + "/5", withIntermediateDirectories: true)
    }

    /// Puts a finished clip of `width` in place.
    @discardableResult
    private func put(_ name: String, width: Int) throws -> String {
        let made = try clips.show(
            "new." + (name.split(separator: ".").last ?? ""), seconds: 1, size: "\(width)x120")
        rename(made, clips.path(name))
        try clips.age(name, by: 100)
        return clips.path(name)
    }

    private func write(_ name: String, _ text: String) throws {
        _ = try clips.write(name, text: text)
        try clips.age(name, by: 100)
    }

    @Test func `names are in natural order`() {
        let names = [
            "1", "02", "2", "10", "99999999999999999999999", "a.mp4", "A 2.mp4", "a 10.mp4", "b", "é",
        ]
        let keys = names.map(FolderListing.sortKey)
        #expect(zip(keys, keys.dropFirst()).allSatisfy { $0.lexicographicallyPrecedes($1) })
    }

    @Test func `a folder plays its media, and tells once of the rest`() throws {
        let played = try [("2.mp4", 32), ("5/a.mkv", 48), ("10.ts", 64)].map {
            try put("media/" + $0, width: $1)
        }
        try put("media/.3.mp4", width: 80)
        rename(try put("media/6.mp4", width: 80), folder + "/6.mp4.part")
        try write("media/7.txt", String(repeating: "Some notes.\n", count: 100))
        try write("media/8.m3u", "2.mp4\n")
        try write("media/9.srt", "1\n00:00:01,000 --> 00:00:02,000\nText\n\n")
        mkfifo(folder + "/pipe", 0o600)
        symlink(".", folder + "/self")
        let open = try #require(FileHandle(forWritingAtPath: put("media/4.ts", width: 96)))
        try clips.age("media/4.ts", by: 0)
        var options = MediaInput.Options(location: folder)
        options.rounds = 3
        let bench = Bench()
        #expect(
            try Probe.pictures([clips.play(options, on: bench)]) == Probe.pictures(played + played + played))
        try open.close()
        let notices = bench.notices()
        let names = [
            ".3.mp4", "4.ts is still", "6.mp4.part is still", "7.txt", "8.m3u", "9.srt", "pipe", "self",
        ]
        #expect(
            notices.count == names.count && zip(notices, names).allSatisfy { $0.contains($1) }, "\(notices)")
    }

    @Test func `text that FFmpeg would show does not count towards the start`() throws {
        try write("media/1.txt", String(repeating: "Some notes.\n", count: 1000))
        try put("media/2.mp4", width: 32)
        var options = MediaInput.Options(location: folder)
        options.start = .seconds(60)
        let error = #expect(throws: StageError.self) { try clips.play(options) }
        #expect(error?.message.hasSuffix("(1.0 s)") == true)
    }

    @Test func `an album's cover is left out, and another picture is not`() throws {
        for name in ["1.mp3", "Folder.jpg", "news.jpg", "5/cover.jpg"] { try write("media/" + name, "") }
        let album = try FolderListing(path: folder)
        #expect(album.members.map(\.location) == ["1.mp3", "5", "news.jpg"].map { "\(folder)/\($0)" })
        #expect(album.notices(nameLimit: 10) == ["album covers are left out: Folder.jpg"])
        #expect(try FolderListing(path: folder + "/5").members.count == 1)
    }

    @Test func `a file that was just finished is awaited`() throws {
        let path = try clips.show("media/1.mp4", seconds: 0.4)
        #expect(try Probe.pictures([clips.play(.init(location: folder))]) == Probe.pictures([path]))
    }

    @Test func `a folder without media fails, unless it is looped`() throws {
        #expect(Bench().failure(.init(location: folder)) == "\(folder) has nothing that can be played")
        let loop = try LoopBench(folder)
        try loop.read { loop.isWaiting }
        try put("media/1.mp4", width: 32)
        #expect(try loop.widths(in: clips) == ["32"] && !loop.isWaiting)
        #expect(
            loop.bench.notices() == [
                "\(folder) has nothing that can be played; waiting", "\(folder) plays again",
            ])
    }

    @Test(arguments: ["", "#EXTM3U\n", "gone.mp4\n"])
    func `a loop waits for a list that has nothing yet`(text: String) throws {
        try write("a.m3u", text)
        let loop = try LoopBench(clips.path("a.m3u"))
        try loop.read { loop.isWaiting }
        try write("a.m3u", put("a.mp4", width: 32) + "\n#EXTGRP:Last\n")
        #expect(try loop.widths(in: clips) == ["32"])
    }

    @Test func `the API cannot follow a link out of its folders`() throws {
        let inside = try put("media/1.mp4", width: 32)
        symlink(try put("outside.mp4", width: 48), folder + "/2.mp4")
        let shared = FileRule.Shared()
        shared.apply(FileLimits(folders: [RealPath.of(folder) + "/"]))
        var options = MediaInput.Options(location: folder)
        options.fileRule = FileRule(channel: "a", of: shared, isConfined: true)
        let bench = Bench()
        #expect(try Probe.pictures([clips.play(options, on: bench)]) == Probe.pictures([inside]))
        #expect(bench.notices().map { $0.contains("2.mp4 leads out of the API's folders") } == [true])
    }

    @Test(arguments: ["mp4", "ts"])
    func `a loop follows its file without a gap, and waits while that is gone`(ending: String) throws {
        let path = try put("a." + ending, width: 32)
        let loop = try LoopBench(path)
        #expect(try loop.widths(in: clips) == ["32"])
        try put("a." + ending, width: 48)
        #expect(try loop.widths(in: clips) == ["32", "48"])
        unlink(path)
        try loop.read { loop.isWaiting }
        try put("a." + ending, width: 64)
        #expect(try loop.widths(in: clips) == ["32", "48", "64"])
        let facts = TransportFacts(loop.bytes)
        #expect(facts.continuityErrorCount == 0 && facts.versions == [0, 1, 2])
        #expect(
            try Probe.steps("v", clips.path("seen.ts")).dropLast(3).allSatisfy { (0.039..<0.08).contains($0) }
        )
    }

    @Test(arguments: ["", "#EXTM3U\n", "b.mp4\nc.m", "b.mp4\n#EXTINF:1,C\n"], ["a.mp4", "a.ts"])
    func `a half-written list keeps the old one`(text: String, first: String) throws {
        try put(first, width: 32)
        try put("b.mp4", width: 48)
        try write("a.m3u", first + "\n")
        let loop = try LoopBench(clips.path("a.m3u"))
        try write("a.m3u", text)
        #expect(try loop.widths(in: clips) == ["32"])
        #expect(loop.bench.notices().map { $0.hasSuffix("the playlist stays as it was") } == [true])
        try write("a.m3u", "b.mp4\nb.mp4")
        #expect(try loop.widths(in: clips) == ["32", "48"])
        #expect(
            try Probe.steps("v", clips.path("seen.ts")).dropLast(3).allSatisfy { (0.039..<0.1).contains($0) })
    }
}
