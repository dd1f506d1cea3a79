package import FreshetCore

/// A complete file of a recording.
package struct RecordedFile: Sendable, Equatable {
    /// Its path.
    package var path: String
    /// Its size.
    package var byteCount: Int64
    /// How long it plays.
    package var duration: Nanoseconds
    /// When it begins, in Unix milliseconds; `nil` for an input that was not live.
    package var time: Int64?
    /// What it lacks, also before its beginning.
    package var gaps: [RecordingGap] = []
    /// False where nobody has noted its gaps, as in releases up to 0.6.0.
    var hasRecord = false

    var milliseconds: Int64 { (duration.count + 500_000) / 1_000_000 }
    /// When it ends.
    var endTime: Int64? { gaps.time(at: milliseconds, inFileFrom: time) }

    /// The stream was cut short where it ends, and `length` milliseconds are known to be missing.
    mutating func noteCut(length: Int64 = 0) {
        gaps.append(RecordingGap(cutAt: milliseconds, time: endTime, length: length))
    }

    /// Its path, duration and size, for a person.
    var summary: String {
        let seconds = (duration.count + 500_000_000) / 1_000_000_000
        let time = seconds < 600 ? "\(seconds) s" : "\((seconds + 30) / 60) min"
        return "\(path), \(time), \(RecordedFile.sizeText(byteCount))"
    }

    /// A sentence on its gaps; `nil` if it has none.
    package var gapSummary: String? {
        var tally = GapTally()
        for gap in gaps { tally.add(gap) }
        return tally.count == 0 ? nil : tally.verdict(on: path, namesLast: true)
    }

    /// A size, for a person.
    package static func sizeText(_ byteCount: Int64) -> String {
        let units: [(size: Int64, name: String)] = [(1_000_000_000, "GB"), (1_000_000, "MB"), (1000, "kB")]
        let unit = units.first { byteCount >= 10 * $0.size } ?? (size: 1, name: "bytes")
        return "\((byteCount + unit.size / 2) / unit.size) \(unit.name)"
    }

    /// Some files and their size, for a person.
    static func countText(_ count: Int, byteCount: Int64) -> String {
        "\(count) \(count == 1 ? "file" : "files") (\(sizeText(byteCount)))"
    }
}
