import CFFmpeg
import FreshetCore

/// The cues of a SubRip, WebVTT or ASS file, whatever its name says. Their markup is left to libavcodec and libass.
///
/// libavformat's readers would take a bad cue for text of the one before, and know no line numbers.
struct CueList {
    /// A cue. Its times are in milliseconds, and its payload is as Matroska stores it.
    struct Cue: Equatable {
        var start: Int64
        var end: Int64
        var payload: String
    }

    private typealias Line = ArraySlice<UInt8>

    /// A file with more cues is refused, and a longer cue is skipped.
    static let countLimit = 100_000
    static let cueByteLimit = 16 << 10
    /// So many skipped cues are named.
    private static let namedLimit = 5
    private static let eventFields = [
        "layer", "style", "name", "marginl", "marginr", "marginv", "effect", "text",
    ]

    private(set) var codec = AV_CODEC_ID_SUBRIP
    /// The script's information and styles, of ASS.
    private(set) var header = ""
    /// In the order of their starts.
    private(set) var cues: [Cue] = []
    private let name: String
    private var skipped: [String] = []
    private var skippedCount = 0

    /// Reads `text` of the file that messages call `name`. Fails if it has no cue, or too many.
    init(_ text: String, name: String) throws(StageError) {
        self.name = name
        var lines = LineReader(text)
        let first = lines.peek(skipsEmpty: true)
        if first?.first == UInt8(ascii: "[") {
            try readScript(&lines)
        } else {
            if first?.starts(with: "WEBVTT".utf8) == true { codec = AV_CODEC_ID_WEBVTT }
            try readBlocks(&lines)
        }
        if cues.isEmpty { throw .failure("\(name) has no subtitles in SubRip, WebVTT or ASS") }
        cues.sort { $0.start < $1.start }
    }

    /// One sentence for each of the first skipped cues, and one for the others.
    var notices: [String] {
        let moreCount = skippedCount - skipped.count
        return skipped + (moreCount > 0 ? ["\(name): \(moreCount) more bad cues are skipped"] : [])
    }

    /// A block is an optional label, a line of times, and text. Files also lack the empty line behind a block, or have one
    /// inside its text, so a line of times begins a cue wherever it stands.
    private mutating func readBlocks(_ lines: inout LineReader) throws(StageError) {
        let isWebVTT = codec == AV_CODEC_ID_WEBVTT
        var times: (text: Line, number: Int)?
        var text: [Line] = []
        var isBlockStart = true
        var isComment = false
        while let line = lines.next() {
            defer { isBlockStart = line.isEmpty }
            if isBlockStart, isWebVTT {
                isComment = ["WEBVTT", "NOTE", "STYLE", "REGION"].contains { line.starts(with: $0.utf8) }
            }
            let isNumber = !line.isEmpty && line.allSatisfy(\.isDigit)
            // Some files have an empty line behind every line, so a number is a label only behind a cue's text.
            let isOpening = isBlockStart && (isWebVTT || times == nil || isNumber && !text.isEmpty)
            if CueList.hasTimes(line) {
                try addBlock(times, text)
                times = (line, lines.number)
                text = []
                isComment = false
            } else if line.isEmpty || isComment {
                continue
            } else if isNumber || isOpening, lines.peek(skipsEmpty: isOpening).map(CueList.hasTimes) == true {
                continue
            } else if isOpening {
                try addBlock(times, text)
                times = (line, lines.number)
                text = []
            } else if text.count <= CueList.cueByteLimit {
                text.append(line)
            }
        }
        try addBlock(times, text)
    }

    /// True for a line that is meant to have times, even if they are wrong.
    private static func hasTimes(_ line: Line) -> Bool {
        guard let arrow = line.firstIndex(of: UInt8(ascii: ">")), line[..<arrow].last == UInt8(ascii: "-")
        else {
            return false
        }
        return line[..<arrow].contains(UInt8(ascii: ":")) && line.prefix(2).contains(where: \.isDigit)
    }

    private mutating func addBlock(_ times: (text: Line, number: Int)?, _ text: [Line]) throws(StageError) {
        guard let times else { return }
        let sides = times.text.split(separator: UInt8(ascii: ">"), maxSplits: 1)
        let start = sides.first?.prefix { $0 != UInt8(ascii: "-") }
        // WebVTT's settings and SubRip's coordinates may follow.
        let end = sides.dropFirst().first?.trimmed.prefix { !$0.isSpace }
        try add(from: start, to: end, Array(text.joined(separator: "\n".utf8))[...], line: times.number)
    }

