import FreshetCore
import Glibc

/// A recording's name, split into literal text, strftime fields and the segment number (`%05d`).
///
/// Names also contain percent signs by accident: `My%20Show.ts`, `caf%C3%A9.ts`, `100%done.ts`. URL escapes are always
/// literal. A field that runs into a word or could be an escape counts only if the name has another, unambiguous field.
struct FileNamePattern {
    private enum Part {
        case literal(String)
        case time(String)
        case number(width: Int)
    }

    /// The conversions of strftime(3), without newline and tab.
    private static let conversions = Set("aAbBcCdDeFgGhHIjklmMpPrRsSTuUVwWxXyYzZ".utf8)
    private static let percent = UInt8(ascii: "%")
    private var parts: [Part] = []

    /// Reads `name`. Where it has no field and `isSegmented`, a five-digit number goes before its extension.
    init(_ name: String, isSegmented: Bool) {
        parts = FileNamePattern.parts(of: name, takesAmbiguous: false)
        if !isExact {
            parts = FileNamePattern.parts(of: name, takesAmbiguous: true)
        } else if isSegmented {
            let (stem, fileExtension) = FileNamePattern.split(path(number: 0, seconds: 0))
            parts = [.literal(stem + "-"), .number(width: 5), .literal(fileExtension)]
        }
    }

    /// True when it names one file.
    var isExact: Bool { parts.allSatisfy { if case .literal = $0 { true } else { false } } }

    /// The width of the segment number; `nil` when there is none.
    var numberWidth: Int? {
        for case .number(let width) in parts { return width }
        return nil
    }

    /// The path of file `number`, begun at wall-clock `seconds`.
    func path(number: Int, seconds: Int) -> String {
        parts.map { part in
            switch part {
            case .literal(let text): text
            case .time(let field): FileNamePattern.format(field, seconds)
            case .number(let width):
                String(repeating: "0", count: max(0, width - "\(number)".count)) + "\(number)"
            }
        }.joined()
    }

    /// `path` before and from the dot of its extension.
    static func split(_ path: String) -> (stem: String, fileExtension: String) {
        guard let dot = path.lastIndex(of: "."), !path[dot...].contains("/") else { return (path, "") }
        return (String(path[..<dot]), String(path[dot...]))
    }

    // MARK: Earlier files

    /// Recognises the paths that this pattern can give at some time.
    func makeMatcher() -> FileNameMatcher {
        let expression = parts.map { part in
            switch part {
            case .literal(let text): FileNamePattern.escaped(text)
            case .time(let field): FileNamePattern.shape(of: FileNamePattern.format(field, time(nil)))
            case .number(let width): "[0-9]{\(width),}"
            }
        }
        return FileNameMatcher(expression.joined())
    }

    /// A pattern of glob(3) that all its paths match.
    var wildcards: String {
        parts.map { part in
            switch part {
            case .literal(let text): Glob.literal(text)
            case .time(let field):
                FileNamePattern.format(field, time(nil)).map { $0 == "/" ? "/" : "*" }.joined()
            case .number: "*"
            }
        }.joined()
    }

    /// A regular expression for the values of the strftime field that gave `sample`.
    private static func shape(of sample: String) -> String {
        let (number, word) = ("[ 0-9]+", "([A-Z][A-Za-z]+|[ap]m)")
        var pieces: [String] = []
        for character in sample {
            let piece =
                character.isNumber || character == " "
                ? number : character.isLetter ? word : escaped("\(character)")
            if pieces.last != piece || piece != number && piece != word { pieces.append(piece) }
        }
        return pieces.joined()
    }

    /// The highest segment number among the files on disk and `listed`, whenever they were begun; 0 when there is none.
    func highestNumber(listed: [String], seconds: Int) -> Int {
        guard let width = numberWidth else { return 0 }
        var expression = "^"
        for part in parts {
            switch part {
            case .literal(let text):
                expression += FileNamePattern.escaped(text)
            case .time(let field):
                let sample = FileNamePattern.format(field, seconds)
                let isFixed =
                    field.count == 2 && sample.allSatisfy(\.isNumber) && !"ekl".contains(field.suffix(1))
                expression += isFixed ? "[0-9]{\(sample.count)}" : ".+"
            case .number:
                // Numbers outgrow their width, but a date such as 20240101 is no segment number.
                expression += "([0-9]{\(width),\(max(width + 1, 7))})"
            }
        }
        var compiled = regex_t()
        guard regcomp(&compiled, expression + "$", REG_EXTENDED) == 0 else { return 0 }
        defer { regfree(&compiled) }
        var highest = 0
        var matches = [regmatch_t(), regmatch_t()]
        for path in listed + Glob.paths(matching: wildcards)
        where regexec(&compiled, path, 2, &matches, 0) == 0 {
            let digits = Array(path.utf8)[Int(matches[1].rm_so)..<Int(matches[1].rm_eo)]
            if let number = Int(String(decoding: digits, as: UTF8.self)), number < .max / 2 {
                highest = max(highest, number)
            }
        }
        return highest
    }

