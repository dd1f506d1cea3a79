package import FreshetCore
import FreshetThreads
package import FreshetWire

/// A stretch of the stream that a recorded file lacks, or has only damaged. Times are in milliseconds.
package struct RecordingGap: Sendable, Equatable {
    /// Gaps that are less far apart count as one.
    static let mergeDistance: Int64 = 1000

    package var cause: GapCause
    /// When it began, in Unix time; `nil` for an input that was not live.
    package var time: Int64?
    /// 0 where it is not known.
    package var length: Int64 = 0
    /// Where it begins and ends in its file. The two are the same if the file plays on without a pause.
    var from: Int64 = 0
    var to: Int64 = 0

    /// False for a pause.
    package var isLoss: Bool { cause != .pause }

    /// Takes in `next`, whatever lies between them.
    mutating func extend(by next: RecordingGap) {
        let causes = GapCause.allCases.filter { $0 == cause || $0 == next.cause }
        cause = causes.last { $0 != .pause } ?? .pause
        let distance = next.time.flatMap { later in time.map { later - $0 } } ?? next.from - from
        length = max(length, distance + next.length, next.length)
        // A later report may know that it began earlier.
        if distance < 0 { time = next.time }
        to = max(to, next.to)
    }

    /// When it was, how long, and why, for a person. Without a time of day, its file begins at `offset`.
    func summary(offset: Int64 = 0) -> String {
        let place =
            time.map { WallTime(milliseconds: $0).localText }
            ?? Nanoseconds.milliseconds(offset + from).clockText
        let reason =
            switch cause {
            case .loss: "packets were lost"
            case .scrambled: "the stream was scrambled"
            case .cut: "the stream was cut short"
            case .segment: "a segment was not fetched"
            case .outage: "the source was away"
            case .restart: "the recorder did not run"
            case .deleted: "its files are gone"
            case .pause: "the source had ended"
            }
        return "at \(place)\(length > 0 ? " for " + RecordingGap.lengthText(length) : ""): \(reason)"
    }

    /// A length, for a person.
    static func lengthText(_ milliseconds: Int64) -> String {
        if milliseconds >= 600_000 { return Nanoseconds.milliseconds(milliseconds + 500).clockText }
        let tenths = max(1, (milliseconds + 50) / 100)
        return "\(tenths / 10).\(tenths % 10) s"
    }

    // MARK: As it is stored

    /// `TIME/DURATION/CAUSE/FROM/TO`, for a table, a mark and a hook.
    package var word: String {
        let fields = [
            timeText ?? "", Seconds.text(length), cause.rawValue, Seconds.text(from), Seconds.text(to),
        ]
        return fields.joined(separator: "/")
    }

    private var timeText: String? { time.map { WallTime(milliseconds: $0).text } }

    /// Writes the same as a JSON object.
    package func write(into writer: inout JSONWriter) {
        writer.object { writer in
            writer.member("time", orNull: timeText)
            writer.member("duration", thousandths: Int(length))
            writer.member("cause", cause.rawValue)
            writer.member("from", thousandths: Int(from))
            writer.member("to", thousandths: Int(to))
        }
    }
}

extension RecordingGap {
    /// What was found at `offset` of a file. A gap before its first frame or `isAtEnd` takes no time in it.
    init(_ finding: GapFinder.Finding, at offset: Int64, isAtEnd: Bool = false) {
        let length = finding.length / 1000
        let kept = finding.isKept && offset > 0 && !isAtEnd ? length : 0
        self.init(
            cause: finding.cause, length: length, from: finding.isPast ? max(0, offset - length) : offset,
            to: offset + kept)
    }

    /// The stream was cut short at the `end` of a file.
    init(cutAt end: Int64, time: Int64?, length: Int64 = 0) {
        self.init(cause: .cut, time: time, length: length, from: end, to: end)
    }

    /// Reads the fields of a ``word``. A cause of a later release counts as a loss.
    init?(fields: [some StringProtocol]) {
        guard fields.count >= 5, let length = Seconds.milliseconds(fields[1]),
            let from = Seconds.milliseconds(fields[3]),
            let to = Seconds.milliseconds(fields[4])
        else { return nil }
        self.init(
            cause: GapCause(rawValue: String(fields[2])) ?? .loss, time: Seconds.time(fields[0]),
            length: length,
            from: from, to: to)
    }
}

extension [RecordingGap] {
    /// Their words, with spaces between.
    package var words: String { map(\.word).joined(separator: " ") }

    /// How many milliseconds are missing.
    package var missing: Int64 { reduce(0) { $0 + ($1.isLoss ? $1.length : 0) } }

    /// Reads ``words``; `nil` if one is damaged.
    init?(words: some StringProtocol) {
        let parts = words.split(separator: " ")
        self = parts.compactMap {
            RecordingGap(fields: $0.split(separator: "/", omittingEmptySubsequences: false))
        }
        if count < parts.count { return nil }
    }
}

/// Milliseconds as the index, the marks and the hooks write them.
package enum Seconds {
    /// Seconds with three decimals.
    package static func text(_ milliseconds: Int64) -> String {
        "\(max(0, milliseconds) / 1000).\(String(1000 + max(0, milliseconds) % 1000).dropFirst())"
    }

    /// The milliseconds of a decimal number of seconds.
    static func milliseconds(_ text: some StringProtocol) -> Int64? {
        Double(text).flatMap { (0..<4e9).contains($0) ? Int64(($0 * 1000).rounded()) : nil }
    }

    /// The Unix milliseconds of a time of RFC 3339.
    static func time(_ text: some StringProtocol) -> Int64? {
        text.isEmpty ? nil : try? WallTime(parsing: String(text), name: "time").milliseconds
    }
}
