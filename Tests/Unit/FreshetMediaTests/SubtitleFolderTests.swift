import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct SubtitleFolderTests {
    @Test func `a file belongs to the longest name that fits, and its labels say its language and role`() {
        let subtitles = [
            "a.srt", "A.DE.SRT", "a.mp4.fr.vtt", "a.en.hi.srt", "a.hi.ass", "a.pt-BR.forced.ssa",
            "a.commentary.srt",
            "a.2.it.srt",
        ]
        let folder = SubtitleFolder(names: subtitles + ["a.mp4", "a.2.mkv", "ab.srt", "b.de.srt", ".srt"])
        #expect(folder.names == Set(subtitles))
        #expect(
            folder.files(of: "a.mp4", prefix: "x/").map { "\($0.path) \($0.language.code) \($0.disposition)" }
                == [
                    "x/A.DE.SRT ger 0", "x/a.commentary.srt und 0", "x/a.en.hi.srt eng 128",
                    "x/a.hi.ass hin 0",
                    "x/a.pt-BR.forced.ssa por 64", "x/a.srt und 0", "x/a.mp4.fr.vtt fre 0",
                ])
        #expect(folder.files(of: "a.2.mkv", prefix: "").map(\.language.code) == ["ita"])
    }

    @Test(arguments: ["a_de.srt", "a-ger.forced.srt", "a - German.srt", "a German.srt", "a.de-DE.srt"])
    func `a language may follow other separators, and another word may not`(name: String) {
        let folder = SubtitleFolder(names: [name, "a.mp4", "a_2.srt", "a - sequel.de.srt"])
        #expect(folder.files(of: "a.mp4", prefix: "").map(\.language.code) == ["ger"])
        #expect(folder.names == [name])
    }
}