    private static func escaped(_ text: String) -> String {
        text.unicodeScalars.map { ".[\\()*+?{|^$".unicodeScalars.contains($0) ? "\\\($0)" : "\($0)" }.joined()
    }

    // MARK: Reading

    private static func parts(of name: String, takesAmbiguous: Bool) -> [Part] {
        var (parts, literal, rest) = ([Part](), [UInt8](), Array(name.utf8)[...])
        while let byte = rest.first {
            var count = max(1, escapedCharacterLength(rest))
            if rest.starts(with: [percent, percent]) {
                literal.append(percent)
                count = 2
            } else if byte == percent, count == 1, let (part, length) = field(rest),
                takesAmbiguous || !isAmbiguous(rest, length: length)
            {
                parts += [.literal(String(decoding: literal, as: UTF8.self)), part]
                literal = []
                count = length
            } else {
                literal += rest.prefix(count)
            }
            rest = rest.dropFirst(count)
        }
        return parts + [.literal(String(decoding: literal, as: UTF8.self))]
    }

    /// The field that `text` starts with, and its length: `%`, a flag, a width, a modifier and a conversion.
    private static func field(_ text: ArraySlice<UInt8>) -> (Part, Int)? {
        var rest = text.dropFirst()
        let hasFlag = rest.first.map("-_^#".utf8.contains) == true
        if hasFlag { rest.removeFirst() }
        let digits = rest.prefix { Character(Unicode.Scalar($0)).isWholeNumber && $0 < 0x80 }
        rest = rest.dropFirst(digits.count)
        // From %20 on, two digits are a URL escape.
        if digits.count > 3 || digits.count > 1 && digits.first ?? 0 > UInt8(ascii: "1") { return nil }
        if digits.isEmpty, rest.first.map("EO".utf8.contains) == true { rest.removeFirst() }
        guard let conversion = rest.popFirst(), conversions.contains(conversion) else { return nil }
        let length = text.count - rest.count
        if conversion == UInt8(ascii: "d"), !hasFlag, let width = Int(String(decoding: digits, as: UTF8.self))
        {
            return (.number(width: max(1, min(width, 20))), length)
        }
        if digits.count == 1, PercentText.escapedByte(text) != nil, digits.first != UInt8(ascii: "0") {
            return nil
        }
        return (.time(String(decoding: text.prefix(length), as: UTF8.self)), length)
    }

    /// True when the field of `length` bytes that `text` starts with may be part of a word or a URL escape.
    private static func isAmbiguous(_ text: ArraySlice<UInt8>, length: Int) -> Bool {
        let letters = text.dropFirst(length).prefix { $0 < 0x80 && Character(Unicode.Scalar($0)).isLetter }
        let conversion = text[text.startIndex + length - 1]
        guard conversion == UInt8(ascii: "d"), length > 2, text[text.startIndex + 1] != UInt8(ascii: "-")
        else {
            return letters.count > 1 || PercentText.escapedByte(text) != nil
        }
        // %05d is a number wherever it stands, and so is %3d unless a word follows.
        return length == 3 && !letters.isEmpty
    }

    /// The length of the URL escapes at the start of `text` that spell one multi-byte UTF-8 character; else 0.
    private static func escapedCharacterLength(_ text: ArraySlice<UInt8>) -> Int {
        guard let lead = PercentText.escapedByte(text), (0xC2...0xF4).contains(lead) else { return 0 }
        let count = (~lead).leadingZeroBitCount
        let isWhole = (1..<count).allSatisfy {
            PercentText.escapedByte(text.dropFirst(3 * $0)).map { $0 >> 6 } == 2
        }
        return isWhole ? 3 * count : 0
    }

    private static func format(_ field: String, _ seconds: Int) -> String {
        var time = time_t(seconds)
        var parts = tm()
        localtime_r(&time, &parts)
        var buffer = [UInt8](repeating: 0, count: 256)
        let count = strftime(&buffer, buffer.count, field, &parts)
        return String(decoding: buffer[..<count], as: UTF8.self)
    }
}
