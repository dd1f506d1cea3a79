import Synchronization

/// Makes text safe to show or to log: secrets are masked and control characters are escaped.
///
/// Messages are written with their real values, and pass through here where they leave the program.
package enum SafeText {
    private static let mask = Mutex(SecretMask())
    private static let exempted = Mutex<[String]>([])

    /// `text` as one line without secrets.
    package static func line(_ text: String) -> String {
        let isExempt = exempted.withLock {
            $0.contains { text.utf8.reversed().starts(with: $0.utf8.reversed()) }
        }
        return escaped(isExempt ? text : mask.withLock { $0.apply(to: text) })
    }

    /// `text` without secrets; its line breaks stay.
    package static func lines(_ text: String) -> String {
        text.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
            .map { line(String(Substring($0))) }.joined(separator: "\n")
    }

    /// `text` with C0 and C1 controls, line separators and bidirectional controls written as in JSON: `\u001B`.
    package static func escaped(_ text: String) -> String {
        var result = ""
        for scalar in text.unicodeScalars {
            guard isControl(scalar) else {
                result.unicodeScalars.append(scalar)
                continue
            }
            let digits = String(scalar.value, radix: 16, uppercase: true)
            result += "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
        }
        return result
    }

    /// True for a character that ``escaped(_:)`` replaces.
    package static func isControl(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 0..<0x20, 0x7F...0x9F, 0x61C, 0x200E, 0x200F, 0x2028...0x202E, 0x2066...0x2069: true
        default: false
        }
    }

    /// True when `text` has a secret that is recognised by its place, such as a URL's password or `token=`.
    package static func hasSecret(_ text: String) -> Bool { SecretMask().apply(to: text) != text }

    /// Learns the secrets on a command line, so that they are also masked where a message quotes only a part of a word.
    package static func learn(arguments: [String]) { mask.withLock { $0.learn(arguments: arguments) } }

    /// Learns a secret that came from elsewhere, such as a file.
    package static func learn(secret: String) { mask.withLock { $0.learn(secret: secret) } }

    /// Returns `text`, and keeps the secrets of a line that ends with it: for a join URL that is printed on purpose.
    package static func exempt(_ text: String) -> String {
        exempted.withLock { if !$0.contains(text) { $0.append(text) } }
        return text
    }
}
