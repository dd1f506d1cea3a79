import CFFmpeg
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct SubtitleConverterTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    /// A film with the subtitles at `path` as an English track of its own.
    private func film(_ name: String, with path: String, codec: String, seconds: Double = 4) throws -> String
    {
        let plain = try clips.show(".plain.mkv", seconds: seconds, "-avoid_negative_ts disabled")
        let tracks = "-map 0 -map 1 -c copy -c:s \(codec) -metadata:s:s language=eng"
        let ends = codec == "dvdsub" ? "-fix_sub_duration" : ""
        return try clips.make(
            name, "-copyts -i \(plain) \(ends) -i \(path) \(tracks) -avoid_negative_ts disabled")
    }

    /// Blu-ray's subtitles for 1920x1080: from 0.5 to 2.5 s, 200 colours in a row that overhangs the picture.
    private func bitmaps() throws -> String {
        let colors = (1...UInt8(200)).flatMap { index -> [UInt8] in [index, 16 + index, 128, 128, 255] }
        let row = (1...200).map { UInt8($0) } + [0, 0]
        let object: [UInt8] = [0, 0, 0, 0xC0, 0, 2, 0x62, 0, 200, 0, 3] + row + row + row
        func composition(_ count: UInt8) -> [UInt8] { [7, 0x80, 4, 0x38, 0x10, 0, count, 0x80, 0, 0, count] }
        let segments: [(ticks: UInt32, type: UInt8, body: [UInt8])] = [
            (45_000, 0x16, composition(1) + [0, 0, 0, 0, 0x06, 0xB9, 0x04, 0x35]),
            (45_000, 0x14, [0, 0] + colors),
            (45_000, 0x15, object), (45_000, 0x80, []), (225_000, 0x16, composition(0)), (225_000, 0x80, []),
        ]
        var bytes: [UInt8] = []
        for (ticks, type, body) in segments {
            bytes += Array("PG".utf8) + withUnsafeBytes(of: ticks.bigEndian, Array.init) + [0, 0, 0, 0, type]
            bytes += [UInt8(body.count >> 8), UInt8(body.count & 255)] + body
        }
        return try clips.write("bitmaps.sup", bytes)
    }

    @Test(arguments: [("a.mkv", "srt"), ("a.mkv", "ass"), ("a.mkv", "webvtt"), ("a.mp4", "mov_text")])
    func `a film's own text is drawn, also from a start within a cue, and in a loop`(
        name: String, codec: String
    ) throws {
        let cues = try clips.subrip("cues.srt", (480, 2520, "One"), (3000, 9000, "Two"))
        var options = MediaInput.Options.sending(try film(name, with: cues, codec: codec))
        let sent = try SentSubtitles(options, in: clips)
        #expect(
            sent.lines[0].prefix(3) == ["480 One", "2520", "3000 Two"]
                && (4000..<4050).contains(sent.changes[0][3].time), "\(sent.lines)")
        #expect(sent.languages == ["eng"] && sent.notices == [])
        let picture = try #require(sent.changes.first?.first?.picture)
        #expect(picture.width == 160 && picture.height == 120 && picture.bitmaps.allSatisfy { $0.y > 90 })
        options.start = .milliseconds(2200)
        options.rounds = 2
        let lines = try SentSubtitles(options, in: clips).lines[0]
        #expect(lines.map { $0.drop { !$0.isLetter } } == ["One", "", "Two", "", "One", "", "Two", ""])
        #expect(lines.prefix(3) == ["0 One", "520", "1000 Two"])
    }

    @Test(arguments: ["copy", "dvdsub"])
    func `bitmaps keep their place and times, and get no text`(codec: String) throws {
        var options = MediaInput.Options.sending(try film("a.mkv", with: bitmaps(), codec: codec))
        let sent = try SentSubtitles(options, in: clips)
        // A DVD states durations in units of 11 ms.
        let end = codec == "dvdsub" ? 2490 : 2500
        #expect(sent.lines == [["500 #", "\(end)"]])
        #expect(sent.changes[0].allSatisfy { $0.text == nil })
        let picture = try #require(sent.changes.first?.first?.picture)
        let bitmap = try #require(picture.bitmaps.first)
        #expect(picture.width == 1920 && bitmap.x + bitmap.width == 1920 && bitmap.y + bitmap.height <= 1080)
        #expect((2...16).contains(Set(bitmap.pixels).count))
        options.start = .seconds(2)
        #expect(try SentSubtitles(options, in: clips).lines == [["0 #", "\(end - 2000)"]])
    }

    @Test func `a file begins at the start, ends with the duration, and comes before the film's own track`()
        throws
    {
        let own = try clips.subrip("own.srt", (0, 4000, "Own"))
        var options = MediaInput.Options.sending(try film("a.mkv", with: own, codec: "srt"))
        try clips.subrip("a.en.srt", (100, 900, "Past"), (950, 1500, "Running"), (2000, 3900, "Last"))
        options.start = .milliseconds(1400)
        options.duration = .milliseconds(1600)
        let sent = try SentSubtitles(options, in: clips)
        #expect(sent.languages == ["eng", "eng"] && sent.lines[1].first == "0 Own")
        #expect(
            sent.lines[0].prefix(3) == ["0 Running", "500", "1000 Last"] && sent.changes[0][3].time < 2200)
    }

    @Test(
        arguments: [
            ("v,a", []), ("v,a,s", ["ger", "fre", "eng"]), ("v,s:0", ["eng"]), ("v,s:2", ["fre"]),
            ("v,s:m:language:de", ["ger"]), ("v,m:language:fra,m:language:eng", ["fre", "eng"]),
        ] as [(String, [String])])
    func `files are selected like streams behind the film's own`(streams: String, languages: [String]) throws
    {
        let cues = try clips.subrip("a.de.srt", (0, 1000, "A"))
        try clips.subrip("a.fr.srt", (0, 1000, "B"))
        var options = MediaInput.Options.sending(try film("a.mkv", with: cues, codec: "srt"))
        options.streams = streams
        #expect(try SentSubtitles(options, in: clips).languages == languages)
    }

    @Test func `a film of a list plays without a selected language, and a single film does not`() throws {
        let films = try ["1.mp4", "2.mp4", "3.mp4"].map { try clips.show($0, "-bf 0") }
        try clips.subrip("3.de.srt", (1000, 1520, "Drei"))
        var options = MediaInput.Options.sending(films[0], films[1], films[2])
        options.streams = "v,a,s:m:language:de"
        let sent = try SentSubtitles(options, in: clips)
        #expect(sent.changes.map { $0.map { ($0.time + 50) / 100 } } == [[50, 55]])
        #expect(sent.notices.count { $0.hasSuffix("plays without these subtitles") } == 2, "\(sent.notices)")
        options.furtherLocations = []
        #expect(Bench().failure(options).contains("has no stream"))
    }

    @Test func `a folder has one PID for each language from its start, and no cue outlasts its film`() throws
    {
        let folder = try Clips()
        for (name, size) in [("1.mp4", "160x120"), ("2.mp4", "320x180"), ("3.mkv", "90x160")] {
            _ = try folder.show(name, size: size, "-bf 0")
        }
        try folder.subrip("2.de.srt", (1000, 50_000, "Zwei"))
        try folder.subrip("3.en.srt", (520, 1000, "Three"))
        try folder.subrip("3.German.srt", (1000, 1520, "Drei"))
        try folder.subrip("4.srt", (0, 1000, "No film"))
        // A recording has DVB subtitles already.
        let german = try clips.subrip("recorded.deu.srt", (1000, 1520, "Fünf"))
        let recorded = try clips.play(.sending(clips.show("recorded.mp4", "-bf 0"), subtitles: .file(german)))
        _ = try folder.write("5.ts", Clips.read(recorded))
        for name in try FolderListing.names(in: folder.folder) { try folder.age(name, by: 100) }
        let sent = try SentSubtitles(.sending(folder.folder), in: clips)
        #expect(
            sent.languages == ["ger", "eng"]
                && sent.notices.filter { $0.contains(".srt") }.map { $0.contains("4.srt") } == [true])
        let texts = sent.changes.map { $0.map { "\(($0.time + 50) / 100) \($0.text ?? "?")" } }
        #expect(texts == [["30 Zwei", "40 ", "50 Drei", "55 ", "70 Fünf", "75 "], ["45 Three", "50 "]])
        for bitmap in sent.changes.joined().flatMap(\.picture.bitmaps) {
            #expect(abs(2 * bitmap.x + bitmap.width - 320) < 30 && (150..<180).contains(bitmap.y))
        }
        let maps = TransportEdits.packets(try Clips.read(sent.path)).filter {
            TransportEdits.pid($0) == 0x1000
        }
        #expect(maps.allSatisfy { $0.contains("ger".utf8) && $0.contains("eng".utf8) })
    }

    @Test
    func `a picture that is too large for a packet is made smaller, and a missing font is named`()
        throws
    {
        let film = try clips.show("a.mp4", seconds: 1, size: "1920x1080")
        let wall = Array(repeating: String(repeating: "Wall of text ", count: 5), count: 16).joined(
            separator: "\n")
        try clips.subrip("a.srt", (0, 500, wall), (600, 900, "\u{10FFFD}"))
        let sent = try SentSubtitles(.sending(film), in: clips)
        let bitmap = try #require(sent.changes[0][0].picture.bitmaps.first)
        #expect(
            sent.changes[0][0].picture.width == 1920 && (300..<700).contains(bitmap.height),
            "\(bitmap.height)")
        #expect(
            sent.notices.count == 1 && sent.notices[0].hasSuffix("install fonts-noto-core"), "\(sent.notices)"
        )
    }

    @Test func `a line of Hebrew begins at the right`() throws {
        let film = try clips.show("a.mp4", seconds: 1, size: "640x360")
        try clips.subrip("a.srt", (0, 500, "שלום <font color=\"#ff0000\">H</font>"))
        let bitmap = try #require(
            SentSubtitles(.sending(film), in: clips).changes[0][0].picture.bitmaps.first)
        let red = bitmap.pixels.indices.filter {
            bitmap.palette[Int(bitmap.pixels[$0])] & 0xC0C0C0 == 0xC00000
        }
        #expect(!red.isEmpty && red.allSatisfy { $0 % bitmap.width < bitmap.width / 2 })
    }
}
