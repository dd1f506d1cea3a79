import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct SubtitleFileReaderTests {
    private static let subrip = """
        1
        00:00:00,200 --> 00:00:00,800
        Größe für <i>Ärger</i>
        und „Öl“

        2
        00:00:00,600 --> 00:00:01,000
        <font color="#ffff00">Übel</font> & 1 < 2

        3
        00:00:01,500 --> 00:00:01,750
        1984

        """
    private static let webVTT = """
        WEBVTT - a title
        Kind: captions

        NOTE 12:00 -> 13:00 is no cue

        STYLE
        ::cue { color: red }

        first
        00:00.200 --> 00:00.800 line:90% align:center
        <v Anna>Größe für <c.loud>Ärger</c>
        und „Öl“

        00:00:00.600 --> 00:00:01.000
        <b>Übel</b> &amp; 1 &lt; 2

        00:01.500 --> 00:01.750
        19<00:01.600>84
        """
    private static let ass = """
        [Script Info]
        ScriptType: v4.00+
        PlayResY: 120

        [V4+ Styles]
        Format: Name, Fontname, Fontsize, PrimaryColour, ScaleX, ScaleY, Alignment
        Style: Main,Some Font,14,&H00FFFFFF,100,100,2

        [Events]
        Format: Start, End, Layer, Style, Text
        Comment: 0:00:00.00,0:00:02.00,0,Main,not shown
        Dialogue: 0:00:01.50,0:00:01.75,0,Main,{\\fad(100,100)}1984
        Dialogue: 0:00:00.20,0:00:00.80,0,Main,Größe für {\\i1}Ärger{\\i0}\\Nund „Öl“
        Dialogue: 0:00:00.60,0:00:01.00,0,Main,{\\p1}m 0 0 l 4 0 4 4{\\p0}Übel & 1 < 2
        """
    private static let expected = [
        "200 Größe für Ärger\nund „Öl“", "600 Größe für Ärger\nund „Öl“\nÜbel & 1 < 2", "800 Übel & 1 < 2",
        "1000",
        "1500 1984", "1750",
    ]
    private static let texts: [(ending: String, text: String)] = {
        let blocks = subrip.components(separatedBy: "\n\n")
        return [
            ("srt", subrip), ("vtt", webVTT), ("ass", ass), ("srt", webVTT), ("SRT", "\n\n" + subrip),
            ("srt", subrip.replacing(",", with: ".")), ("srt", blocks.reversed().joined(separator: "\n\n")),
            ("srt", blocks.joined(separator: "\n")), ("srt", subrip.replacing("\n", with: " \n\n")),
            ("srt", subrip.replacing("00:00:0", with: "0:0:").replacing(",200 --> ", with: ",2->")),
            (
                "srt",
                subrip.replacing("&", with: "&amp;").replacing(",800", with: ",800  X1:1 X2:9 Y1:1 Y2:9")
            ),
            ("srt", blocks.map { $0.drop { $0 != "\n" }.dropFirst() }.joined(separator: "\n\n")),
        ]
    }()

    let clips: Clips
    let film: String

    init() throws {
        clips = try Clips()
        film = try clips.show("film.mp4")
    }

    private func send(_ subtitles: SubtitleChoice = .auto) throws -> SentSubtitles {
        try SentSubtitles(.sending(film, subtitles: subtitles), in: clips)
    }

    @Test(arguments: texts.indices)
    func `each format and habit gives the same cues`(index: Int) throws {
        _ = try clips.write("film.de.\(Self.texts[index].ending)", text: Self.texts[index].text)
        let sent = try send()
        #expect(sent.lines == [Self.expected] && sent.languages == ["ger"] && sent.notices == [])
    }

    @Test(arguments: 0..<3)
    func `each encoding and line end gives the same cues`(index: Int) throws {
        let encodings: [(mark: [UInt8], encoding: String.Encoding, lineEnd: String)] = [
            ([0xEF, 0xBB, 0xBF], .utf8, "\r\n"), ([], .utf8, "\r"), ([], .utf8, "\r\r\n"),
            ([0xFF, 0xFE], .utf16LittleEndian, "\r\n"), ([0xFE, 0xFF], .utf16BigEndian, "\n"),
            ([], .utf16LittleEndian, "\n"), ([], .utf16BigEndian, "\r"), ([], .windowsCP1252, "\r\n"),
        ]
        let (ending, text) = Self.texts[index]
        for (mark, encoding, lineEnd) in encodings {
            let data = try #require(text.replacing("\n", with: lineEnd).data(using: encoding))
            _ = try clips.write("film.de.\(ending)", mark + data)
            let sent = try send()
            #expect(sent.lines == [Self.expected], "\(encoding)")
            #expect(sent.notices.count == (encoding == .windowsCP1252 ? 1 : 0), "\(sent.notices)")
        }
    }

    @Test func `a bad cue is told with its line, and a bad file leaves the film as it is`() throws {
        _ = try clips.write("film.srt", text: Self.subrip.replacing("00:00:00,600", with: "00:0x:00,600"))
        _ = try clips.write("film.en.srt", text: "<html>Not found</html>")
        _ = try clips.write("film.fr.srt", [])
        try #require(mkfifo(clips.path("film.it.srt"), 0o600) == 0)
        let sent = try send()
        #expect(sent.lines == [[Self.expected[0], "800", "1500 1984", "1750"]] && sent.languages == ["und"])
        let left = "; the film plays without these subtitles"
        #expect(
            sent.notices == [
                "film.en.srt has no subtitles in SubRip, WebVTT or ASS" + left, "film.fr.srt is empty" + left,
                "film.it.srt is no regular file" + left,
                "film.srt:7: the cue has no start and end such as 00:01:02,500; skipped",
            ])
    }

    @Test func `a named file replaces the others, must open, and needs one film`() throws {
        try clips.subrip("film.de.srt", (0, 1000, "beside"))
        let named = try clips.subrip("English.srt", (500, 1000, "named"))
        let sent = try send(.file(named))
        #expect(sent.lines == [["500 named", "1000"]] && sent.languages == ["eng"])
        #expect(try send(.off).languages == [])
        let large = clips.path("large.srt")
        try #require(
            FileManager.default.createFile(atPath: large, contents: nil) && truncate(large, 1 << 34) == 0)
        #expect(Bench().failure(.sending(film, subtitles: .file(large))).hasSuffix("the limit is 16 MB"))
        #expect(Bench().failure(.sending(film, subtitles: .file(clips.path("x")))).hasPrefix("cannot open"))
        #expect(Bench().failure(.sending(film, subtitles: .file("de"))).contains("s:m:language:ger"))
        for options in [
            .sending(film, film, subtitles: .file(named)), .sending(clips.folder, subtitles: .file(named)),
        ]
            as [MediaInput.Options]
        {
            let error = #expect(throws: StageError.self) { try Bench().transportStream(options) }
            #expect(error?.kind == .usage && error?.message.contains("needs one film") == true)
        }
    }

    @Test func `a transport stream passes bit for bit, unless its subtitles are named`() throws {
        let stream = try clips.show("show.ts")
        let path = try clips.subrip("show.srt", (500, 1000, "A"))
        let sent = try SentSubtitles(.sending(stream), in: clips)
        #expect(try Clips.read(sent.path) == Clips.read(stream))
        #expect(
            sent.notices == [
                "show.ts is MPEG-TS, so show.srt is sent only if --subtitles names it"
            ])
        #expect(
            try SentSubtitles(.sending(stream, subtitles: .file(path)), in: clips).lines == [
                ["500 A", "1000"]
            ])
    }

    @Test func `the API's folders confine a file that is named, and one that is linked`() throws {
        let outside = try Clips()
        let secret = try outside.subrip("secret.srt", (0, 1000, "secret"))
        try #require(symlink(secret, clips.path("film.srt")) == 0)
        let shared = FileRule.Shared()
        shared.apply(FileLimits(folders: [RealPath.of(clips.folder) + "/"]))
        var options = MediaInput.Options.sending(film)
        options.fileRule = FileRule(channel: "c", of: shared, isConfined: true)
        let sent = try SentSubtitles(options, in: clips)
        #expect(sent.languages == [] && sent.notices.first?.hasPrefix("film.srt leads out of") == true)
        options.subtitles = .file(secret)
        #expect(throws: StageError.self) { try Bench().transportStream(options) }
    }
}
