/// Reads a parameter's text by its kind. Integers only: "1.5s" and "0.05" are read digit by digit.
public enum ParameterReader {
    /// The longest span that is read, except in seconds: a year. Sums and small multiples of such stay within 64 bits of
    /// nanoseconds.
    public static let longestSpan = Nanoseconds.seconds(366 * 86_400)
    /// The longest that a parameter in seconds takes, such as how long a recording is kept.
    private static let longestSeconds = longestSpan * 10

    /// The value of `text` for `parameter` of the stage (or pipeline) called `owner`.
    public static func read(
        _ text: String, as parameter: StageParameter, of owner: String
    ) throws(StageError) -> ParameterValue {
        if let value = value(text, parameter.kind) { return value }
        if [.duration, .seconds, .latency].contains(parameter.kind), let (larger, smaller) = twoFields(text) {
            if parameter.isPosition, let value = value("\(larger)m\(smaller)s", parameter.kind) {
                return value
            }
            throw .usage(
                "\(owner): \(parameter.name) '\(text)' can be minutes and seconds, or hours and minutes; "
                    + "write \(larger)m\(smaller)s or \(larger)h\(smaller)m")
        }
        let limit = parameter.kind == .seconds ? "ten years at most" : "a year at most"
        let wanted = isTooLong(text, parameter.kind) ? limit : expectation(of: parameter)
        throw .usage("\(owner): \(parameter.name) must be \(wanted), not '\(text)'")
    }

    /// The two numbers of a time such as `12:30` or `0:07.5`.
    private static func twoFields(_ text: String) -> (larger: UInt16, smaller: Substring)? {
        let fields = text.split(separator: ":", omittingEmptySubsequences: false)
        guard fields.count == 2, let larger = UInt16(fields[0]), let smaller = decimal(fields[1], scale: 1),
            smaller < 60
        else { return nil }
        return (larger, fields[1])
    }

    /// True when `text`, which was refused, is written as a span is.
    private static func isTooLong(_ text: String, _ kind: StageParameter.Kind) -> Bool {
        switch kind {
        case .duration, .latency, .seconds: nanoseconds(text, defaultUnit: 1) != nil
        default: false
        }
    }

    private static func value(_ text: String, _ kind: StageParameter.Kind) -> ParameterValue? {
        switch kind {
        case .text:
            return .text(text)
        case .integer(let range):
            // PIDs are usually written in hexadecimal.
            let isHexadecimal = text.hasPrefix("0x") && text.dropFirst(2).allSatisfy(\.isHexDigit)
            guard let number = isHexadecimal ? Int(text.dropFirst(2), radix: 16) : Int(text),
                range.contains(number)
            else { return nil }
            return .integer(number)
        case .duration:
            return duration(text).map { .duration($0) }
        case .latency:
            return text == "auto" ? .text(text) : duration(text).map { .duration($0) }
        case .seconds:
            return duration(text, defaultUnit: 1_000_000_000, limit: longestSeconds).map { .duration($0) }
        case .bitRate:
            return bitRate(text).map { .bitRate($0) }
        case .ratio:
            return partsPerMillion(text).map { .ratio($0) }
        case .flag:
            return flag(text).map { .flag($0) }
        case .choice(let words):
            return words.contains(text) ? .text(text) : nil
        }
    }

    /// What a value of `parameter` looks like. The age of what is kept needs a unit.
    package static func expectation(of parameter: StageParameter) -> String {
        parameter.kind == .seconds && parameter.traits.contains(.retentionLimit)
            ? "a time such as 30min, 12h or 7d" : expectation(parameter.kind)
    }

    /// What a value of `kind` looks like, for error messages and help.
    public static func expectation(_ kind: StageParameter.Kind) -> String {
        switch kind {
        case .text: "text"
        case .integer(let range):
            range.upperBound == .max
                ? "a whole number from \(range.lowerBound)"
                : "a whole number from \(range.lowerBound) to \(range.upperBound)"
        case .duration: "a time such as 200 (ms), 200ms, 1.5s or 40us"
        case .latency: "a time such as 200 (ms), 200ms or 1.5s, or auto"
        case .seconds: "a time such as 10 (seconds), 1.5s, 30min, 1h30m, 7d or 1:30:00"
        case .bitRate: "a bit rate such as 800k, 5M or 2.5Mbps (bits per second)"
        case .ratio: "a ratio such as 5%, 0.05 or 1/20"
        case .flag: "true or false"
        case .choice(let words): "one of \(words.joined(separator: ", "))"
        }
    }

    /// Nanoseconds in the unit of time called `name`.
    private static func timeUnit(_ name: Substring) -> Int? {
        switch name.lowercased() {
        case "ns": 1
        case "us", "µs", "μs", "usec": 1_000
        case "ms", "msec", "millisecond", "milliseconds": 1_000_000
        case "s", "sec", "secs", "second", "seconds": 1_000_000_000
        case "m", "min", "mins", "minute", "minutes": 60_000_000_000
        case "h", "hr", "hrs", "hour", "hours": 3_600_000_000_000
        case "d", "day", "days": 86_400_000_000_000
        case "w", "week", "weeks": 604_800_000_000_000
        default: nil
        }
    }

