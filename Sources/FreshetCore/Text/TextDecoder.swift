/// Decodes text as editors and devices write it.
package enum TextDecoder {
    /// The byte order mark of UTF-8.
    package static let utf8Mark: [UInt8] = [0xEF, 0xBB, 0xBF]
    /// The characters of Windows-1252 from 0x80 to 0x9F, where Latin-1 has control codes.
    private static let windowsScalars =
        Array(
            "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8D}Ž\u{8F}".unicodeScalars)
        + Array("\u{90}‘’“”•–—˜™š›œ\u{9D}žŸ".unicodeScalars)

    /// The text in `bytes`: UTF-8 with or without a byte order mark, UTF-16 with one, or else Windows-1252.
    package static func decode(_ bytes: [UInt8]) -> String {
        utf16(bytes) ?? utf8OrWindows1252(bytes.dropFirst(bytes.starts(with: utf8Mark) ? utf8Mark.count : 0))
    }

    /// The text after the byte order mark of UTF-16; `nil` without that mark. An odd last byte is dropped.
    package static func utf16(_ bytes: [UInt8]) -> String? {
        let isBigEndian = bytes.starts(with: [0xFE, 0xFF])
        guard isBigEndian || bytes.starts(with: [0xFF, 0xFE]) else { return nil }
        let units = stride(from: 2, to: bytes.count - 1, by: 2).map { index in
            let unit = UInt16(bytes[index]) | UInt16(bytes[index + 1]) << 8
            return isBigEndian ? unit.byteSwapped : unit
        }
        return String(decoding: units, as: UTF16.self)
    }

    /// `bytes` as UTF-8 if they are valid, or else as Latin-1.
    package static func utf8OrLatin1(_ bytes: some Collection<UInt8>) -> String {
        String(validating: bytes, as: UTF8.self)
            ?? String(String.UnicodeScalarView(bytes.map { Unicode.Scalar($0) }))
    }

    /// `bytes` as UTF-8 if they are valid, or else as Windows-1252.
    package static func utf8OrWindows1252(_ bytes: some Collection<UInt8>) -> String {
        if let text = String(validating: bytes, as: UTF8.self) { return text }
        let scalars = bytes.map {
            (0x80..<0xA0).contains($0) ? windowsScalars[Int($0) - 0x80] : Unicode.Scalar($0)
        }
        return String(String.UnicodeScalarView(scalars))
    }

    /// True when ``decode(_:)`` can only guess the encoding of `bytes`.
    package static func isGuessed(_ bytes: [UInt8]) -> Bool {
        String(validating: bytes, as: UTF8.self) == nil && utf16(bytes) == nil
    }
}
