import FreshetCore
import Testing

struct PercentTextTests {
    @Test("Encoded text is decoded to itself")
    func roundTrip() {
        let encoded = PercentText.encode("a b%\u{E9}\n")
        #expect(encoded == "a%20b%25%C3%A9%0A")
        #expect(PercentText.plain(encoded[...]) == "a b%\u{E9}\n")
    }

    @Test(
        "An incomplete escape or invalid UTF-8 is refused, unless decoding is lenient",
        arguments: [("%41%", "A%"), ("%4", "%4"), ("%g1%20", "%g1 "), ("%E9", "\u{FFFD}")])
    func malformed(text: String, lenient: String) {
        #expect(PercentText.plain(text[...]) == nil)
        #expect(PercentText.lenient(text[...]) == lenient)
    }
}
