import Foundation
import TestSupport
import Testing

/// No command loses a file that the user did not ask to replace.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct FileSafetyTests {
    private let scratch: Scratch

    /// A folder with an input, links to it, lists of it, a pipeline file and an earlier recording.
    init() throws {
        scratch = try Scratch()
        for name in ["in.ts", "first.ts"] {
            try FileManager.default.copyItem(atPath: TestMedia.clip("clip.ts"), toPath: scratch.file(name))
        }
        try #require(link(scratch.file("in.ts"), scratch.file("hard.ts")) == 0)
        try #require(symlink("in.ts", scratch.file("soft.ts")) == 0)
        try #require(symlink("new.ts", scratch.file("dangling.ts")) == 0)
        let texts = [
            "old.ts": "an earlier recording",
            "list.ffconcat": "ffconcat version 1.0\nfile first.ts\nfile in.ts\n",
            "list.m3u8":
                "#EXTM3U\n#EXT-X-TARGETDURATION:9\n#EXTINF:9,\nfirst.ts\n#EXTINF:9,\nin.ts\n#EXT-X-ENDLIST\n",
            "copy.json5": "{ stages: ['demux input=in.ts ! file path=copy.json5'] }",
        ]
        try #require(symlink("in.ts", scratch.file("\u{E9}.ts")) == 0)
        for (name, encoding) in ["utf16.m3u": String.Encoding.utf16, "latin1.m3u": .isoLatin1] {
            try #require("first.ts\r\n\u{E9}.ts\r\n".data(using: encoding)).write(
                to: URL(filePath: scratch.file(name)))
        }
        for (name, text) in texts { try Data(text.utf8).write(to: URL(filePath: scratch.file(name))) }
    }

    /// Runs the program in the folder, with `words` as a shell reads them.
    private func freshet(_ words: String) async throws -> Outcome {
        try await run(
            "sh", ["-c", "cd \"$1\" && exec \"$0\" \(words)", Freshet.path, scratch.path], within: 60)
    }

    private func contents() throws -> [String: Data] {
        let names = try FileManager.default.contentsOfDirectory(atPath: scratch.path)
        return Dictionary(uniqueKeysWithValues: names.map { ($0, scratch.bytes($0)) })
    }

    @Test(
        "A refusal is one line, and changes no file",
        arguments: [
            ("record in.ts hard.ts", "being read"), ("record file:in.ts soft.ts", "being read"),
            ("record - in.ts <in.ts", "being read"), ("watch in.ts >>in.ts", "being read"),
            ("record list.ffconcat in.ts", "being read"), ("record list.m3u8 in.ts", "being read"),
            ("record in.ts old.ts --index in.ts", "being read"),
            ("record in.ts old.ts --stats soft.ts", "being read"),
            ("send in.ts --to rtp://127.0.0.1:9 --sdp in.ts --stats old.ts", "being read"),
            ("record in.ts old.ts --no-overwrite", "exists"),
            ("record in.ts new.ts --stats old.ts", "not a file of statistics"),
            ("record in.ts new.ts --index list.m3u8", "not a segment index"),
            ("record in.ts new-%d.ts --segment 2s --index old.ts", "not a segment index"),
            ("send in.ts --to rtp://127.0.0.1:9 --sdp old.ts", "not an SDP file of Freshet"),
            ("record in.ts new.ts --stats old.ts --no-overwrite", "exists"),
            ("record utf16.m3u in.ts", "being read"), ("record latin1.m3u in.ts", "being read"),
            ("run copy.json5", "being read"), ("record in.ts old.ts --index ./old.ts", "two outputs"),
            ("record in.ts new.ts --stats dangling.ts", "two outputs"),
            ("send in.ts --to rtp://127.0.0.1:9 --sdp new.ts --stats new.ts", "two outputs"),
            ("run 'demux input=in.ts ! tee [ record output=old.ts ] [ file path=old.ts ]'", "two outputs"),
            ("run 'demux input=in.ts ! tee [ record output=old.ts ] [ file path=in.ts ]'", "being read"),
            ("run 'demux input=in.ts ! record output=old.ts no-overwrite=true'", "exists"),
            ("run 'demux input=in.ts ! file path=old.ts no-overwrite=true'", "exists"),
            (
                "run 'demux input=in.ts ! packetize ! pace ! udp-send to=rtp://127.0.0.1:9 sdp=old.ts no-overwrite=true'",
                "exists"
            ),
        ])
    func refused(words: String, reason: String) async throws {
        let before = try contents()
        let ended = try await freshet(words)
        #expect(ended.status == 1 && ended.errorLines.count == 1 && ended.errors.contains(reason), "\(ended)")
        #expect(try contents() == before)
    }

    @Test(
        "Media goes to the next free name, with a line that says so",
        arguments: [
            "record in.ts old.ts", "watch in.ts --out old.ts", "run 'demux input=in.ts ! file path=old.ts'",
        ])
    func kept(words: String) async throws {
        for name in ["old-2.ts", "old-3.ts"] {
            let before = try contents()
            let ended = try await freshet(words)
            #expect(
                ended.status == 0 && ended.errors.contains("old.ts exists and is kept, so \(name)"),
                "\(ended)")
            #expect(try contents() == before.merging([name: scratch.bytes("in.ts")]) { old, _ in old })
        }
    }

    @Test("A side file replaces one of its own kind, and an index goes on")
    func sideFiles() async throws {
        for _ in 1...2 {
            let recorded = try await freshet("record in.ts new.ts --stats stats.json --index index.csv")
            let sent = try await freshet("send in.ts --pace off --to rtp://127.0.0.1:9 --sdp show.sdp")
            #expect(recorded.status == 0 && sent.status == 0, "\(recorded) \(sent)")
        }
        #expect(scratch.text("stats.json").ranges(of: "\"final\":true").count == 1)
        #expect(scratch.text("show.sdp").ranges(of: "v=0").count == 1)
        let listed = scratch.text("index.csv").split(separator: "\n").map { $0.prefix { $0 != "," } }
        #expect(listed == ["file", "new.ts", "new-2.ts"])
    }

    @Test(
        "--overwrite replaces a file that was named exactly",
        arguments: [
            "record in.ts old.ts", "record in.ts old.ts --format mkv", "record in.ts new.ts --stats old.ts",
            "record in.ts new.ts --index old.ts", "run 'demux input=in.ts ! file path=old.ts'",
            "run 'demux input=in.ts ! packetize ! udp-send to=rtp://127.0.0.1:9 sdp=old.ts'",
        ])
    func replaced(words: String) async throws {
        let ended = try await freshet(words + " --overwrite")
        #expect(ended.status == 0 && scratch.bytes("old-2.ts").isEmpty, "\(ended)")
        #expect(
            !scratch.bytes("old.ts").isEmpty
                && scratch.bytes("old.ts").range(of: Data("earlier recording".utf8)) == nil)
    }

    @Test("A restarted recorder numbers on and appends to its index", arguments: ["ts", "mkv"])
    func restarted(kind: String) async throws {
        let words = "record in.ts show-%03d.\(kind) --segment 2s --index show.csv"
        #expect(try await freshet(words).status == 0)
        let before = try contents().filter { $0.key.hasPrefix("show-") }
        let index = scratch.text("show.csv")
        #expect(try await freshet(words).status == 0)
        let after = try contents().filter { $0.key.hasPrefix("show-") }
        #expect(before.count > 1 && after.count == 2 * before.count && before.allSatisfy { after[$0] == $1 })
        #expect(scratch.text("show.csv").hasPrefix(index))
        let listed = scratch.text("show.csv").split(separator: "\n").dropFirst().map {
            String($0.prefix { $0 != "," })
        }
        #expect(listed == after.keys.sorted())
    }

    @Test("A file is refused while another process writes it, and free after that one was killed")
    func locked() async throws {
        let place = Place.group()
        let first = try await Freshet.startReceiver(
            "record", place.url(), scratch.file("new.ts"), listeningOn: place)
        // The first line comes after a second without packets, when all stages have started.
        try await wait(for: "the first recorder", within: 30) { first.errors.contains("\n") }
        for words in ["record in.ts new.ts", "record in.ts other.ts --stats dangling.ts"] {
            let ended = try await freshet(words)
            #expect(ended.status == 1 && ended.errors.contains("another process"), "\(ended)")
        }
        try await first.stop(SIGKILL)
        #expect(try await freshet("record in.ts new.ts").status == 0)
        #expect(scratch.bytes("new.ts") == scratch.bytes("in.ts"))
    }
}
