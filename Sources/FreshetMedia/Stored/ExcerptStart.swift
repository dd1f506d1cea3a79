package import FreshetCore
import FreshetThreads

/// Where an excerpt begins, as the user has written it: an offset, a date and a time, or a time of day.
///
/// `14:30:00` can be the first or the last, so the recording decides.
package struct ExcerptStart {
    private static let day: Int64 = 86_400_000

    private let text: String
    /// `nil` unless it can be read as such.
    let offset: Nanoseconds?
    private let time: WallTime?
    private let isTimeOfDay: Bool

    /// Reads `text`.
    package init(_ text: String) throws(StageError) {
        self.text = text
        let position = StageParameter("start", .seconds, default: "", "").asPosition()
        offset =
            if case .duration(let offset)? = try? ParameterReader.read(text, as: position, of: "") {
                offset
            } else { nil }
        time = try? WallTime(parsing: text, name: "start", isLocalByDefault: true)
        isTimeOfDay = ExcerptStart.time(text, onDayOf: ExcerptStart.day) != nil
        guard offset != nil || mayBeTime else {
            throw .usage(
                "start must be an offset such as 90s or 1h30m, or a time such as 20:15 or '2030-05-17 20:15', not '\(text)'"
            )
        }
    }

    private var hasZone: Bool {
        (try? WallTime(parsing: (isTimeOfDay ? "2000-01-01 " : "") + text, name: "")) != nil
    }

    /// All Unix milliseconds at which the local clock shows the same as at `time`: two when summer time ends.
    private static func moments(like time: Int64) -> [Int64] {
        let shown = WallTime(milliseconds: time).localText
        return (-2...2).map { max(0, time + $0 * 1_800_000) }.filter {
            WallTime(milliseconds: $0).localText == shown
        }
    }

    var mayBeTime: Bool { time != nil || isTimeOfDay }

    /// The Unix milliseconds of the time of day `text`, on the local day of the Unix milliseconds `other`.
    private static func time(_ text: String, onDayOf other: Int64) -> Int64? {
        let date = WallTime(milliseconds: other).localText.prefix(11)
        let padding = text.dropFirst().first == ":" ? "0" : ""
        return try? WallTime(parsing: date + padding + text, name: "", isLocalByDefault: true).milliseconds
    }

    /// Throws unless it can be an offset, since the input `name` has no times of day.
    func requireOffset(in name: String) throws(StageError) {
        if offset == nil {
            throw .usage("\(name) does not say when it was recorded; give start as an offset, such as 1h30m")
        }
    }

    /// The Unix milliseconds that it means in `recording`, of which `duration` is wanted; `nil` for an offset.
    func time(in recording: StoredRecording, duration: Nanoseconds?) throws(StageError) -> Int64? {
        guard let span = recording.span, mayBeTime else {
            try requireOffset(in: recording.name)
            return nil
        }
        // A programme may have begun before its recording.
        let earliest = max(0, span.lowerBound - max(60_000, (duration?.count ?? 0) / 1_000_000))
        let days = stride(from: earliest, to: span.upperBound + Self.day, by: Int(Self.day / 2))
        let read = time.map { [$0.milliseconds] } ?? days.compactMap { ExcerptStart.time(text, onDayOf: $0) }
        let times = Set(hasZone ? read : read.flatMap(ExcerptStart.moments))
            .filter((earliest..<span.upperBound).contains).sorted()
        let isOffset = offset.map { $0.count / 1_000_000 < recording.milliseconds } ?? false
        if times.count == 1, !isOffset { return times[0] }
        if times.isEmpty, isOffset { return nil }
        guard let last = times.last else {
            let ends = [span.lowerBound, span.upperBound].map { WallTime(milliseconds: $0).localText }
            throw .usage("start '\(text)' is not in \(recording.name), which covers \(ends[0]) to \(ends[1])")
        }
        let other = isOffset ? ", or an offset such as \((offset?.count ?? 0) / 1_000_000_000)s" : ""
        let moment = WallTime(milliseconds: last)
        let example = ExcerptStart.moments(like: last).count > 1 ? moment.text : moment.localText
        throw .usage(
            "start '\(text)' is in \(recording.name) more than once; write a date and a time, such as '\(example)'\(other)"
        )
    }
}
