import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct PlaylistTests {
    let clips: Clips
    private let one: String
    private let two: String

    init() throws {
        clips = try Clips()
        try FileManager.default.createDirectory(atPath: clips.path("sub"), withIntermediateDirectories: true)
        one = try clips.show("one.mp4", seconds: 0.8)
        two = clips.path("sub/it's é 2.mkv")
        try FileManager.default.moveItem(
            atPath: try clips.show("two.mkv", seconds: 0.6, "-vf negate"), toPath: two)
    }

    /// The pictures that `options` give, which must follow each other evenly.
    private func play(_ options: MediaInput.Options) throws -> [String] {
        let bytes = try Bench().transportStream(options)
        let facts = TransportFacts(bytes)
        #expect(facts.continuityErrorCount == 0 && facts.clockSteps.allSatisfy { $0 > 0 && $0 <= 100 })
        let stream = try clips.write("out.ts", bytes)
        let shown = try Probe.lines(stream, "frame=pts_time", streams: "v").compactMap { Double($0) }
        #expect(zip(shown, shown.dropFirst()).allSatisfy { (0.039..<0.12).contains($1 - $0) }, "\(shown)")
        return try Probe.pictures([stream])
    }

    @Test func `lists are played in turn, as editors and players save them`() throws {
        let m3u = "#EXTM3U\n#EXTINF:1,One\none.mp4\n\n#EXTINF:1,Two\nsub/it's é 2.mkv\n"
        let lists: [(name: String, bytes: [UInt8])] = [
            ("a.m3u", Array(m3u.utf8)),
            (
                "bom.m3u8",
                [0xEF, 0xBB, 0xBF] + m3u.replacing("\n", with: " \r\n").replacing("/", with: "\\").utf8
            ),
            ("latin.M3U", "one.mp4\rsub/it's é 2.mkv".unicodeScalars.map { UInt8($0.value) }),
            ("wide.m3u", [0xFF, 0xFE] + m3u.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }),
            ("urls.m3u", Array("file://\(one)\nfile://\(clips.folder)/sub/it's%20%C3%A9%202.mkv\n".utf8)),
            (
                "a.pls",
                Array("[playlist]\nFile2=sub/it's é 2.mkv\nTitle2=x\nfile1 = one.mp4\nVersion=2\n".utf8)
            ),
            ("list.txt", Array("# two\nfile '\(one)'\nfile 'sub/it'\\''s é 2.mkv'\n".utf8)),
            ("plain.txt", Array("file one.mp4\nfile sub/it\\'s\\ é\\ 2.mkv\n".utf8)),
            ("nested.m3u", Array("a.m3u\n".utf8)),
        ]
        let expected = try Probe.pictures([one, two])
        for (name, bytes) in lists {
            #expect(try play(.init(location: clips.write(name, bytes))) == expected, "\(name)")
        }
    }

    @Test func `several inputs of any kind are played in turn, and again`() throws {
        let three = try clips.show(
            "three.ts", seconds: 0.6, size: "320x240", rate: 44100, "-bf 0 -map 1 -map 0")
        var options = MediaInput.Options(location: one)
        (options.furtherLocations, options.rounds) = ([three, two], 2)
        #expect(try play(options) == Probe.pictures([one, three, two, one, three, two]))
    }

    @Test func `a concat list with other directives may name absolute paths`() throws {
        var options = MediaInput.Options(
            location: try clips.write("list.txt", text: "file \(one)\nduration 0.84\nfile \(one)\n"))
        options.formatName = "concat"
        #expect(try play(options).count == 40)
    }

    @Test func `like members are recorded to one file`() throws {
        let list = try clips.write("a.m3u", text: "one.mp4\none.mp4\n")
        try Bench().recordFrames(.init(location: list), .init(path: clips.path("out.mkv")))
        #expect(try clips.recording("out", "mkv").map { try Probe.frameCount("v", [$0]) } == [40])
    }

    @Test func `FLAC files of different lengths are recorded to one file`() throws {
        var options = MediaInput.Options(location: try clips.make("a.flac", Clips.audio))
        options.furtherLocations = [try clips.make("b.flac", "\(Clips.audio) -t 0.5")]
        try Bench().recordFrames(options, .init(path: clips.path("out.mka")))
        #expect(clips.recording("out", "mka").count == 1)
    }

    @Test func `a member that cannot be played is skipped, and the list fails at its end`() throws {
        let list = try clips.write("a.m3u", text: "one.mp4\ngone.mp4\none.mp4\n")
        let bench = Bench()
        #expect(bench.failure(.init(location: list)) == "1 of the 3 members of \(list) could not be played")
        #expect(
            bench.notices() == ["cannot open \(clips.path("gone.mp4")): No such file or directory; skipped"])
        #expect(bench.context.counters[.packetsOut] > 2 * 50)
        var options = MediaInput.Options(location: try clips.write("b.m3u", text: "gone.mp4\nlost.mp4\n"))
        options.rounds = 2
        #expect(Bench().failure(options).hasPrefix("2 of the 2 members"))
    }

    @Test func `lists that lead nowhere are refused`() throws {
        func failure(_ text: String) throws -> String {
            Bench().failure(.init(location: try clips.write("a.m3u", text: text)))
        }
        #expect(try failure("#EXTM3U\n").hasSuffix("is a playlist without members"))
        #expect(try failure("a.m3u\n").hasSuffix("is a playlist that contains itself"))
        #expect(
            try failure(String(repeating: "a.m3u\n", count: 200)).hasPrefix("200 of the 200"))
        #expect(
            try failure(String(repeating: "x\n", count: 100_001)).hasSuffix("has more than 100000 members"))
    }

    @Test func `headers belong to one member, and a bar without a header is part of the name`() throws {
        let lines: [Substring] = [
            "#EXTVLCOPT:http-user-agent=\"A b\"", "http://127.0.0.1/a|Origin=c%26d",
            "http://127.0.0.1/b?c=d|e=f",
            "/a|User-Agent=b.ts",
        ]
        let members = try #require(try Playlist.members(in: lines, of: .m3u, at: "a.m3u"))
        #expect(members.map(\.location) == ["http://127.0.0.1/a", String(lines[2]), String(lines[3])])
        let values = members.map { $0.headers.settings(keeping: []).map(\.value) }
        #expect(values == [["A b", "Origin: c&d\r\n"], [], []])
    }

    @Test func `a list on a server leads to that server, never to local files`() throws {
        let list = "http://127.0.0.1:8000/radio/list.m3u?key=a/b"
        let names = ["a b.mp3", "/etc/passwd", "//127.0.0.2/x", "https://127.0.0.3/y"]
        #expect(
            try names.map { try Playlist.location(of: $0, in: list) } == [
                "http://127.0.0.1:8000/radio/a%20b.mp3", "http://127.0.0.1:8000/etc/passwd",
                "http://127.0.0.2/x",
                "https://127.0.0.3/y",
            ])
        #expect(throws: StageError.self) { try Playlist.location(of: "file:///etc/passwd", in: list) }
    }
}
