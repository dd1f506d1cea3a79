import CSubtitles
import FreshetCore
import Glibc

/// Decodes the text of a subtitle file, which does not say how it is encoded.
enum SubtitleCharset {
    /// The code pages that Windows has for each language. Serbian and Chinese have several, and uchardet chooses.
    private static let codePages = [
        "Windows-1250": "bs cs hr hu pl ro sk sl sq", "Windows-1251": "be bg kk mk mn ru uk",
        "Windows-1252": "af ca da de en es eu fi fr ga gl id is it ms nb nl nn no pt sv",
        "Windows-1253": "el",
        "Windows-1254": "az tr", "Windows-1255": "he", "Windows-1256": "ar fa ur", "Windows-1257": "et lt lv",
        "Windows-1258": "vi", "Windows-874": "th", "CP932": "ja", "CP949": "ko",
    ]
    /// Where uchardet names the key, Windows writes this superset.
    private static let supersets = [
        "ISO-8859-1": "Windows-1252", "ISO-8859-9": "Windows-1254", "TIS-620": "Windows-874",
        "ISO-8859-11": "Windows-874", "SHIFT_JIS": "CP932", "BIG5": "CP950",
    ]
    /// So much of a file shows its encoding.
    private static let sampleByteCount = 256 << 10

    /// The text in `bytes`, and what to tell if its encoding is guessed.
    static func decode(_ bytes: [UInt8], language: Language) -> (text: String, notice: String?) {
        if let text = TextDecoder.utf16(utf16Mark(missingIn: bytes) + bytes) { return (text, nil) }
        let hasMark = bytes.starts(with: TextDecoder.utf8Mark)
        if let text = String(validating: bytes, as: UTF8.self) { return (text, nil) }
        let lenient = String(decoding: bytes, as: UTF8.self)
        let damagedCount = lenient.unicodeScalars.count { $0 == "\u{FFFD}" }
        if hasMark || lenient.unicodeScalars.count(where: { !$0.isASCII }) > 4 * damagedCount {
            return (lenient, "has bytes that are not UTF-8, which are shown as \u{FFFD}")
        }
        let advice = "if letters look wrong, save it as UTF-8"
        let usual = codePages.first { $0.value.split(separator: " ").contains(language.shortCode[...]) }?.key
        if let usual, let text = convert(bytes, from: usual) {
            return (
                text, "is not Unicode, and is read as \(usual), which is usual for its language; \(advice)"
            )
        }
        var answer = [CChar](repeating: 0, count: 512)
        let isLoaded = cuchardet_guess(bytes, min(bytes.count, sampleByteCount), &answer, answer.count) == 0
        let found = String(terminated: answer)
        var guess = supersets[found] ?? found.replacing("WINDOWS", with: "Windows")
        if language.shortCode == "zh", guess != "CP950" { guess = "GB18030" }
        let text = isLoaded && !guess.isEmpty ? convert(bytes, from: guess) : nil
        let notice =
            "does not say its encoding, and is read as \(text == nil ? "Windows-1252" : guess); \(advice)"
        return (text ?? TextDecoder.utf8OrWindows1252(bytes), notice + (isLoaded ? "" : "; \(found)"))
    }

    /// The byte order mark of UTF-16, if `bytes` have none and begin with two ASCII characters in it.
    private static func utf16Mark(missingIn bytes: [UInt8]) -> [UInt8] {
        switch bytes.prefix(4).map({ $0 == 0 }) {
        case [false, true, false, true]: bytes[0] < 0x80 ? [0xFF, 0xFE] : []
        case [true, false, true, false]: [0xFE, 0xFF]
        default: []
        }
    }

    /// `nil` if the C library lacks the encoding `name`, or if `bytes` are not valid in it.
    private static func convert(_ bytes: [UInt8], from name: String) -> String? {
        guard let converter = iconv_open("UTF-8", name), Int(bitPattern: converter) != -1 else { return nil }
        defer { iconv_close(converter) }
        var input = bytes.map(CChar.init(bitPattern:))
        var inputCount = input.count
        var output = [CChar](repeating: 0, count: 4 * bytes.count)
        var freeCount = output.count
        input.withUnsafeMutableBufferPointer { input in
            output.withUnsafeMutableBufferPointer { output in
                var source = input.baseAddress
                var target = output.baseAddress
                iconv(converter, &source, &inputCount, &target, &freeCount)
                // Some converters hold a letter back until they know that no accent follows.
                iconv(converter, nil, nil, &target, &freeCount)
            }
        }
        guard inputCount == 0 else { return nil }
        return output.dropLast(freeCount).withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
    }
}
