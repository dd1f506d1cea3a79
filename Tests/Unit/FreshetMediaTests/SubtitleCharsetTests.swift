import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct SubtitleCharsetTests {
    private func encoded(_ text: String, as name: String) throws -> [UInt8] {
        let clips = try Clips()
        defer { extendLifetime(clips) }
        return Array(try Clips.execute("iconv", ["-f", "UTF-8", "-t", name, clips.write("a", text: text)]))
    }

    @Test(arguments: [
        ("pl", "CP1250", "Zażółć gęślą jaźń"), ("ru", "CP1251", "Привет"), ("fr", "CP1252", "Cœur à 5 €"),
        ("el", "CP1253", "Καλημέρα"), ("tr", "CP1254", "Işık dağ"), ("he", "CP1255", "שלום"),
        ("ar", "CP1256", "مرحبا"),
        ("lt", "CP1257", "Ačiū"), ("th", "CP874", "สวัสดี"), ("ja", "CP932", "こんにちは"), ("ko", "CP949", "안녕하세요"),
    ])
    func `a file's language says its code page`(language: String, name: String, text: String) throws {
        let decoded = SubtitleCharset.decode(
            try encoded(text, as: name), language: Language(stated: language))
        #expect(decoded.text == text && decoded.notice?.contains("usual for its language") == true)
    }

    @Test(arguments: [
        ("CP1251", "Мы пришли слишком поздно, и поезд уже ушёл. Что же нам теперь делать в этом городе?"),
        ("CP1252", "Wir kamen zu spät, und der Zug war längst über alle Berge. Größeres Übel gibt es nicht."),
        ("GBK", "我们来得太晚了，火车已经开走了。现在我们在这个城市里该怎么办呢？"),
        ("BIG5", "我們來得太晚了，火車已經開走了。現在我們在這個城市裡該怎麼辦呢？"),
    ])
    func `without a language it is guessed, with a notice`(name: String, line: String) throws {
        let text = String(repeating: "1\n00:00:01,000 --> 00:00:02,000\n\(line)\n\n", count: 5)
        let decoded = SubtitleCharset.decode(try encoded(text, as: name), language: .undetermined)
        #expect(decoded.text == text && decoded.notice?.hasPrefix("does not say its encoding") == true)
    }

    @Test func `Chinese that is too short for a guess is read as Chinese`() throws {
        let bytes = try encoded("你好世界", as: "GBK")
        #expect(SubtitleCharset.decode(bytes, language: Language(stated: "zh")).text == "你好世界")
    }

    @Test func `UTF-8 that is cut short stays UTF-8`() {
        let decoded = SubtitleCharset.decode(
            Array("Привет, мир".utf8.dropLast()), language: Language(stated: "ru"))
        #expect(decoded.text == "Привет, ми\u{FFFD}" && decoded.notice != nil)
    }
}
