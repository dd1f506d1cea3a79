import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

/// The folder `in` is the API's, and `out` is not.
@Suite struct FileRuleTests {
    private let clips: Clips
    private let shared = FileRule.Shared()
    private var rule: FileRule { FileRule(channel: "c", of: shared, isConfined: true) }

    init() throws {
        clips = try Clips()
        for name in ["in/a", "out/a"] { try Folder.create(for: clips.path(name)) }
        var limits = FileLimits(folders: [RealPath.of(clips.path("in")) + "/"])
        limits.secrets = [try put("key", at: "in/show.key")]
        limits.stagedSecrets = [clips.path("in/state/coordinator.pem")]
        shared.apply(limits)
        try link("in/link", to: "../out")
    }

    @discardableResult
    private func put(_ text: String, at name: String) throws -> String {
        try clips.write(name, Array(text.replacing("@", with: clips.folder).utf8))
    }

    private func link(_ name: String, to target: String) throws {
        try #require(symlink(target, clips.path(name)) == 0)
    }

    private func refusal(_ name: String, for use: FileRule.Use) -> String {
        do { try rule.check(clips.path(name), for: use) } catch { return error.message }
        return ""
    }

    private func input(_ name: String) -> MediaInput.Options {
        var options = MediaInput.Options(location: clips.path(name))
        options.fileRule = rule
        return options
    }

    private func makeClips() throws {
        let clip = try clips.make("out/a.ts", "\(Clips.video) \(Clips.h264)")
        try FileManager.default.copyItem(atPath: clip, toPath: clips.path("in/it's.ts"))
    }

    private static func hls(_ lines: String...) -> String {
        "#EXTM3U\n#EXT-X-TARGETDURATION:2\n" + lines.map { "#EXTINF:1.2,\n\($0)\n" }.joined()
            + "#EXT-X-ENDLIST\n"
    }

    @Test func `a path is judged by where it leads`() throws {
        try link("in/dangling", to: "../out/new.ts")
        for name in [
            "out/a", "inner", "in/link/a", "in/dangling", "in/new/../../a", "in/link/../a",
            "out/a\0/../../in/a",
        ] {
            #expect(refusal(name, for: .output).contains("leads out of the API's folders"), "\(name)")
        }
        for name in ["in/a", "in/new/./a", "in/link/../in/a", "in/state/a.ts"] {
            #expect(refusal(name, for: .output) == "")
        }
    }