    private mutating func readScript(_ lines: inout LineReader) throws(StageError) {
        codec = AV_CODEC_ID_ASS
        var section = ""
        var fields = ["layer", "start", "end"] + CueList.eventFields.dropFirst()
        while let line = lines.next() {
            if line.first == UInt8(ascii: "["), line.last == UInt8(ascii: "]") {
                section = line.text.lowercased()
            }
            if section == "[script info]" || section.hasSuffix("styles]") { header += line.text + "\n" }
            guard section == "[events]", let colon = line.firstIndex(of: UInt8(ascii: ":")) else { continue }
            let kind = line[..<colon].text.lowercased()
            let limit = kind == "format" ? 32 : max(0, fields.count - 1)
            let values = line[(colon + 1)...]
                .split(separator: UInt8(ascii: ","), maxSplits: limit, omittingEmptySubsequences: false).map(
                    \.trimmed)
            if kind == "format" { fields = values.map { $0.text.lowercased() } }
            guard kind == "dialogue" else { continue }
            func value(_ name: String) -> Line? {
                values.count == fields.count ? fields.firstIndex(of: name).map { values[$0] } : nil
            }
            let parts = [Line("\(cues.count)".utf8)] + CueList.eventFields.map { value($0) ?? [] }
            let payload = value("text")?.isEmpty == false ? Array(parts.joined(separator: ",".utf8)) : []
            try add(from: value("start"), to: value("end"), payload[...], line: lines.number)
        }
        guard header.utf8.count <= 1 << 20 else {
            throw .failure("\(name) has over 1 MB of styles, which is the limit")
        }
    }

    private mutating func add(from start: Line?, to end: Line?, _ payload: Line, line: Int) throws(StageError)
    {
        guard cues.count + skippedCount < CueList.countLimit else {
            throw .failure("\(name) has too many cues: the limit is \(CueList.countLimit)")
        }
        guard let start = start.flatMap(CueList.milliseconds), let end = end.flatMap(CueList.milliseconds)
        else {
            return skip(line, "has no start and end such as 00:01:02,500")
        }
        if payload.isEmpty { return }
        guard start < end else { return skip(line, "does not end after its start") }
        guard payload.count <= CueList.cueByteLimit else {
            return skip(line, "is longer than \(CueList.cueByteLimit >> 10) KB")
        }
        cues.append(Cue(start: start, end: end, payload: payload.text))
    }

    private mutating func skip(_ line: Int, _ reason: String) {
        skippedCount += 1
        if skipped.count < CueList.namedLimit {
            skipped.append("\(name):\(line): the cue \(reason); skipped")
        }
    }

    /// The time in `text`: hours, minutes and seconds, or the last two; then perhaps a fraction behind a comma or a point.
    private static func milliseconds(_ text: Line) -> Int64? {
        let text = text.trimmed
        let parts = text.split(maxSplits: 1) { $0 == UInt8(ascii: ",") || $0 == UInt8(ascii: ".") }
        let clock = parts.first?.split(
            separator: UInt8(ascii: ":"), maxSplits: 3, omittingEmptySubsequences: false)
        let fraction = parts.dropFirst().first ?? []
        guard let clock, (2...3).contains(clock.count), fraction.allSatisfy(\.isDigit),
            clock.allSatisfy({ (1...4).contains($0.count) && $0.allSatisfy(\.isDigit) })
        else { return nil }
        func number(_ digits: Line) -> Int64 { digits.reduce(0) { $0 * 10 + Int64($1 - UInt8(ascii: "0")) } }
        let numbers = clock.map(number)
        guard numbers.dropFirst().allSatisfy({ $0 <= 60 }) else { return nil }
        return numbers.reduce(0) { $0 * 60 + $1 } * 1000 + number((fraction.prefix(3) + "000".utf8).prefix(3))
    }
}

/// Gives the lines of a text without spaces at their ends. A line ends at LF, CR, or CRs and an LF.
private struct LineReader {
    /// That of the last line, from 1.
    private(set) var number = 0
    private var rest: ArraySlice<UInt8>

    /// Byte order marks are dropped everywhere, since files that were joined have several. So is padding.
    init(_ text: String) {
        rest = ArraySlice(
            String(text.unicodeScalars.filter { $0 != "\u{FEFF}" && $0 != "\0" && $0 != "\u{1A}" }).utf8)
    }

    /// The next line, which stays the next.
    func peek(skipsEmpty: Bool) -> ArraySlice<UInt8>? {
        var ahead = self
        var line = ahead.next()
        while skipsEmpty, line?.isEmpty == true { line = ahead.next() }
        return line
    }

    mutating func next() -> ArraySlice<UInt8>? {
        if rest.isEmpty { return nil }
        let line = rest.prefix { $0 != 0x0A && $0 != 0x0D }
        rest = rest[line.endIndex...]
        let returnCount = rest.prefix(2).prefix { $0 == 0x0D }.count
        rest = rest.dropFirst(rest.dropFirst(returnCount).first == 0x0A ? returnCount + 1 : 1)
        number += 1
        return line.trimmed
    }
}

extension UInt8 {
    fileprivate var isDigit: Bool { (0x30...0x39).contains(self) }
    fileprivate var isSpace: Bool { self == 0x20 || self == 0x09 }
}

extension ArraySlice<UInt8> {
    fileprivate var text: String { String(decoding: self, as: UTF8.self) }

    fileprivate var trimmed: Self {
        var line = drop(while: \.isSpace)
        while line.last?.isSpace == true { line = line.dropLast() }
        return line
    }
}