    /// Nanoseconds of numbers with units, the larger unit first: `90s`, `30 min`, `1h30m`.
    private static func sumOfUnits(_ text: String) -> Int? {
        var rest = text[...]
        var sum = 0
        var lastUnit = Int.max
        repeat {
            let number = takeNumber(&rest)
            let name = rest.prefix(while: \.isLetter)
            rest = rest[name.endIndex...].drop { $0 == " " }
            guard let unit = timeUnit(name), unit < lastUnit, let part = decimal(number, scale: unit),
                part <= Int.max - sum
            else { return nil }
            sum += part
            lastUnit = unit
        } while !rest.isEmpty
        return sum
    }

    /// Bits per second of `5000000`, `800k`, `2Mbps` or `2 Mbit/s`. `2MB/s` is refused: it may mean bytes.
    private static func bitRate(_ text: String) -> Int? {
        var unit = text[...]
        let number = takeNumber(&unit)
        let prefixes: [Character: Int] = ["k": 1_000, "m": 1_000_000, "g": 1_000_000_000]
        let scale = unit.lowercased().first.flatMap { prefixes[$0] }
        if scale != nil { unit = unit.dropFirst() }
        let isBits =
            ["", "b", "bps", "b/s"].contains(unit)
            || ["bit", "bits", "bit/s", "bits/s", "bit/sec"].contains(unit.lowercased())
        return isBits ? decimal(number, scale: scale ?? 1) : nil
    }

    /// Takes the digits and points at the start of `rest`, and the spaces after them.
    private static func takeNumber(_ rest: inout Substring) -> Substring {
        let number = rest.prefix { $0.isNumber || $0 == "." }
        rest = rest[number.endIndex...].drop { $0 == " " }
        return number
    }

    /// A span from text such as `200` (milliseconds), `1.5s`, `40us` or `1:30:00`; `nil` when it is none, or
    /// longer than ``longestSpan``.
    public static func duration(_ text: String) -> Nanoseconds? { duration(text, defaultUnit: 1_000_000) }

    /// The same, but a bare number is seconds.
    package static func seconds(_ text: String) -> Nanoseconds? { duration(text, defaultUnit: 1_000_000_000) }

    private static func duration(_ text: String, defaultUnit: Int, limit: Nanoseconds = longestSpan)
        -> Nanoseconds?
    {
        guard let count = nanoseconds(text, defaultUnit: defaultUnit), count <= limit.count else {
            return nil
        }
        return Nanoseconds(Int64(count))
    }

    private static func nanoseconds(_ text: String, defaultUnit: Int) -> Int? {
        decimal(text[...], scale: defaultUnit) ?? sumOfUnits(text) ?? clock(text)
    }

    /// Nanoseconds of `HOURS:MM:SS`, with any fraction of a second. `1:30` is none: it is minutes to FFmpeg, and hours to
    /// who reads a programme guide.
    private static func clock(_ text: String) -> Int? {
        let fields = text.split(separator: ":", omittingEmptySubsequences: false)
        guard fields.count == 3, let hours = UInt16(fields[0]), let minutes = UInt8(fields[1]), minutes < 60,
            let rest = decimal(fields[2], scale: 1_000_000_000), rest < 60_000_000_000
        else { return nil }
        return (Int(hours) * 60 + Int(minutes)) * 60_000_000_000 + rest
    }

    private static func flag(_ text: String) -> Bool? {
        switch text.lowercased() {
        case "true", "yes", "on", "1": true
        case "false", "no", "off", "0": false
        default: nil
        }
    }

    /// A share from text such as `5%`, `0.05` or `1/20`, in parts per million; `nil` when it is none.
    public static func partsPerMillion(_ text: String) -> Int? {
        if let slash = text.firstIndex(of: "/") {
            guard let numerator = Int(text[..<slash]),
                let denominator = Int(text[text.index(after: slash)...]),
                numerator >= 0, denominator > 0, numerator <= denominator
            else { return nil }
            return Int(Int128(numerator) * 1_000_000 / Int128(denominator))
        }
        let share =
            text.hasSuffix("%")
            ? decimal(text.dropLast(), scale: 10_000) : decimal(text[...], scale: 1_000_000)
        guard let share, share <= 1_000_000 else { return nil }
        return share
    }

    /// A non-negative decimal number times `scale`, rounded down; `nil` for anything else or past 64 bits.
    private static func decimal(_ text: Substring, scale: Int) -> Int? {
        var whole: Int128 = 0
        var divisor: Int128 = 1
        var hasPoint = false
        var digitCount = 0
        for byte in text.utf8 {
            if byte == 0x2E && !hasPoint {
                hasPoint = true
                continue
            }
            guard byte >= 0x30, byte <= 0x39, digitCount < 24 else { return nil }
            whole = whole * 10 + Int128(byte - 0x30)
            if hasPoint { divisor *= 10 }
            digitCount += 1
        }
        guard digitCount > 0 else { return nil }
        let (product, overflow) = whole.multipliedReportingOverflow(by: Int128(scale))
        return overflow ? nil : Int(exactly: product / divisor)
    }
}
