/// Text in the parts of a URL (RFC 3986 §2.1).
package enum PercentText {
    private static func isPlain(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "_"),
            UInt8(ascii: "~"):
            true
        default: false
        }
    }

    /// `text` with all but the unreserved characters escaped.
    package static func encode(_ text: String) -> String {
        var written = ""
        for byte in text.utf8 {
            if isPlain(byte) {
                written.unicodeScalars.append(Unicode.Scalar(byte))
            } else {
                let digits = String(byte, radix: 16, uppercase: true)
                written += byte < 16 ? "%0\(digits)" : "%\(digits)"
            }
        }
        return written
    }

    /// `text` with its escapes resolved; `nil` when an escape is incomplete or the result is not UTF-8.
    package static func plain(_ text: Substring) -> String? {
        let (bytes, isWellFormed) = decode(text)
        return isWellFormed ? String(validating: bytes, as: UTF8.self) : nil
    }

    /// `text` with its escapes resolved. A percent sign that begins none stays, and invalid UTF-8 is replaced.
    package static func lenient(_ text: Substring) -> String {
        String(decoding: decode(text).bytes, as: UTF8.self)
    }

    /// The byte of the escape that `text` starts with.
    package static func escapedByte(_ text: ArraySlice<UInt8>) -> UInt8? {
        guard text.first == UInt8(ascii: "%") else { return nil }
        let digits = text.dropFirst().prefix(2).compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
        return digits.count == 2 ? UInt8(digits[0] * 16 + digits[1]) : nil
    }

    private static func decode(_ text: Substring) -> (bytes: [UInt8], isWellFormed: Bool) {
        var (bytes, rest, isWellFormed) = ([UInt8](), Array(text.utf8)[...], true)
        while let first = rest.first {
            let escaped = escapedByte(rest)
            if escaped == nil, first == UInt8(ascii: "%") { isWellFormed = false }
            bytes.append(escaped ?? first)
            rest = rest.dropFirst(escaped == nil ? 1 : 3)
        }
        return (bytes, isWellFormed)
    }
}
