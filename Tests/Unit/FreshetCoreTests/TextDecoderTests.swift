import FreshetCore
import Testing

struct TextDecoderTests {
    @Test(
        "Each encoding gives the same text, without its byte order mark",
        arguments: [
            [0x61, 0xC3, 0xA9], [0xEF, 0xBB, 0xBF, 0x61, 0xC3, 0xA9], [0x61, 0xE9],
            [0xFF, 0xFE, 0x61, 0, 0xE9, 0], [0xFE, 0xFF, 0, 0x61, 0, 0xE9, 0],
        ] as [[UInt8]])
    func encodings(bytes: [UInt8]) { #expect(TextDecoder.decode(bytes) == "a\u{E9}") }

    @Test("UTF-16 needs its byte order mark")
    func mark() {
        #expect(TextDecoder.utf16([0x61, 0]) == nil)
        #expect(TextDecoder.utf16([0xFF, 0xFE]) == "")
    }
}
