import FreshetCore
import Testing

@Suite struct LanguageTests {
    @Test(arguments: ["de", "DE", "ger", "deu", "German", "de-AT", "de_CH"])
    func `every name of a language gives the same codes`(name: String) throws {
        let language = try Language(name, for: "x")
        #expect(
            language.code == "ger" && language.shortCode == "de" && language.codes == ["ger", "de", "deu"])
    }

    @Test func `a track may state any three letters, and a file's name only known ones`() throws {
        #expect(Language(stated: "FIL").code == "fil" && Language(known: "web") == nil)
        #expect([nil, "", "und", "x", "d u"].allSatisfy { Language(stated: $0) == .undetermined })
        #expect(try Language("und", for: "x") == .undetermined)
        let error = #expect(throws: StageError.self) { try Language("film.srt", for: "subtitles") }
        #expect(error?.kind == .usage && error?.message.hasPrefix("subtitles takes a language") == true)
    }

    @Test func `a single track without a language stands for any`() {
        let german = Language(stated: "de")
        #expect(german.index(among: [.undetermined]) == 0)
        #expect(german.index(among: [.undetermined, Language(stated: "deu")]) == 1)
        #expect(german.index(among: [.undetermined, Language(stated: "eng")]) == nil)
    }
}