    @Test func `a secret is refused by any name, also before it exists`() throws {
        try link("in/soft", to: "show.key")
        try FileManager.default.linkItem(atPath: clips.path("in/show.key"), toPath: clips.path("in/hard"))
        let pem = "in/state/./coordinator.pem"
        for name in ["in/show.key", "in/soft", "in/hard", pem, pem + "/a.ts", pem + ".17", "in/state"] {
            for use in [FileRule.Use.input, .key, .output] {
                #expect(refusal(name, for: use).contains("private to the service"), "\(name)")
            }
        }
        #expect(refusal("in/state", for: .folder) == "" && refusal(pem, for: .folder) != "")
        let key = clips.path("in/show.key")
        let granted = FileRule(channel: "c", of: shared, isConfined: true, grantedKeys: [key])
        #expect(
            granted.allows(key, for: .key) && !granted.allows(key, for: .input)
                && !granted.allows(key, for: .output))
    }

    @Test func `no playlist leads out of the folders`() throws {
        try makeClips()
        try put(FileRuleTests.hls("../out/a.ts"), at: "in/inner.m3u8")
        let (outside, concat) = ("leads out of the API's folders", "ffconcat version 1.0\n")
        for (name, text, expected) in [
            ("a.m3u", "it's.ts\n../out/a.ts", outside), ("b.m3u", "file://@/out/a.ts", outside),
            ("c.m3u", "inner.m3u8", outside), ("d.m3u", "async:file://@/out/a.ts", "neither a file nor"),
            ("e.m3u", "show.key", "private"), ("a.pls", "[playlist]\nFile1=link/a.ts", outside),
            ("a.m3u8", FileRuleTests.hls("it's.ts", "file:@/out/a.ts"), outside),
            ("b.m3u8", "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\ninner.m3u8\n", outside),
            ("c.m3u8", FileRuleTests.hls("#EXT-X-KEY:METHOD=AES-128,URI=\"@/out/a.ts\"\nit's.ts"), outside),
            ("a.txt", concat + "file link/a.ts\nduration 1", outside),
            ("b.txt", concat + "file inner.m3u8\nduration 1", "not a media file"),
            ("c.txt", concat + "file it\\'s.ts\noption format_whitelist hls", "directive 'option'"),
            ("a.mpd", "<MPD profiles=\"urn:mpeg:dash:profile:isoff-live:2011\"/>", "DASH manifest"),
        ] {
            try put(text, at: "in/" + name)
            let error = #expect(throws: StageError.self, "\(name)") {
                try Bench().transportStream(input("in/" + name))
            }
            #expect(error?.message.contains(expected) == true, "\(name): \(error?.message ?? "")")
        }
    }

    @Test func `a demuxer cannot open a file by itself`() throws {
        let manifest = try clips.make("out/a.mpd", "\(Clips.video) \(Clips.h264) -f dash")
        let text = try String(contentsOfFile: manifest, encoding: .utf8).replacing(
            "=\"init-", with: "=\"@/out/init-"
        )
        .replacing("=\"chunk-", with: "=\"@/out/chunk-")
        var options = Demuxer.Options(url: "file:" + (try put(text, at: "in/a.mpd")))
        #expect(try Demuxer(FFmpeg.load(), options).format.tracks.count == 1)
        options.fileRule = rule
        #expect(throws: StageError.self) { try Demuxer(FFmpeg.load(), options) }
        try put("file a.mpd\nduration 1", at: "in/a.txt")
        #expect(throws: StageError.self) { try Bench().transportStream(input("in/a.txt")) }
    }

    @Test func `playlists within the folders are played`() throws {
        try makeClips()
        try put("0123456789abcdef", at: "in/key.ts")
        let keys = try put("key.ts\n@/in/key.ts\n", at: "keys")
        _ = try clips.make("in/c.m3u8", "\(Clips.video) \(Clips.h264) -hls_key_info_file \(keys)")
        try put("it's.ts\nb.m3u8", at: "in/a.m3u")
        try put(FileRuleTests.hls("it's.ts"), at: "in/b.m3u8")
        try put("ffconcat version 1.0\nfile it\\'s.ts\nduration 1.2\nfile '@/in/it'\\''s.ts'", at: "in/a.txt")
        _ = try clips.make("in/a.jpg", "\(Clips.video) -frames:v 1")
        try put("file a.jpg\nduration 1", at: "in/slides.txt")
        #expect(throws: Never.self) { _ = try MediaInput(input("in/slides.txt")) }
        for name in ["in/a.m3u", "in/b.m3u8", "in/c.m3u8", "in/a.txt"] {
            let expected = try Bench().transportStream(MediaInput.Options(location: clips.path(name)))
            #expect(try !expected.isEmpty && Bench().transportStream(input(name)) == expected, "\(name)")
        }
    }

    private func files(_ name: String, index: String = "", keep: Nanoseconds = .zero, rule: FileRule) throws
        -> RecordingBench
    {
        var options = Recorder.Options(path: clips.path(name))
        options.segment = .seconds(1)
        options.indexPath = index.isEmpty ? "" : clips.path(index)
        options.keepsExisting = true
        options.retention.age = keep
        options.fileRule = rule
        return try RecordingBench(options)
    }

    private func addFile(to bench: RecordingBench) throws { try bench.add("media") }

    @Test func `each segment's name is checked when it is created`() throws {
        let files = try files("in/%03d/a.ts", rule: rule)
        try addFile(to: files)
        try link("in/002", to: "../out")
        let error = #expect(throws: StageError.self) { try addFile(to: files) }
        #expect(
            error?.message
                == "\(clips.path("in/%03d/a.ts")) leads out of the API's folders, so it is not used")
        #expect(try FileManager.default.contentsOfDirectory(atPath: clips.path("out")).isEmpty)
    }

    @Test func `retention deletes only the recording's files in the folders`() throws {
        try link("in/003", to: "../out")
        try Folder.create(for: clips.path("in/002/a.ts"))
        let names = ["in/003/a.ts", "in/other.key", "in/002/a.ts", "in/002/a-2.ts"]
        for name in names { try put("old", at: name) }
        try put(names.map { "@/\($0),0,1,3\n" }.joined(), at: "in/i.csv")
        for name in names { try clips.age(name, by: 60) }
        let bench = try files("in/%03d/a.ts", index: "in/i.csv", keep: .seconds(1), rule: rule)
        #expect(bench.notices.count { $0.hasPrefix("cannot delete a listed file") } == 1)
        #expect(names.map { FileBytes.exists(clips.path($0)) } == [true, true, false, false])
    }

    @Test(arguments: ["i.csv", "i.jsonl"])
    func `a channel continues only its own index`(index: String) throws {
        func record(_ name: String, by channel: String, of service: FileRule.Shared = .init()) throws {
            try addFile(
                to: try files(
                    name, index: index, rule: FileRule(channel: channel, of: service, isConfined: false)))
        }
        for text in ["notes\n", "freshet-key-v1 abc", "{\"file\":\"notes\"}", "@/other.ts,0,1,3\n"] {
            let path = try put(text, at: index)
            let before = try Clips.read(path)
            #expect(throws: StageError.self, "\(text)") { try record("a.ts", by: "a") }
            #expect(try Clips.read(path) == before)
        }
        try put(index == "i.csv" ? "file,sta" : "{\"fi", at: index)
        try record("%b %e/%F.ts", by: "a")
        try record("%b %e/%F.ts", by: "a", of: shared)
        #expect(throws: StageError.self) { try record("b.ts", by: "b", of: shared) }
        try record("renamed.ts", by: "a", of: shared)
        try record("renamed.ts", by: "a")
        #expect(try Clips.read(clips.path(index)).count { $0 == 10 } == (index == "i.csv" ? 5 : 4))
    }
}
